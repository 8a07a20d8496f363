import { locateHome } from '../../peer/home/home.ts';
import { type Context, clientOf } from '../context.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { findOtherServiceHome } from './detect-manager.ts';
import type { ServiceManager } from './service-manager.ts';

export type ServiceStatus = JsonOutput['service status'];

export async function fetchServiceStatus(context: Context, manager: ServiceManager): Promise<ServiceStatus> {
  const stoppedFields = { running: false, pid: null, agent: null };
  if (!manager.isInstalled() || findOtherServiceHome(manager, locateHome(context.env)) !== null)
    return { installed: false, ...stoppedFields, startsAt: null, logs: null };
  const installedFields = { installed: true, startsAt: await manager.autoStartTrigger(), logs: manager.logCommand };
  const client = clientOf(context);
  if (!(await manager.isActive()) || !(await client.isPeerRunning())) return { ...installedFields, ...stoppedFields };
  const { pid, advert } = await client.call('node');
  return { ...installedFields, running: true, pid, agent: advert?.executor ?? null };
}

export function describeService(status: ServiceStatus, manager: ServiceManager): string {
  const { logCommand, startCommand, enableAtBootCommand } = manager;
  if (!status.installed) return 'the service is not installed. To install it, run `peer service install`';
  if (!status.running) {
    return `the service is installed, but its peer does not respond. To see why, run \`${logCommand}\`. To start the service, run \`${startCommand}\`.`;
  }
  const hint = enableAtBootCommand === null ? '' : `; to start it at boot, run \`${enableAtBootCommand}\``;
  const startTimeText = status.startsAt === 'boot' ? 'at boot' : `when you log in${hint}`;
  return `the peer runs as a service (process ${status.pid}) and starts ${startTimeText}\nto read its log: ${logCommand}`;
}
