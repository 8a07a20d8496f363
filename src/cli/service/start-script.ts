import { shellQuote } from '../../base/console-text.ts';

/** File names in the service's subfolder of the state folder. */
export const ServiceFiles = { script: 'start.sh', environment: 'environment', path: 'path' } as const;

export interface StartScriptOptions {
  /** The state folder. */
  readonly peerHome: string;
  /** The user's login shell. */
  readonly shell: string;
  /** Absolute path of the current Node executable. */
  readonly nodePath: string;
  /** Absolute path of the CLI entry point. */
  readonly cliEntryPath: string;
  /** Whether `peer` on the PATH resolves to `cliEntryPath`. */
  readonly isOnPath: boolean;
  /** The options for `peer start`. */
  readonly startArgs: readonly string[];
}

/**
 * Generates the shell script that the service manager runs. The script gives the peer the user's PATH and the saved
 * environment variables. It asks the login shell for the PATH on every start, because an upgrade can move Node or the
 * agent CLI.
 */
export function generateStartScript({
  peerHome,
  shell,
  nodePath,
  cliEntryPath,
  isOnPath,
  startArgs,
}: StartScriptOptions): string {
  const execFromPath = 'command -v peer >/dev/null && exec peer "$@"';
  const execAbsolutePath = `[ -f ${shellQuote(cliEntryPath)} ] && exec "$node" ${shellQuote(cliEntryPath)} "$@"`;
  return `#!/bin/sh
# Starts the peer as a service. Written by \`peer service install\`: run it again to change the options.
PEER_HOME=${shellQuote(peerHome)}
export PEER_HOME
set -- start${startArgs.map((option) => ` ${shellQuote(option)}`).join('')} "$@"

# The PATH of the login shell. If it does not answer in 10 s, its last answer is used.
here=$(dirname "$0")
PATH_FILE="$here/${ServiceFiles.path}.new" ${shellQuote(shell)} -lic 'printenv PATH | tee "$PATH_FILE"' </dev/null >/dev/null 2>&1 &
shell=$!
(sleep 10; kill -9 $shell) </dev/null >/dev/null 2>&1 &
limit=$!
{ wait $shell; kill $limit; wait $limit; } 2>/dev/null
[ -s "$here/${ServiceFiles.path}.new" ] && mv "$here/${ServiceFiles.path}.new" "$here/${ServiceFiles.path}"
PATH=$(cat "$here/${ServiceFiles.path}")

# NAME=value in each line. People edit the file, so a $ or a space in a value means itself.
while IFS= read -r line || [ -n "$line" ]; do
  line=$(printf '%s' "$line" | sed -e 's/^ *export  *//' -e 's/[[:space:]]*$//')
  name=\${line%%=*}
  case $name in "$line" | '' | [0-9]* | *[!A-Za-z0-9_]*) continue ;; esac
  value=\${line#*=}
  case $value in
    \\'*\\') value=$(printf '%s' "$value" | sed -e "s/^'//" -e "s/'$//" -e "s/'\\\\\\\\''/'/g") ;;
    \\"*\\") value=\${value#?} value=\${value%?} ;;
  esac
  export "$name=$value"
done <"$here/${ServiceFiles.environment}"

node=${shellQuote(nodePath)}
[ -x "$node" ] || node=$(command -v node)
if [ -n "$node" ]; then
  PATH=$PATH:$(dirname "$node")
  export PATH
  ${(isOnPath ? [execFromPath, execAbsolutePath] : [execAbsolutePath, execFromPath]).join('\n  ')}
fi
echo 'peer: Node or issue-mesh is gone from this PC: install them again, then run \`peer service install\`' >&2
exit 2
`;
}
