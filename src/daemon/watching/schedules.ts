import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../base/exit.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { requireAgreeingClocks } from '../../forge/clock.ts';
import { nullIfFailed } from '../../forge/errors.ts';
import type { ForgeServer } from '../../forge/server.ts';
import { isDuplicate } from '../../peer/core/tasks/rounds.ts';
import type { PeerService } from '../../peer/service.ts';
import { isTerminal, terminalPhaseOf } from '../../protocol/state.ts';
import { scheduledRunOf } from '../../protocol/task/source.ts';
import { type Watch, watchKeyOf } from '../../protocol/watch.ts';
import { writersOf } from '../../watch/commands/access/writers.ts';
import { listClosedRuns, withClosedRuns } from '../../watch/conversation/closed-runs.ts';
import { type ScheduleMesh, SchedulePoller } from '../../watch/schedule/schedule-poller.ts';
import { buildDraft, contentFromPrompt } from '../requests/draft.ts';

/** `peer watch` must answer even if the forge does not. */
const listTimeoutMs = 5_000;

/** Connects the schedules of the watched repositories to the mesh. */
export function watchSchedules({ env }: ProcessContext, service: PeerService, server: ForgeServer) {
  const mesh: ScheduleMesh = {
    listRuns: (prefix) =>
      service
        .view()
        .tasks()
        .flatMap(({ task: { body }, state, resolution }) => {
          const run = body.key.startsWith(prefix) ? scheduledRunOf(body) : null;
          if (run === null || isDuplicate(terminalPhaseOf(state))) return [];
          const known = { slot: run.slot, createdAt: body.createdAt, isOpen: !isTerminal(state) };
          if (state.phase.name !== 'failed' || resolution !== null) return known;
          return { ...known, problem: state.phase.question ? 'asked' : 'failed' } as const;
        }),
    async submitRun(watch, key, schedule, prompt) {
      const { owner, name, base, budgetUsd } = watch;
      const flags = { priority: 'normal', ...(base && { base }), ...(budgetUsd !== null && { budgetUsd }) } as const;
      const content = contentFromPrompt({ prompt, repository: { type: 'github', owner, name } });
      const source = { type: 'prompt', schedule } as const;
      const draft = await buildDraft({ env, cwd: '/', warn: () => {} }, flags, { ...content, key, source });
      const forge = server.repository(watch);
      const closed = await listClosedRuns(forge, schedule);
      const informed = await withClosedRuns(
        forge,
        writersOf(forge, () => watch),
        draft,
        closed,
      );
      await requireAgreeingClocks(server);
      await service.sendCommand({ type: 'submit', draft: informed, again: false });
    },
  };
  const pollers = new Map<string, SchedulePoller>();
  const pollerOf = (watch: Watch): SchedulePoller => {
    const poller = pollers.get(watchKeyOf(watch)) ?? new SchedulePoller(server.repository(watch), mesh);
    pollers.set(watchKeyOf(watch), poller);
    return poller;
  };
  return {
    /** The watcher reports what is wrong with the forge, and gives up a repository that it cannot poll. */
    async poll(): Promise<void> {
      for (const { watch, isOurs } of service.view().watches())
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
