import { copyFileSync, fstatSync, ftruncateSync, rmSync, statSync } from 'node:fs';
import { launchdLogPath } from '../../base/systems/macos.ts';
import { stderrWriter } from './stderr-writer.ts';

/** A log is rotated above this size. Only one rotated file is kept. */
export const maxLogBytes = 10 * 1024 ** 2;
const checkIntervalMs = 60_000;

/**
 * Periodically rotates the log if it is too large: a background peer logs for months. Also recreates a deleted log.
 * Returns a function that stops the checks.
 *
 * Rotates only `path` and launchd's log, never a file that the user redirected the output to.
 */
export function startLogRotation(path: string, serviceLogPath = launchdLogPath()): () => void {
  const check = (): void => {
    stderrWriter().reopenIfDeleted(path);
    for (const logPath of [path, serviceLogPath]) rotateIfTooLarge(logPath, stderrWriter().fd);
  };
  const timer = setInterval(check, checkIntervalMs).unref();
  return () => clearInterval(timer);
}

/**
 * Copies the log to `<path>.1` and truncates the original. Does nothing unless `fd` refers to `path` and the file
 * exceeds `maxBytes`. `fd` must be open in append mode.
 */
export function rotateIfTooLarge(path: string, fd: number, maxBytes: number = maxLogBytes): void {
  try {
    const fdStats = fstatSync(fd);
    const pathStats = statSync(path);
    if (fdStats.ino !== pathStats.ino || fdStats.dev !== pathStats.dev || fdStats.size <= maxBytes) return;
    try {
      copyFileSync(path, `${path}.1`);
    } catch {
      // The disk may be full. Drop the copy and truncate anyway, to free space.
      rmSync(`${path}.1`, { force: true });
    }
    ftruncateSync(fd);
  } catch {
    // The log does not exist.
  }
}
