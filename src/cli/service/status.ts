import { locateHome } from '../../peer/home/home.ts';
import { type Context, clientOf } from '../context.ts';
import type { Printed } from '../output/printed.ts';
import { otherOwner } from './manager.ts';
import type { ServiceManager } from './service-manager.ts';

export type ServiceStatus = Printed['service status'];

export async function serviceStatus(context: Context, manager: ServiceManager): Promise<ServiceStatus> {
  const stopped = { running: false, pid: null, agent: null };
  if (!manager.isInstalled() || otherOwner(manager, locateHome(context.env)) !== null)
    return { installed: false, ...stopped, startsAt: null, logs: null };
  const installed = { installed: true, startsAt: await manager.startsAt(), logs: manager.logCommand };
  const client = clientOf(context);
  if (!(await manager.isActive()) || !(await client.isThere())) return { ...installed, ...stopped };
  const { pid, advert } = await client.node();
  return { ...installed, running: true, pid, agent: advert?.executor ?? null };
}

export function describeService(status: ServiceStatus, manager: ServiceManager): string {
  const { logCommand, startCommand, bootCommand } = manager;
  if (!status.installed) return 'no peer runs as a service here: install it with `peer service install`';
  if (!status.running) {
    return `the service is installed, but its peer does not answer: \`${logCommand}\` says why, \`${startCommand}\` starts it`;
  }
  const hint = bootCommand === null ? '' : `; to start it with this PC, run \`${bootCommand}\``;
  const start = status.startsAt === 'boot' ? 'with this PC' : `when you log in${hint}`;
  return `the peer runs as a service (process ${status.pid}) and starts ${start}\nits log: ${logCommand}`;
}
