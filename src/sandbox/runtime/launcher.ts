import { quoted } from '../../base/console-text.ts';
import type { Target } from '../network/allow-list.ts';
import { textOf } from '../network/dial.ts';
import type { SupervisedCommand } from '../processes/supervised.ts';

export interface Launcher {
  /** Runs inside the sandbox. */
  readonly script: string;
  /** Added to the environment of the runtime. */
  readonly env: Readonly<Record<string, string>>;
}

const prefix = 'PEER_INNER_';

/**
 * The runtime itself runs outside the sandbox, so the command's folder, `PATH` and `NODE_OPTIONS` must not apply to it.
 * The variables pass it under other names: in a file or in arguments, others could read the keys among them.
 * `forwarded` are services of this PC that a command with a network of its own expects on its loopback.
 */
export function launcherFor({ file, args, cwd, env }: SupervisedCommand, forwarded: readonly Target[]): Launcher {
  const variables = Object.entries(env).filter(([name]) => /^[A-Za-z_]\w*$/.test(name));
  const lines = [
    ...forwarded.flatMap(forwarderLines),
    'export NO_PROXY=localhost,127.0.0.1,::1 no_proxy=localhost,127.0.0.1,::1 NODE_USE_ENV_PROXY=1',
    'export YARN_HTTP_PROXY="$HTTP_PROXY" YARN_HTTPS_PROXY="$HTTP_PROXY"',
    ...variables.map(([name]) => `export ${name}="$${prefix}${name}"; unset ${prefix}${name}`),
    `cd ${quoted(cwd)} || exit`,
    // The runtime reports success if its child dies of one of these signals. This shell survives them, with a code.
    'trap : INT TERM',
    [file, ...args].map(quoted).join(' '),
    'exit $?',
  ];
  return {
    script: `${lines.join('\n')}\n`,
    env: Object.fromEntries(variables.map(([name, value]) => [prefix + name, value])),
  };
}

/** On Linux, the runtime needs socat too. */
const forwarderLines = (target: Target): readonly string[] => [
  `socat TCP4-LISTEN:${target.port},bind=127.0.0.1,fork,reuseaddr ${quoted(`PROXY:127.0.0.1:${textOf(target)}`)},proxyport="\${HTTP_PROXY##*:}" >/dev/null 2>&1 &`,
  `until grep -q ':${target.port.toString(16).toUpperCase().padStart(4, '0')} 0*:0000 0A' /proc/net/tcp || ! kill -0 $! 2>/dev/null; do sleep 0.02; done`,
];
