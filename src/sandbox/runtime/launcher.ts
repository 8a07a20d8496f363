import { shellQuote } from '../../base/console-text.ts';
import type { NetworkTarget } from '../network/allow-list.ts';
import { formatTarget } from '../network/dial.ts';
import type { SupervisedCommand } from '../processes/supervised.ts';

export interface Launcher {
  /** Runs inside the sandbox. */
  readonly script: string;
  /** Added to the environment of the runtime. */
  readonly env: Readonly<Record<string, string>>;
}

const envPrefix = 'PEER_INNER_';

/**
 * Builds the script that starts a command inside sandbox-runtime. The runtime itself runs outside the sandbox, so the
 * command's working directory, `PATH` and `NODE_OPTIONS` must not apply to it. Variables pass through it under prefixed
 * names, because other processes could read secrets in a file or in arguments. `forwarded` lists the host services to
 * expose on the loopback interface of the command's own network.
 */
export function createLauncher(
  { file, args, cwd, env }: SupervisedCommand,
  forwarded: readonly NetworkTarget[],
): Launcher {
  const variables = Object.entries(env).filter(([name]) => /^[A-Za-z_]\w*$/.test(name));
  const lines = [
    ...forwarded.flatMap(forwarderLines),
    'export NO_PROXY=localhost,127.0.0.1,::1 no_proxy=localhost,127.0.0.1,::1 NODE_USE_ENV_PROXY=1',
    'export YARN_HTTP_PROXY="$HTTP_PROXY" YARN_HTTPS_PROXY="$HTTP_PROXY"',
    ...variables.map(([name]) => `export ${name}="$${envPrefix}${name}"; unset ${envPrefix}${name}`),
    `cd ${shellQuote(cwd)} || exit`,
    // The runtime reports success if its child dies of one of these signals. Trap them, so that this shell returns a
    // real exit code.
    'trap : INT TERM',
    [file, ...args].map(shellQuote).join(' '),
    'exit $?',
  ];
  return {
    script: `${lines.join('\n')}\n`,
    env: Object.fromEntries(variables.map(([name, value]) => [envPrefix + name, value])),
  };
}

/**
 * Shell lines that forward a loopback port through the proxy. Uses socat, which the runtime already requires on Linux.
 */
const forwarderLines = (target: NetworkTarget): readonly string[] => [
  `socat TCP4-LISTEN:${target.port},bind=127.0.0.1,fork,reuseaddr ${shellQuote(`PROXY:127.0.0.1:${formatTarget(target)}`)},proxyport="\${HTTP_PROXY##*:}" >/dev/null 2>&1 &`,
  `until grep -q ':${target.port.toString(16).toUpperCase().padStart(4, '0')} 0*:0000 0A' /proc/net/tcp || ! kill -0 $! 2>/dev/null; do sleep 0.02; done`,
];
