import { appendFileSync, closeSync, mkdirSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { open, readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { cleanUp } from '../../base/files/remove.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import type { LogChunk, LogQuery, LogUnavailable } from '../../protocol/agent.ts';
import { compareStrings } from '../../protocol/values/compare-strings.ts';
import { type TaskId, wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';

/** Maximum size of one log, so that an agent that never stops printing cannot fill the disk. */
export const maxLogBytes = 20 * 1024 * 1024;
const maxChunkBytes = 1024 * 1024;

/** How long a log is retained. Matches how long the peer retains a finished task. */
export const retentionMs = 30 * 24 * 60 * 60_000;
/** Maximum total size of all logs. */
export const maxTotalLogBytes = 1024 * 1024 * 1024;

/**
 * Stores the output of every attempt on this PC in `logs/<task>/<attempt>.log` under the peer's state folder. A sidecar
 * file, `<attempt>.log.times`, has a line `<byte offset> <time in ms>` for each second with output.
 */
export class AttemptLogs {
  readonly #folder: string;
  readonly #maxBytes: number;
  readonly #openPaths = new Set<string>();

  constructor(home: string, maxBytes: number = maxLogBytes) {
    this.#folder = join(home, 'logs');
    this.#maxBytes = maxBytes;
  }

  /** Creates the attempt's log, replacing any log from an earlier run of the same attempt. */
  open(task: TaskId, attempt: number): AttemptLog {
    mkdirSync(join(this.#folder, task), { recursive: true, mode: 0o700 });
    const path = this.#path(task, attempt);
    this.#openPaths.add(path);
    return new AttemptLog(path, this.#maxBytes, () => this.#openPaths.delete(path));
  }

  /** Reads a chunk of a log without splitting a UTF-8 character. Past the end, `nextOffset` is the log's size. */
  async read({ task, attempt, offset, limitBytes }: LogQuery): Promise<LogChunk | LogUnavailable> {
    const path = this.#path(task, attempt);
    const isOpen = this.#openPaths.has(path);
    const chunk = await readChunk(path, offset, Math.min(Math.max(limitBytes, 4), maxChunkBytes));
    if (chunk === null) return { unavailable: 'this PC has no log of that attempt' };
    const { data, size } = chunk;
    const isAtEnd = offset + data.length >= size;
    // While the attempt runs, the file may end in the middle of a character.
    const completeBytes = isAtEnd && !isOpen ? data : data.subarray(0, lengthOfCompleteUtf8(data));
    const times = await readTimestamps(path, offset, completeBytes);
    return {
      attempt,
      text: completeBytes.toString('utf8'),
      nextOffset: Math.min(offset + completeBytes.length, size),
      end: isAtEnd && !isOpen,
      ...(times.length > 0 && { times }),
    };
  }

  /**
   * Deletes expired logs, then the oldest logs until the total size is at most `maxTotalBytes`. Skips tasks that are in
   * progress.
   */
  async prune(isInProgress: (task: string) => boolean, maxTotalBytes: number = maxTotalLogBytes): Promise<void> {
    const tasks = await readdir(this.#folder).catch(() => []);
    const logs = await Promise.all(tasks.filter((task) => !isInProgress(task)).map((task) => this.#statTaskLogs(task)));
    let remainingBytes = maxTotalBytes;
    for (const { task, bytes, modifiedAtMs } of logs.toSorted(
      (a, b) => b.modifiedAtMs - a.modifiedAtMs || compareStrings(a.task, b.task),
    )) {
      remainingBytes -= bytes;
      if (remainingBytes >= 0 && Date.now() - modifiedAtMs < retentionMs) continue;
      await cleanUp(join(this.#folder, task));
    }
  }

  async #statTaskLogs(
    task: string,
  ): Promise<{ readonly task: string; readonly bytes: number; readonly modifiedAtMs: number }> {
    const names = await readdir(join(this.#folder, task)).catch(() => []);
    const stats = await Promise.all(
      names.filter((name) => name.endsWith('.log')).map((name) => stat(join(this.#folder, task, name))),
    );
    const bytes = stats.reduce((sum, { size }) => sum + size, 0);
    return { task, bytes, modifiedAtMs: Math.max(0, ...stats.map(({ mtimeMs }) => mtimeMs)) };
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
  #unwritten = { text: '', times: '' };
  #offset = 0;
  #lastTimestampSecond = 0;
  #remainingBytes: number;
  #isClosed = false;

  constructor(path: string, maxBytes: number, onClose: () => void) {
    this.#fd = openSync(path, 'w', 0o600);
    this.#timesPath = timesPathOf(path);
    writeFileSync(this.#timesPath, '', { mode: 0o600 });
    this.#remainingBytes = maxBytes;
    this.#onClose = onClose;
  }

  /** The lines of one turn are written together, because one system call for each line took a third of its cost. */
  write(line: string): void {
    if (this.#isClosed || this.#remainingBytes <= 0) return;
    if (this.#unwritten.text === '') queueMicrotask(() => this.#flush());
    const second = Math.floor(Date.now() / 1_000);
    if (second !== this.#lastTimestampSecond) this.#unwritten.times += `${this.#offset} ${second * 1_000}\n`;
    this.#lastTimestampSecond = second;
    const text = `${secrets.redact(line)}\n`;
    const byteCount = Buffer.byteLength(text);
    this.#offset += byteCount;
    this.#remainingBytes -= byteCount;
    this.#unwritten.text += this.#remainingBytes >= 0 ? text : '(the log is full; the rest is left out)\n';
  }

  #flush(): void {
    const { text, times } = this.#unwritten;
    this.#unwritten = { text: '', times: '' };
    try {
      if (times !== '') appendFileSync(this.#timesPath, times);
      if (text !== '') writeSync(this.#fd, text);
    } catch {
      // On a full disk, stop logging instead of crashing the peer.
      this.#remainingBytes = 0;
    }
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#flush();
    closeSync(this.#fd);
    this.#onClose();
  }
}

const timesPathOf = (logPath: string): string => `${logPath}.times`;

/** Returns the timestamps of the lines in a chunk. `offset` is the chunk's position in the log file, in bytes. */
async function readTimestamps(logPath: string, offset: number, chunk: Buffer): Promise<NonNullable<LogChunk['times']>> {
  if (chunk.length === 0) return [];
  const text = await readFile(timesPathOf(logPath), 'utf8').catch(() => '');
  const timestamps = [...text.matchAll(/^(\d+) (\d+)\n/gm)].map(([, from, at]) => ({
    from: Number(from) - offset,
    at: wallMs(Number(at)),
  }));
  const startIndex = Math.max(
    0,
    timestamps.findLastIndex(({ from }) => from <= 0),
  );
  let line = 0;
  let position = 0;
  return timestamps
    .slice(startIndex, startIndex + Limits.logTimestamps)
    .filter(({ from }) => from < chunk.length)
    .map(({ from, at }) => {
      for (; position < from; position += 1) if (chunk[position] === 0x0a) line += 1;
      return { line, at };
    });
}

async function readChunk(
  path: string,
  offset: number,
  limitBytes: number,
): Promise<{ readonly data: Buffer; readonly size: number } | null> {
  await using file = await open(path, 'r').catch(() => null);
  if (file === null) return null;
  const buffer = Buffer.alloc(limitBytes);
  const { bytesRead } = await file.read({ buffer, position: offset });
  return { data: buffer.subarray(0, bytesRead), size: (await file.stat()).size };
}

/** Returns the length of `bytes` without a trailing incomplete UTF-8 character. */
function lengthOfCompleteUtf8(bytes: Buffer): number {
  for (let distanceFromEnd = 1; distanceFromEnd <= Math.min(3, bytes.length); distanceFromEnd++) {
    const byte = bytes[bytes.length - distanceFromEnd] ?? 0;
    if ((byte & 0xc0) === 0x80) continue;
    const length = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1;
    return length > distanceFromEnd ? bytes.length - distanceFromEnd : bytes.length;
  }
  return bytes.length;
}
