/** Helps programs of macOS that need a temporary folder or a service which the sandbox hides. */
import { mkdir, writeFile } from 'node:fs/promises';
import { delimiter, isAbsolute, join } from 'node:path';
import { run } from '../../base/processes/run.ts';

/**
 * Without a template, Apple's `mktemp` uses the user's temporary folder whatever TMPDIR says: see mktemp(1). This wrapper
 * supplies the template, and passes every other call on.
 */
const mktempWrapper = `#!/bin/sh
flags= prefix=tmp
while getopts :dqut: option; do
  case $option in
    d | q | u) flags="$flags -$option" ;;
    t) prefix=$OPTARG ;;
    *) exec /usr/bin/mktemp "$@" ;;
  esac
done
[ "$OPTIND" -gt $# ] && [ -n "$TMPDIR" ] || exec /usr/bin/mktemp "$@"
exec /usr/bin/mktemp $flags "\${TMPDIR%/}/$prefix.XXXXXXXXXX"
`;

/**
 * Since version 24.2, pip asks the system's certificate service, unless it gets this option. Older versions, such as
 * Apple's, refuse to start with the option. So this line checks which pip a new virtual environment would get. It runs
 * no program of the clone before an agent, whose login is in the environment.
 */
export const toPipCertificatesLine = (
  isAgent: boolean,
): string => `${isAgent ? '' : 'PATH="$PWD/.venv/bin:$PATH" '}python3 -I -c '
import ensurepip
assert [int(part) for part in ensurepip.version().split(".")[:2]] >= [24, 2]
' < /dev/null > /dev/null 2>&1 && export PIP_USE_DEPRECATED="\${PIP_USE_DEPRECATED:-legacy-certs}"`;

export interface MacosAdditions {
  readonly readablePaths: readonly string[];
  /** Puts the wrappers just before Apple's programs, so that a GNU `mktemp` earlier on the PATH still wins. */
  addWrappers(searchPath: string): string;
}

/** Writes the wrappers into `controlDir`, which commands can only read. */
export async function prepareMacos(controlDir: string): Promise<MacosAdditions> {
  const binDir = join(controlDir, 'bin');
  await mkdir(binDir);
  await writeFile(join(binDir, 'mktemp'), mktempWrapper, { mode: 0o755 });
  return {
    readablePaths: await findXcrunCache(),
    addWrappers: (searchPath) =>
      searchPath
        .split(delimiter)
        .flatMap((folder) => (folder === '/usr/bin' ? [binDir, folder] : folder))
        .join(delimiter),
  };
}

/**
 * `/usr/bin/git` and `cc` look up the real program in this cache. A command must never write to it, because the peer's
 * own git is found through it too.
 */
async function findXcrunCache(): Promise<readonly string[]> {
  const folder = (await run('getconf', ['DARWIN_USER_TEMP_DIR'])).stdout.trim();
  return isAbsolute(folder) ? [join(folder, 'xcrun_db')] : [];
}
