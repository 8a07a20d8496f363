import { appendFileSync, closeSync, mkdirSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { open, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { secrets } from '../../base/secrets/secrets.ts';
import type { LogPiece, LogQuery, NoLog } from '../../protocol/agent.ts';
import { byText, type TaskId, wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';

/** The largest size of a log, in bytes. An agent that never stops printing must not fill the disk. */
export const MaxLog = 20 * 1024 * 1024;
const MaxPiece = 1024 * 1024;

/** How long logs are kept: as long as the peer remembers a task that has ended. */
const KeptForMs = 30 * 24 * 60 * 60_000;
/** The largest size of all logs together, in bytes. */
const MaxLogs = 1024 * 1024 * 1024;

/** The output of every attempt made on this PC: `logs/<task>/<attempt>.log` in the peer's home. Beside it,
 * `<attempt>.log.times` has a line `<offset> <time in ms>` for each second in which something was written. */
export class AttemptLogs {
  readonly #folder: string;
  readonly #maxBytes: number;
  readonly #open = new Set<string>();

  constructor(home: string, maxBytes: number = MaxLog) {
    this.#folder = join(home, 'logs');
    this.#maxBytes = maxBytes;
  }

  /** Starts the attempt's log. It replaces the log of an earlier run of the same attempt. */
  open(task: TaskId, attempt: number): AttemptLog {
    mkdirSync(join(this.#folder, task), { recursive: true, mode: 0o700 });
    const path = this.#path(task, attempt);
    this.#open.add(path);
    return new AttemptLog(path, this.#maxBytes, () => this.#open.delete(path));
  }

  /** Reads a piece of a log that ends between two characters. */
  async read({ task, attempt, offset, limitBytes }: LogQuery): Promise<LogPiece | NoLog> {
    const path = this.#path(task, attempt);
    const open = this.#open.has(path);
    const bytes = await readPiece(path, offset, Math.min(Math.max(limitBytes, 4), MaxPiece));
    if (bytes === null) return { unavailable: 'this PC has no log of that attempt' };
    const { piece, atEnd } = bytes;
    // While the attempt runs, the file may end in the middle of a character.
    const whole = atEnd && !open ? piece : piece.subarray(0, wholeCharacters(piece));
    const times = await timesIn(path, offset, whole);
    return {
      attempt,
      text: whole.toString('utf8'),
      nextOffset: offset + whole.length,
      end: atEnd && !open,
      ...(times.length > 0 && { times }),
    };
  }

  /**
   * Removes the logs of tasks that are not in progress: first the expired ones, then the oldest until the rest fits
   * into `maxBytes`.
   */
  async prune(isUnderWay: (task: string) => boolean, maxBytes: number = MaxLogs): Promise<void> {
    const tasks = await readdir(this.#folder).catch(() => []);
    const logs = await Promise.all(tasks.filter((task) => !isUnderWay(task)).map((task) => this.#sizeOf(task)));
    let left = maxBytes;
    for (const { task, bytes, atMs } of logs.toSorted((a, b) => b.atMs - a.atMs || byText(a.task, b.task))) {
      left -= bytes;
      if (left >= 0 && Date.now() - atMs < KeptForMs) continue;
      await rm(join(this.#folder, task), { recursive: true, force: true });
    }
  }

  async #sizeOf(task: string): Promise<{ readonly task: string; readonly bytes: number; readonly atMs: number }> {
    const names = await readdir(join(this.#folder, task)).catch(() => []);
    const found = await Promise.all(
      names.filter((name) => name.endsWith('.log')).map((name) => stat(join(this.#folder, task, name))),
    );
    const bytes = found.reduce((sum, { size }) => sum + size, 0);
    return { task, bytes, atMs: Math.max(0, ...found.map(({ mtimeMs }) => mtimeMs)) };
  }

  #path(task: TaskId, attempt: number): string {
    return join(this.#folder, task, `${attempt}.log`);
  }
}

/** The log of an attempt that is running. */
export class AttemptLog {
  readonly #fd: number;
  readonly #onClose: () => void;
  readonly #timesPath: string;
  #offset = 0;
  #second = 0;
  #leftBytes: number;
  #closed = false;

  constructor(path: string, maxBytes: number, onClose: () => void) {
    this.#fd = openSync(path, 'w', 0o600);
    this.#timesPath = timesPathOf(path);
    writeFileSync(this.#timesPath, '', { mode: 0o600 });
    this.#leftBytes = maxBytes;
    this.#onClose = onClose;
  }

  write(line: string): void {
    if (this.#closed || this.#leftBytes <= 0) return;
    const bytes = Buffer.from(`${secrets.hide(line)}\n`);
    const fits = bytes.length <= this.#leftBytes;
    this.#leftBytes -= bytes.length;
    try {
      const second = Math.floor(Date.now() / 1_000);
      if (second !== this.#second) appendFileSync(this.#timesPath, `${this.#offset} ${second * 1_000}\n`);
      this.#second = second;
      this.#offset += writeSync(this.#fd, fits ? bytes : Buffer.from('(the log is full; the rest is left out)\n'));
    } catch {
      // A full disk ends the log, not the peer.
      this.#leftBytes = 0;
    }
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    closeSync(this.#fd);
    this.#onClose();
  }
}

const timesPathOf = (log: string): string => `${log}.times`;

/** The times of the lines in a piece that begins at `offset`. */
async function timesIn(log: string, offset: number, piece: Buffer): Promise<NonNullable<LogPiece['times']>> {
  if (piece.length === 0) return [];
  const text = await readFile(timesPathOf(log), 'utf8').catch(() => '');
  const marks = [...text.matchAll(/^(\d+) (\d+)\n/gm)].map(([, from, at]) => ({
    from: Number(from) - offset,
    at: wallMs(Number(at)),
  }));
  const first = Math.max(
    0,
    marks.findLastIndex(({ from }) => from <= 0),
  );
  let [line, counted] = [0, 0];
  return marks
    .slice(first, first + Limits.logTimes)
    .filter(({ from }) => from < piece.length)
    .map(({ from, at }) => {
      for (; counted < from; counted += 1) if (piece[counted] === 0x0a) line += 1;
      return { line, at };
    });
}

async function readPiece(
  path: string,
  offset: number,
  limitBytes: number,
): Promise<{ readonly piece: Buffer; readonly atEnd: boolean } | null> {
  const file = await open(path, 'r').catch(() => null);
  if (file === null) return null;
  try {
    const buffer = Buffer.alloc(limitBytes);
    const { bytesRead } = await file.read({ buffer, position: offset });
    return { piece: buffer.subarray(0, bytesRead), atEnd: offset + bytesRead >= (await file.stat()).size };
  } finally {
    await file.close();
  }
}

/** The number of bytes before a character that is cut off at the end. */
function wholeCharacters(bytes: Buffer): number {
  for (let back = 1; back <= Math.min(3, bytes.length); back++) {
    const byte = bytes[bytes.length - back] ?? 0;
    if ((byte & 0xc0) === 0x80) continue;
    const length = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1;
    return length > back ? bytes.length - back : bytes.length;
  }
  return bytes.length;
}
