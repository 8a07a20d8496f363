/** A peer's process. Only this file knows how the poller is put together. */

import { listSpecialistNames } from '../../../src/agents/specialists/catalogue.ts';
import { noSpecialists } from '../../../src/agents/specialists/specialist.ts';
import type { ProcessContext } from '../../../src/base/process-context.ts';
import { spawnJob } from '../../../src/base/supervisor.ts';
import type { Notice } from '../../../src/daemon/notify/notice.ts';
import { startNotifier } from '../../../src/daemon/notify/notifier.ts';
import { startProgressReporter } from '../../../src/daemon/progress-reporter.ts';
import { connectMesh } from '../../../src/daemon/watching/connect-mesh.ts';
import { supervisedClock } from '../../../src/daemon/watching/start-watching.ts';
import type { ForgeServer, WebhookDelivery } from '../../../src/forge/server.ts';
import type { PeerEvent } from '../../../src/peer/core/step/io.ts';
import type { PeerService } from '../../../src/peer/service.ts';
import { Watcher } from '../../../src/watch/intake/watcher.ts';
import type { Wire } from './network.ts';
import { envOf } from './seams.ts';

export interface Pc {
  readonly onPollerChange: () => void;
  readonly onWebhook: (delivery: WebhookDelivery) => void;
  /** It may end in the middle of a poll. */
  readonly kill: () => void;
}

export interface PcOptions {
  readonly name: string;
  readonly pollMs: number;
  readonly service: PeerService;
  readonly wire: Wire;
  readonly openForge: (wire: Wire) => ForgeServer;
  /** Set if Anna sits at this PC. */
  readonly onNotice: ((notice: Notice) => void) | null;
  readonly onBug: (error: unknown) => void;
  readonly tell: (line: string) => void;
  readonly replyRulesSince?: number;
}

/** The watcher's delays in this range are those between two regular polls. */
const [minPollDelayMs, maxPollDelayMs] = [5_000, 5 * 60_000];

export async function startPc({ name, pollMs, wire, onNotice, onBug, tell, ...options }: PcOptions): Promise<Pc> {
  let isAlive = true;
  /** A process that has ended sends nothing, and gets no answer. */
  const whileAlive = async <T>(action: () => Promise<T>): Promise<T> => {
    const answer = isAlive ? await action() : undefined;
    return isAlive ? (answer as T) : new Promise(() => {});
  };
  const server = options.openForge((method, request) => whileAlive(() => wire(method, request)));
  const context = { env: envOf(server) } as ProcessContext;
  const listeners = new Set<(event: PeerEvent) => void>();
  const service: PeerService = {
    ...options.service,
    sendCommand: (command) => whileAlive(() => options.service.sendCommand(command)),
    subscribe: (listener) => {
      listeners.add(listener);
      return options.service.subscribe(listener);
    },
  };
  const log = (_level: string, _event: string, { reason }: Record<string, unknown>): void =>
    tell(`${name} logs: ${reason}`);
  const clock = supervisedClock(name);
  // Regular polls keep to a fixed grid, so that neither a slow poll nor one more comment shifts the later ones.
  const onGrid = (ms: number): number =>
    ms < minPollDelayMs || ms > maxPollDelayMs ? ms : pollMs - (performance.now() % pollMs);
  const watcher = new Watcher({
    server,
    mesh: connectMesh(context.env, service, log, {
      specialists: listSpecialistNames(noSpecialists),
      replyRulesSince: options.replyRulesSince ?? 0,
    }),
    clock: { now: clock.now, after: (ms, run) => clock.after(onGrid(ms), run) },
    onTrigger: () => {},
    updateWatch: async () => true,
    onProblemChange: (_key, problem) => {
      if (problem !== null && !problem.includes('the forge does not answer')) onBug(problem);
    },
  });
  const custom = async (notice: Notice): Promise<null> => {
    onNotice?.(notice);
    tell(`${name} notifies: ${notice.title}: ${notice.text}`);
    return null;
  };
  const stops = [
    () => watcher.close(),
    startProgressReporter(context, service, () => true),
    ...(onNotice
      ? [await startNotifier(service, { path: name, channels: [{ setting: 'notify', deliver: custom } as const], log })]
      : []),
  ];
  return {
    onPollerChange: () => {
      watcher.refresh();
      for (const listener of listeners) listener({ type: 'watches' });
    },
    onWebhook: (delivery) => spawnJob('handling a webhook', async () => watcher.handleWebhook(delivery)),
    kill: () => {
      isAlive = false;
      for (const stop of stops) stop();
    },
  };
}
