import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { GitFileEntry } from '../../src/git/commit/staging/index-files.ts';
import { deriveEnvironment } from '../../src/project/environment/environment.ts';
import type { WorkflowJob } from '../../src/project/read/workflows/workflow.ts';
import { Programs } from '../../src/project/run/programs.ts';
import { Packages } from '../../src/project/run/tools/packages.ts';
import type { Files } from '../agents/support.ts';

/** Writes the files, and lists them as git would. All are executable, so that some can stand in for programs. */
export function writeTree(folder: string, files: Files): readonly GitFileEntry[] {
  mkdirSync(folder, { recursive: true });
  return Object.entries(files).map(([path, text]) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text, { mode: 0o755 });
    return { path, modeAndId: String(text) };
  });
}

/** The options of a checkout on a PC that installs no tool and starts no service. */
export function environmentOptions(jobs: readonly WorkflowJob[] = []) {
  const settings = { setup: null, lend: {} };
  const environment = deriveEnvironment(jobs, { settings, isConfined: true, hasPrivateNetwork: false });
  const programs = new Programs(new Packages({ folder: '/nonexistent', isEnabled: false }));
  return { environment, programs, readEnvironment: async () => environment };
}

/** A PATH with what the peer itself needs, and no toolchain, whatever this machine has installed. */
export function barePath(folder: string): string {
  const bin = join(folder, 'bare');
  mkdirSync(bin);
  for (const name of ['git', 'sh', 'find', 'mkfifo', 'du', 'chmod', 'rm', 'cat', 'grep']) {
    const program = ['/usr/bin', '/bin'].map((one) => join(one, name)).find((path) => existsSync(path));
    if (program !== undefined) symlinkSync(program, join(bin, name));
  }
  return bin;
}
