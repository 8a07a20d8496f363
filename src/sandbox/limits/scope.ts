import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { run } from '../../base/run.ts';
import { mostTasks, type ProcessLimits } from './limits.ts';
import { groupIn } from './usage.ts';

/** Names where the systemd of this user listens. It may be missing, for example after `su`. */
const placeVariable = 'XDG_RUNTIME_DIR';

/**
 * Version 254 and later may replace `$NAME` in the command. Version 253 and later end everything in a scope if memory
 * runs out there.
 */
const choices: readonly (readonly string[])[] = [
  ['--expand-environment=no', '--property=OOMPolicy=continue'],
  ['--property=OOMPolicy=continue'],
  [],
];

export interface Scope {
  /** Comes before the command's own line. */
  readonly line: readonly string[];
  /** What the beginning of the line needs, in the environment. The command gets its own values again. */
  readonly env: Readonly<Record<string, string>>;
  /** The cgroup that contains all scopes of agents. Unlike theirs, it stays when their last process ends. */
  readonly slice: string;
}

/**
 * A scope of systemd, in which the kernel enforces the limits. If the PC runs out of memory, systemd may also end a whole
 * scope: without one of its own, the agent would take the terminal or the peer with it. Null if the peer itself does not
 * run under the systemd of this user, which may end when the person logs out, and its scopes with it.
 * `ownEnv` is the command's environment.
 */
export async function scopeFor(
  limits: ProcessLimits,
  ownEnv: Readonly<Record<string, string>>,
  groupFile = '/proc/self/cgroup',
): Promise<Scope | null> {
  const groups = await readFile(groupFile, 'utf8').catch(() => '');
  if (!/\/user@\d+\.service\//.test(groups)) return null;
  const place = process.env[placeVariable] || `/run/user/${process.getuid?.()}`;
  const { memoryBytes } = limits;
  const args = [
    ...['--user', '--scope', '--quiet', '--collect', '--description=An agent of issue-mesh'],
    `--property=TasksMax=${mostTasks(limits)}`,
    ...(memoryBytes === null ? [] : [`--property=MemoryMax=${memoryBytes}`]),
  ];
  const env = { [placeVariable]: place };
  for (const more of choices) {
    const start = [...args, ...more, '--'];
    const trial = await run('systemd-run', [...start, 'cat', '/proc/self/cgroup'], { env: { ...process.env, ...env } });
    if (trial.failed) continue;
    const slice = dirname(groupIn(trial.stdout));
    return { line: ['systemd-run', ...start, ...withOwnPlace(ownEnv[placeVariable])], env, slice };
  }
  return null;
}

/** Starts the rest of the line with the command's own value: `systemd-run` needs another one. */
const withOwnPlace = (own: string | undefined): readonly string[] =>
  own === undefined
    ? ['/bin/sh', '-c', `unset ${placeVariable}; exec "$@"`, 'sh']
    : ['/bin/sh', '-c', `${placeVariable}=$1; shift; exec "$@"`, 'sh', own];
