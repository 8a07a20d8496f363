import { realpath } from 'node:fs/promises';
import { dirname, join, normalize, relative } from 'node:path';
import { run } from '../../base/processes/run.ts';
import { isSystemPath } from './system-files.ts';
import type { Mount } from './visible-files.ts';

/** How a command in the sandbox starts bubblewrap again. */
export interface NestedBubblewrap {
  readonly path: string;
  readonly mounts: readonly Mount[];
}

/** Not in the home folder, where an agent could put another program in its place. */
const nestedPath = '/run/issue-mesh/bubblewrap/bin/bwrap';

/** The sandbox shows only system folders, and bubblewrap may be in `~/.local/bin`, or come from conda or Homebrew. */
export async function findNestedBubblewrap(bwrapPath: string): Promise<NestedBubblewrap> {
  const source = await realpath(bwrapPath);
  if (isSystemPath(source)) return { path: source, mounts: [] };
  // With this variable, the dynamic linker lists the libraries and exits, as it does for `ldd`.
  const { stdout } = await run(source, ['--version'], { env: { LD_TRACE_LOADED_OBJECTS: '1' } });
  const libraries = (stdout.match(/(?<=\t|=> )\/.*?(?= =>| \(0x)/g) ?? []).filter((path) => !isSystemPath(path));
  // conda's programs find their libraries relative to themselves, as in `bin/../lib/libcap.so.2`.
  const pathInSandbox = (library: string): string =>
    library.startsWith(`${dirname(source)}/`)
      ? join(dirname(nestedPath), relative(dirname(source), library))
      : normalize(library);
  return {
    path: nestedPath,
    mounts: [
      { type: 'read-only', path: nestedPath, source },
      ...libraries.map((library): Mount => ({ type: 'read-only', path: pathInSandbox(library), source: library })),
    ],
  };
}
