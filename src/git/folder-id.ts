import { hash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';

/**
 * Returns a globally unique id for a folder, stable until this PC reboots. Every process that sees the folder gets the
 * same id. Returns null if the folder does not exist or the system has no boot id.
 */
export function folderId(path: string): string | null {
  try {
    const bootId = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    const { dev, ino } = statSync(path);
    return hash('sha256', `issue-mesh folder\n${bootId}\n${dev}\n${ino}`).slice(0, 32);
  } catch {
    return null;
  }
}
