import { shellQuote } from '../../../base/console-text.ts';
import type { OwnSandboxNeeds } from '../../sandbox.ts';
import { relayBin, wrapperVariable } from '../layout.ts';
import { relayAddress } from './protocol.ts';

/** The programs that the script starts. */
export const clientPrograms = ['sh', 'bash', 'cat', 'readlink', 'sleep'];

export interface ClientOptions extends Pick<OwnSandboxNeeds, 'skippedCommands'> {
  /** The folder with the real `clientPrograms`. */
  readonly systemBin: string;
  readonly secret: string;
  /** The variables that no started program gets. */
  readonly withheldNames: readonly string[];
}

/**
 * Returns the relay's client, which stands in for each program that a CLI starts beside its login. The agent controls the
 * server, so the client takes only output and an exit code from it.
 *
 * Claude Code starts ten programs before its first answer, and Node would take 50 ms for each. With `-p`, bash obeys no
 * variable such as `BASH_ENV`, which may name a file of the agent.
 */
export function formatClientScript({ systemBin, secret, withheldNames, skippedCommands }: ClientOptions): string {
  const server = `/dev/tcp/${relayAddress.host}/${relayAddress.port}`;
  const skips = skippedCommands.map((command) => `[ "$name $word" != ${shellQuote(command)} ] || exit 0; `);
  return `#!${systemBin}/bash -p
unset TMOUT
name=\${0##*/}
for word; do ${skips.join('')}:; done
# Only a CLI that is itself a script gets a real interpreter.
if [ -n "$${wrapperVariable}" ] && [ "$1" != -c ]; then
  case $name in sh | bash) exec ${systemBin}/$name "$@" ;; esac
fi

fields=(start $$ "$PWD" $(($# + 1)) "${relayBin}/$name" "$@")
while IFS= read -rd '' entry; do
  case \${entry%%=*} in ${withheldNames.join('|')}) ;; *) fields+=("$entry") ;; esac
done </proc/$$/environ
# Both sandboxes start at the same time.
until { command exec 3<>${server}; } 2>/dev/null; do ${systemBin}/sleep 0.01; done
printf '%s\\0' ${secret} $((\${#fields[@]} + 3)) "\${fields[@]}" >&3
(${systemBin}/readlink -z /proc/$$/fd/{0,1,2} >&3)

copy() {
  exec 3<>${server}
  printf '%s\\0' ${secret} 3 stream $$ "$1" >&3
  case $1 in 0) exec ${systemBin}/cat >&3 2>&- ;; *) exec ${systemBin}/cat <&3 >&"$1" ;; esac
}
read -r streams <&3
readers=() writers=()
case $streams in *0*) copy 0 <&0 & readers+=($!) ;; esac
case $streams in *1*) copy 1 & writers+=($!) ;; esac
case $streams in *2*) copy 2 & writers+=($!) ;; esac
read -r code <&3
[ \${#readers[@]} = 0 ] || kill "\${readers[@]}" 2>/dev/null
[ \${#writers[@]} = 0 ] || wait "\${writers[@]}"
exit "\${code:-126}"
`;
}
