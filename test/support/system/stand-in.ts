import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Puts a program of this name into the folder: a shell script in place of a tool that this machine may not have. */
export function standIn(folder: string, name: string, script: string): void {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}
