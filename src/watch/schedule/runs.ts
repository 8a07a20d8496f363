import { requireAgreeingClocks } from '../../forge/clock.ts';
import type { ForgeServer } from '../../forge/server.ts';
import { isDuplicate, isTerminal, terminalPhaseOf } from '../../protocol/state.ts';
import { isResumable, questionOf } from '../../protocol/stored/ends.ts';
import { scheduledRunOf } from '../../protocol/task/source.ts';
import { writersOf } from '../commands/access/writers.ts';
import { contentFromPrompt } from '../conversation/content.ts';
import { listClosedRuns, withClosedRuns } from '../conversation/read/closed-runs.ts';
import type { Mesh } from '../mesh/mesh.ts';
import type { ScheduledRuns } from './schedule-poller.ts';

/** Finds and submits the tasks of schedules. */
export function connectRuns(mesh: Mesh, server: ForgeServer): ScheduledRuns {
  return {
    listRuns: (prefix) =>
      mesh
        .view()
        .tasks()
        .flatMap(({ task: { body }, state, resolution }) => {
          const run = body.key.startsWith(prefix) ? scheduledRunOf(body) : null;
          if (run === null || isDuplicate(terminalPhaseOf(state))) return [];
          const known = { slot: run.slot, createdAt: body.createdAt, isOpen: !isTerminal(state) };
          if (!isResumable(state) || resolution !== null) return known;
          return { ...known, problem: questionOf(state) === null ? 'failed' : 'asked' } as const;
        }),
    async submitRun(watch, key, schedule, prompt) {
      const { owner, name, base, budgetUsd } = watch;
      const flags = { priority: 'normal', ...(base && { base }), ...(budgetUsd !== null && { budgetUsd }) } as const;
      const content = contentFromPrompt({ prompt, repository: { type: 'github', owner, name } });
      const source = { type: 'prompt', schedule } as const;
      const draft = await mesh.buildDraft({ ...content, key, source }, flags);
      const forge = server.repository(watch);
      const closed = await listClosedRuns(forge, schedule);
      const informed = await withClosedRuns(
        forge,
        writersOf(forge, () => watch),
        draft,
        closed,
      );
      await requireAgreeingClocks(server);
      await mesh.send({ type: 'submit', draft: informed, again: false });
    },
  };
}
