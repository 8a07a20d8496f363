/** When a person has decided to merge without the answer of a PC (rule W7 in docs/internals/protocol.md). */

import { holdMarkerPrefix } from '../../../../../forge/text/marker.ts';
import { compareCounts, countsOfRows } from '../../../../../protocol/tally.ts';
import { parsePullKey } from '../../../../../protocol/values/task-key.ts';
import { hasRunChecks } from '../../../../../view/concerns/head.ts';
import { maxVainTries, type Objection, showsFix } from '../../../../../view/concerns/objections.ts';
import type { TaskJson } from '../../../../../view/task-json.ts';
import type { Work } from '../../../../../view/work.ts';
import type { Rule } from '../../../facts/fact.ts';
import type { PlanInput } from '../../input.ts';
import { endOf, hasOnlyTested } from '../../recheck.ts';
import { type ApprovalState, judgeMergeCommand } from '../approval.ts';
import { listHeads, traceRepairs } from '../heads.ts';
import { isAccepted, type KeyedWarning, withKey } from './acceptance.ts';

/** Each objection has a key of its own, so that accepting one does not accept a later one on the same head. */
export const toObjectionWarning = ({ type, step }: Objection, head: string, text = ''): KeyedWarning =>
  withKey({ type: 'open-objection', text }, head, type, step.id);

/** Call it only if no PC can be asked. */
export function* areObjectionsAccepted(input: PlanInput, state: ApprovalState): Rule<boolean> {
  if (state.type !== 'given') return false;
  for (const objection of input.work?.head?.objections ?? [])
    if (!(yield* isWarningAccepted(input, state, objection)) && !(yield* isOverruled(input, objection))) return false;
  return true;
}

/** Like the approval, the acceptance outlives the mesh's repairs and clean merges of the base branch. */
function* isWarningAccepted(input: PlanInput, state: ApprovalState, objection: Objection): Rule<boolean> {
  for (const { commit } of yield* listHeads(input))
    if (isAccepted(input, state, toObjectionWarning(objection, commit)))
      if (Array.isArray(yield* traceRepairs(input, commit))) return true;
  return false;
}

/** A `/peer merge` on a later commit needs no warning, if the person could know of the rejection. */
function* isOverruled(input: PlanInput, objection: Objection): Rule<boolean> {
  if (input.work === null || !mayOverrule(input.work, objection)) return false;
  const state = yield* judgeMergeCommand(input);
  if (state.type !== 'given') return false;
  const { commit, at } = state.approval;
  return commit !== objection.step.result?.commit && at > findReportTime(input, objection.step);
}

/** Whether the objection is the rejection of an earlier commit, and the head's result looks like its fix. */
export function mayOverrule({ head, steps }: Work, { type, step, vainTries }: Objection): boolean {
  const pass = head?.checkedBy;
  if (type !== 'rejection' || vainTries >= maxVainTries || !pass?.result) return false;
  if (pass.result.commit === step.result?.commit || !showsFix(pass, step, steps.filter(hasRunChecks))) return false;
  return compareCounts(countsOfRows(step.result?.checks), countsOfRows(pass.result.checks)).skipped !== 'more';
}

/**
 * An agent's task publishes its own result. That of a recheck waits for the poller, which never shows it if a push comes
 * first. The poller starts a repair only after it has shown the result.
 */
function findReportTime({ pull, holds, notices, tasks }: PlanInput, step: TaskJson): number {
  if (!hasOnlyTested(step)) return endOf(step);
  const commit = step.result?.commit ?? '';
  const comments = [
    ...pull.conversation.filter(
      ({ body }) => holds.commits.includes(commit) && body.startsWith(holdMarkerPrefix + commit),
    ),
    ...notices.filter(({ marker }) => marker.type === 'not-merged' && marker.reason === 'tests-failed'),
  ];
  const repairs = tasks.filter(({ key }) => {
    const event = parsePullKey(key)?.event;
    return event?.kind === 'checks' && event.id === commit;
  });
  const times = [...comments.map(({ at }) => at), ...repairs.flatMap(({ createdAt }) => createdAt ?? [])];
  // The forge's times have whole seconds.
  return Math.min(...times.filter((at) => at > endOf(step) - 1_000));
}
