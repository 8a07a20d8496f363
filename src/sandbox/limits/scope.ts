import { dirname } from 'node:path';
import { readFileOrEmpty } from '../../base/files/inspect.ts';
import { run } from '../../base/processes/run.ts';
import { hardThreadLimit, type ProcessLimits } from './limits.ts';
import { parseCgroup } from './usage.ts';

/**
 * The variable through which `systemd-run` finds the user's systemd instance. It may be unset, for example after `su`.
 */
const runtimeDirVariable = 'XDG_RUNTIME_DIR';

/**
 * Extra `systemd-run` options to try, newest systemd first. The options disable two behaviours: expanding `$NAME` in
 * the command (version 254 and later), and stopping the whole scope after an OOM kill (253 and later).
 */
const optionVariants: readonly (readonly string[])[] = [
  ['--expand-environment=no', '--property=OOMPolicy=continue'],
  ['--property=OOMPolicy=continue'],
  [],
];

export interface SystemdScope {
  readonly commandPrefix: readonly string[];
  /** Environment variables that `systemd-run` needs. `commandPrefix` restores their original values for the command. */
  readonly env: Readonly<Record<string, string>>;
  /** The cgroup that contains all agent scopes. Unlike a scope's cgroup, it remains after the last process exits. */
  readonly slice: string;
}

/**
 * Prepares a systemd scope in which the kernel enforces the limits. Under memory pressure, systemd kills whole scopes,
 * so a separate scope also protects the terminal and the peer.
 *
 * Returns null unless the peer runs in the user's systemd instance. Otherwise a logout could stop that instance and
 * kill the agents while the peer keeps running.
 */
export async function prepareSystemdScope(
  limits: ProcessLimits,
  commandEnv: Readonly<Record<string, string>>,
  cgroupFile = '/proc/self/cgroup',
): Promise<SystemdScope | null> {
  const cgroups = readFileOrEmpty(cgroupFile);
  if (!/\/user@\d+\.service\//.test(cgroups)) return null;
  const runtimeDir = process.env[runtimeDirVariable] || `/run/user/${process.getuid?.()}`;
  const { memoryBytes } = limits;
  const args = [
    ...['--user', '--scope', '--quiet', '--collect', '--description=An agent of issue-mesh'],
    `--property=TasksMax=${hardThreadLimit(limits)}`,
    ...(memoryBytes === null ? [] : [`--property=MemoryMax=${memoryBytes}`]),
  ];
  const env = { [runtimeDirVariable]: runtimeDir };
  for (const extraOptions of optionVariants) {
    const scopeArgs = [...args, ...extraOptions, '--'];
    const probeResult = await run('systemd-run', [...scopeArgs, 'cat', '/proc/self/cgroup'], {
      env: { ...process.env, ...env },
    });
    if (probeResult.failed) continue;
    const slice = dirname(parseCgroup(probeResult.stdout));
    return {
      commandPrefix: ['systemd-run', ...scopeArgs, ...buildRestorePrefix(commandEnv[runtimeDirVariable])],
      env,
      slice,
    };
  }
  return null;
}

/** Returns a prefix that restores the command's own XDG_RUNTIME_DIR after `systemd-run` has used another value. */
const buildRestorePrefix = (originalValue: string | undefined): readonly string[] =>
  originalValue === undefined
    ? ['/bin/sh', '-c', `unset ${runtimeDirVariable}; exec "$@"`, 'sh']
    : ['/bin/sh', '-c', `${runtimeDirVariable}=$1; shift; exec "$@"`, 'sh', originalValue];
