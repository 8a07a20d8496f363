import { oneLine } from '../../../base/lines.ts';
import { runWithTimeLimits } from '../../../sandbox/limits/time-limits.ts';
import type { SupervisedCommand } from '../../../sandbox/processes/supervised.ts';
import type { SandboxNeeds } from '../../../sandbox/sandbox.ts';
import type { LaunchContext, UnusableReason } from '../executor.ts';
import type { CliProduct } from './version.ts';

/** Stands in for a proxy where a CLI must reach nobody. It has the port of the discard service. */
export const absentProxy = { url: 'http://127.0.0.1:9', sessionToken: 'none' } as const;

/**
 * Keeps a status command from renewing an expired login. `claude auth status` starts a renewal, and can exit before it
 * has saved the new token. The old token works only once, so the user would be logged out.
 */
export const offlineEnv = { HTTPS_PROXY: absentProxy.url, https_proxy: absentProxy.url, NO_PROXY: '', no_proxy: '' };

/**
 * Runs a CLI's status command in the sandbox of a task, but without access to its vendor. Returns null if it succeeds.
 */
export async function probeLaunch(
  { name }: CliProduct,
  { confine, limits, signal, isConfined }: LaunchContext,
  command: SupervisedCommand,
  needs: SandboxNeeds,
): Promise<UnusableReason | null> {
  const lines: string[] = [];
  const confined = await confineOffline(confine, command, { ...needs, hosts: [] });
  const exit = await runWithTimeLimits(confined, limits, signal, (line) => void lines.push(line));
  if (exit.type === 'exited' && exit.code === 0) return null;
  const cause = exit.type === 'not-started' ? exit.reason : exit.type === 'exited' ? lines.slice(-20).join(' ') : '';
  return {
    problem: `${name} does not work as a task starts it${isConfined ? ' in the sandbox' : ''} (${oneLine(cause, 300) || 'no answer'})`,
    fixes: isConfined
      ? ['show it the files that it lacks: `peer config set allowPaths PATH --add`', `reinstall ${name}`]
      : [`reinstall ${name}`],
  };
}

/** A sandbox replaces the proxy variables of its command, and `allowHosts` may list the vendor. */
async function confineOffline(
  confine: LaunchContext['confine'],
  command: SupervisedCommand,
  needs: SandboxNeeds,
): Promise<SupervisedCommand> {
  // Beside a login, `/bin/sh` is the relay, and would start the CLI without that login.
  if (needs.login?.ownSandbox !== undefined) {
    const confined = await confine(command, needs);
    return { ...confined, env: { ...confined.env, ...offlineEnv } };
  }
  const assignments = Object.entries(offlineEnv).map(([variable, value]) => `${variable}=${value}`);
  const args = ['-c', `export ${assignments.join(' ')}; exec "$@"`, 'sh', command.file, ...command.args];
  return confine({ ...command, file: '/bin/sh', args }, needs);
}
