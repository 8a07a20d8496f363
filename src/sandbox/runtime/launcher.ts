import { shellQuote } from '../../base/console-text.ts';
import type { NetworkTarget } from '../network/allow-list.ts';
import { formatTarget } from '../network/dial.ts';
import type { SupervisedCommand } from '../processes/supervised.ts';

export interface Launcher {
  /** Shell script that starts the command inside the sandbox. */
  readonly script: string;
  /** Variables to add to the environment of the sandbox-runtime process. */
  readonly env: Readonly<Record<string, string>>;
}

const envPrefix = 'PEER_INNER_';

/**
 * Builds the script that starts a command inside sandbox-runtime.
 *
 * The runtime process itself is not sandboxed, so the command's working directory, `PATH` and `NODE_OPTIONS` must not
 * apply to that process. The command's variables pass through the runtime under prefixed names, and the script restores
 * the real names. Passing the variables in a file or in arguments would expose secrets to other processes.
 *
 * `forwardedTargets` lists the host services to expose on the sandbox's loopback interface. `setupLines` run in the
 * command's folder and environment, just before the command. The command can read `tokenFile` once, from descriptor 3.
 */
export function createLauncher(
  { file, args, cwd, env }: SupervisedCommand,
  forwardedTargets: readonly NetworkTarget[],
  setupLines: readonly string[],
  tokenFile: string | null = null,
): Launcher {
  const variables = Object.entries(env).filter(([name]) => /^[A-Za-z_]\w*$/.test(name));
  const commandLine = [file, ...args].map(shellQuote).join(' ');
  const lines = [
    ...forwardedTargets.flatMap(forwarderLines),
    'export NO_PROXY=localhost,127.0.0.1,::1 no_proxy=localhost,127.0.0.1,::1 NODE_USE_ENV_PROXY=1',
    'export YARN_HTTP_PROXY="$HTTP_PROXY" YARN_HTTPS_PROXY="$HTTP_PROXY"',
    ...variables.map(([name]) => `export ${name}="$${envPrefix}${name}"; unset ${envPrefix}${name}`),
    `cd ${shellQuote(cwd)} || exit`,
    ...setupLines,
    // The runtime reports success if its child dies of SIGINT or SIGTERM. Trap both, so that this shell returns a real
    // exit code.
    'trap : INT TERM',
    tokenFile === null
      ? commandLine
      : `{ { cat ${shellQuote(tokenFile)}; rm ${shellQuote(tokenFile)}; } | ${commandLine} 3<&0 <&4 4<&-; } 4<&0`,
    'exit $?',
  ];
  return {
    script: `${lines.join('\n')}\n`,
    env: Object.fromEntries(variables.map(([name, value]) => [envPrefix + name, value])),
  };
}

/**
 * Returns shell lines that forward a loopback port through the HTTP proxy. They use socat, which the runtime already
 * requires on Linux.
 */
const forwarderLines = (target: NetworkTarget): readonly string[] => [
  `socat TCP4-LISTEN:${target.port},bind=127.0.0.1,fork,reuseaddr ${shellQuote(`PROXY:127.0.0.1:${formatTarget(target)}`)},proxyport="\${HTTP_PROXY##*:}" >/dev/null 2>&1 &`,
  `until grep -q ':${target.port.toString(16).toUpperCase().padStart(4, '0')} 0*:0000 0A' /proc/net/tcp || ! kill -0 $! 2>/dev/null; do sleep 0.02; done`,
];
