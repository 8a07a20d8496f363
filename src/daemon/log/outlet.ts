import { closeSync, constants, fstatSync, openSync, writeSync } from 'node:fs';
import { isLinux } from '../../base/systems/linux.ts';

const stderrFd = 2;
/** The most that is buffered for a stopped terminal, in bytes. */
const mostWaiting = 1024 * 1024;
const retryMs = 100;

/**
 * Writes to stderr without ever blocking or ending the peer, even if Ctrl-S stops the terminal, a pager stops reading,
 * the disk is full or the terminal is closed. Lines wait in a buffer; if it is full, they are dropped.
 */
export class Outlet {
  #fd: number;
  /** The first buffer may have been written in part. */
  readonly #waiting: Buffer[] = [];
  #size = 0;
  #leftOut = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(fd: number = withoutBlocking(stderrFd)) {
    this.#fd = fd;
  }

  get fd(): number {
    return this.#fd;
  }

  /** If stderr is a file that somebody has removed, nobody can read it any more: writes to the file at `path` instead. */
  leaveRemovedFile(path: string): void {
    try {
      const found = fstatSync(this.#fd);
      if (!found.isFile() || found.nlink > 0) return;
      const removed = this.#fd;
      this.#fd = openSync(path, 'a', 0o600);
      // The real stderr stays open: its number must not go to another file.
      if (removed !== stderrFd) closeSync(removed);
    } catch {
      // The disk may be full. The next call tries again.
    }
  }

  readonly line = (text: string): void => this.write(`${text}\n`);

  write(text: string): void {
    if (this.#size > mostWaiting) {
      this.#leftOut += 1;
      return;
    }
    if (this.#leftOut > 0) this.#add(`(${this.#leftOut} lines were dropped here)\n`);
    this.#leftOut = 0;
    this.#add(text);
    if (this.#timer === null) this.#flush();
  }

  #add(text: string): void {
    const bytes = Buffer.from(text);
    this.#waiting.push(bytes);
    this.#size += bytes.length;
  }

  #flush(): void {
    this.#timer = null;
    try {
      for (let [next] = this.#waiting; next !== undefined; [next] = this.#waiting) {
        const written = writeSync(this.#fd, next);
        this.#size -= written;
        if (written === next.length) this.#waiting.shift();
        else this.#waiting[0] = next.subarray(written);
      }
    } catch (error) {
      const isFull = error instanceof Error && 'code' in error && error.code === 'EAGAIN';
      if (isFull) {
        this.#timer = setTimeout(() => this.#flush(), retryMs).unref();
        return;
      }
      // The output is closed or full: nothing can be written any more.
      this.#waiting.length = 0;
      this.#size = 0;
    }
  }
}

let shared: Outlet | null = null;
/** One for the whole process, so that lines stay in order. */
export function outlet(): Outlet {
  shared ??= new Outlet();
  return shared;
}

/** Reopens the terminal or pipe: setting O_NONBLOCK on the shared one would affect other processes. */
function withoutBlocking(fd: number): number {
  try {
    const found = fstatSync(fd);
    if (!found.isFIFO() && !found.isCharacterDevice()) return fd;
    const path = isLinux ? `/proc/self/fd/${fd}` : found.isFIFO() ? null : '/dev/tty';
    return path === null ? fd : openSync(path, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
  } catch {
    return fd;
  }
}
