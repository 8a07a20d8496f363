import { copyFileSync, fstatSync, ftruncateSync, rmSync, statSync } from 'node:fs';
import { launchdLogPath } from '../../base/systems/macos.ts';
import { stderrWriter } from './stderr-writer.ts';

/** A log is rotated above this size. Only one rotated file is kept. */
export const maxLogBytes = 10 * 1024 ** 2;
const checkIntervalMs = 60_000;

/**
 * Rotates the log periodically, because a background peer writes to it for months. Touches only `path` and launchd's
 * log, never a file that the user redirected the output to. Recreates a deleted log. Returns a function that stops the
 * rotation.
 */
export function startLogRotation(path: string, serviceLog = launchdLogPath()): () => void {
  const check = (): void => {
    stderrWriter().reopenIfDeleted(path);
    for (const log of [path, serviceLog]) rotateIfTooLarge(log, stderrWriter().fd);
  };
  const timer = setInterval(check, checkIntervalMs).unref();
  return () => clearInterval(timer);
}

/**
 * Copies the log to `<path>.1` and truncates it, if `fd` refers to `path` and exceeds `maxBytes`. The file must be open
 * in append mode, like the log of `peer start --background`.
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
