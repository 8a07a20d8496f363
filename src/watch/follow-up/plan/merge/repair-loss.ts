/** An approval covers the mesh's repairs only while they keep the approved change, and what they merge from the base branch. */

import type { Repair, RepairEffect } from '../../../../forge/pulls/pull-commits.ts';
import { DecidingEvents } from '../../../../protocol/deciding-events.ts';
import type { CommitId } from '../../../../protocol/values/ids.ts';
import { parsePullKey } from '../../../../protocol/values/task-key.ts';
import type { EndOfApproval } from '../../../../view/merge-reason.ts';
import type { TaskJson } from '../../../../view/task-json.ts';
import { hadNoAgent, isRepair } from '../../../../view/work.ts';
import type { Rule } from '../../facts/fact.ts';
import { facts } from '../../facts/table.ts';
import type { PlanInput } from '../input.ts';
import { listHeads } from './heads.ts';

/** Null if the change is kept. `unknown` means that a later poll must ask again. */
export type RepairLoss = EndOfApproval | 'unknown' | null;

/** Oldest first. A conflict that the peer resolves by itself keeps the lines of both sides. */
export const listAgentRepairs = ({ work }: PlanInput): readonly TaskJson[] =>
  work?.steps.filter((step) => isRepair(step) && !hadNoAgent(step)) ?? [];

/** `repairs` lead from the head back to the `approved` commit. */
export function* findLossSince(input: PlanInput, approved: CommitId, repairs: readonly TaskJson[]): Rule<RepairLoss> {
  if (repairs.length === 0) return null;
  if (input.trackedPull.task !== null)
    return yield* findLossOnOwnPull(
      input,
      listAgentRepairs(input).filter((step) => repairs.includes(step)),
    );
  const commits = [approved, ...repairs.flatMap(({ result }) => result?.commit ?? [])];
  const kind = repairs.some(({ key }) => parsePullKey(key)?.event.kind === 'conflict') ? 'conflict' : 'checks';
  return toLoss(input, yield* facts.repairEffect(commits, kind), repairs[0]);
}

/** `steps` are oldest first. */
export function* findLossOnOwnPull(input: PlanInput, steps: readonly TaskJson[]): Rule<RepairLoss> {
  let previous: Repair | undefined;
  for (const step of steps) {
    const pushed = yield* findPushedRepair(input, step);
    if (pushed === null) continue;
    // The second try to fix a check may take back the first one, which nobody has approved.
    const repair: Repair =
      pushed.kind === 'checks' && previous?.kind === 'checks' && previous.to === pushed.from
        ? { ...pushed, from: previous.from }
        : pushed;
    const loss = toLoss(input, yield* facts.ownRepairEffect(repair), step);
    if (loss !== null) return loss;
    previous = repair;
  }
  return null;
}

/** Returns null if the task has pushed nothing. */
export function* findPushedRepair(input: PlanInput, { key, result, history }: TaskJson): Rule<Repair | null> {
  const { kind, id } = parsePullKey(key)?.event ?? {};
  if (kind !== 'conflict' && kind !== 'checks') return null;
  // A task that fails or is stopped after its push has no result.
  if (result === null && !history.some(({ event }) => event === DecidingEvents.publishing)) return null;
  const start = id as CommitId;
  const heads = (yield* listHeads(input)).map(({ commit }) => commit);
  const to = result?.commit ?? heads.find((_, index) => heads[index - 1] === start) ?? start;
  // If a person has pushed while the task waited, the repair builds on their commit.
  return to === start ? null : { kind, from: heads[heads.indexOf(to) - 1] ?? start, to };
}

function toLoss({ pull }: PlanInput, effect: RepairEffect | 'retry', step: TaskJson | undefined): RepairLoss {
  if (effect === 'kept') return null;
  if (effect === 'retry') return 'unknown';
  if (effect === 'not-comparable') return { type: 'newer-commit', commit: pull.head };
  return { type: 'change-undone', path: effect.undonePath, isOfBase: effect.isOfBase, agentMessage: step?.summary };
}
