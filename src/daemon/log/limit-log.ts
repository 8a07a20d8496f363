import { copyFileSync, fstatSync, ftruncateSync, rmSync, statSync } from 'node:fs';
import { launchdLog } from '../../base/systems/macos.ts';
import { outlet } from './outlet.ts';

/** A larger log is put aside, and replaces the one that was put aside before. */
export const mostLogBytes = 10 * 1024 ** 2;
const everyMs = 60_000;

/**
 * A peer in the background writes to the same log for months. Only this file and launchd's are cut: a person may have sent the output
 * somewhere else. If somebody removes it, the peer begins a new one. Returns a function that ends this.
 */
export function limitLog(path: string, serviceLog = launchdLog()): () => void {
  const look = (): void => {
    outlet().leaveRemovedFile(path);
    for (const log of [path, serviceLog]) putAside(log, outlet().fd);
  };
  const timer = setInterval(look, everyMs).unref();
  return () => clearInterval(timer);
}

/** The file must have been opened for appending, like the log of `peer start --background`. */
export function putAside(path: string, fd: number, most: number = mostLogBytes): void {
  try {
    const [own, named] = [fstatSync(fd), statSync(path)];
    if (own.ino !== named.ino || own.dev !== named.dev || own.size <= most) return;
    try {
      copyFileSync(path, `${path}.1`);
    } catch {
      // The disk may be full, and the log must not keep it so.
      rmSync(`${path}.1`, { force: true });
    }
    ftruncateSync(fd);
  } catch {
    // There is no such log.
  }
}
