import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../base/exit.ts';
import { nullIfFailed } from '../../forge/errors.ts';
import type { ForgeServer } from '../../forge/server.ts';
import { type Watch, watchKeyOf } from '../../protocol/watching/watch.ts';
import type { Mesh } from '../../watch/mesh/mesh.ts';
import { connectRuns } from '../../watch/schedule/runs.ts';
import { SchedulePoller } from '../../watch/schedule/schedule-poller.ts';

/** `peer watch` must answer even if the forge does not. */
const listTimeoutMs = 5_000;

/** Connects the schedules of the watched repositories to the mesh. */
export function watchSchedules(mesh: Mesh, server: ForgeServer) {
  const runs = connectRuns(mesh, server);
  const pollers = new Map<string, SchedulePoller>();
  const pollerOf = (watch: Watch): SchedulePoller =>
    pollers.getOrInsertComputed(watchKeyOf(watch), () => new SchedulePoller(server.repository(watch), runs));
  return {
    /** The watcher reports what is wrong with the forge, and gives up a repository that it cannot poll. */
    async poll(): Promise<void> {
      for (const { watch, isOurs } of mesh.view().watches())
        if (isOurs) await nullIfFailed(pollerOf(watch).poll(watch, Date.now()));
    },
    list(watch: Watch) {
      const listing = pollerOf(watch).list(watch, Date.now());
      // After the timeout, the listing goes on and fills the cache for the next try.
      const late = { scheduleProblem: `reading them takes over ${listTimeoutMs / 1_000} s: try again` };
      const answers = [listing.then((schedules) => ({ schedules })), delay(listTimeoutMs, late, { ref: false })];
      return Promise.race(answers).catch((error) => ({ scheduleProblem: messageOf(error) }));
    },
  };
}
