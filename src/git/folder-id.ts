import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';

/**
 * Identifies a folder across all PCs until this PC restarts. Every process that sees the folder gets the same id. Null
 * if the folder does not exist or the system has no boot id.
 */
export function folderId(path: string): string | null {
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    const { dev, ino } = statSync(path);
    return createHash('sha256').update(`issue-mesh folder\n${boot}\n${dev}\n${ino}`).digest('hex').slice(0, 32);
  } catch {
    return null;
  }
}
