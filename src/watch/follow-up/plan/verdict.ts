/** Keeps a pull request in line with the verdict of its head commit. A worker does the same when it pushes. */
import { hasSection, withSection } from '../../../forge/text/description.ts';
import type { TaskJson } from '../../../view/task-json.ts';
import { describeHead } from '../../report/head-text.ts';
import { type PlanInput, type PullAction, unlessPerformed } from './state.ts';

/** Returns the next correction of what a person's push, a crash or an older PC has left behind. */
export const planVerdict = (input: PlanInput): PullAction | null =>
  planHold(input) ?? planDescription(input) ?? planReady(input);

const hasRemovedTests = ({ result }: TaskJson) => result?.checks?.some((check) => check.result === 'removed');

/** Each commit is held once, so a person can overrule the mesh. */
function planHold(input: PlanInput): PullAction | null {
  const { pull, work, holds, trackedPull } = input;
  const { verdict, checkedBy } = work?.head ?? {};
  const removesTests = checkedBy && hasRemovedTests(checkedBy);
  if ((verdict !== 'failed' && !removesTests) || holds.commits.includes(pull.head)) return null;
  // A first commit that fails opens as a draft. If it is none, a person has ended the draft.
  const mayDraft = trackedPull.task !== null && checkedBy?.id !== trackedPull.task;
  if (!pull.isAutoMergeEnabled && (pull.isDraft || !mayDraft)) return null;
  const reason = verdict === 'failed' ? 'its checks fail.' : 'it removes or skips tests.';
  return unlessPerformed(input, {
    type: 'hold',
    id: `hold ${pull.head}`,
    hold: { commit: pull.head, reason, mayDraft },
  });
}

function planDescription(input: PlanInput): PullAction | null {
  const { pull, work, trackedPull } = input;
  // The head may be the commit that is being published, whose verdict the mesh does not have yet.
  if (trackedPull.task === null || !work?.head || work.current.state === 'publishing') return null;
  const section = { commit: pull.head, verdict: work.head.verdict, text: describeHead(work.head) };
  // What an older PC wrote about the first commit is true, and has the logs.
  const isTrue = work.head.checkedBy?.id === trackedPull.task && !hasSection(pull.body);
  if (isTrue || withSection(pull.body, section) === pull.body) return null;
  return unlessPerformed(input, { type: 'describe', id: `describe ${pull.head} ${section.verdict}`, section });
}

function planReady(input: PlanInput): PullAction | null {
  const { pull, holds } = input;
  if (!pull.isDraft || holds.draftedAt === undefined || input.work?.head?.verdict !== 'passed' || isHeld(input))
    return null;
  return unlessPerformed(input, { type: 'ready', id: `ready ${pull.head} ${holds.draftedAt}` });
}

/**
 * Whether the mesh must not bring the pull request nearer to its merge. An open follow-up may push a bad commit at any
 * time. After a bad commit, only a head that the mesh has seen pass will do.
 */
export function isHeld({ pull, tasks, work, holds }: PlanInput): boolean {
  if (tasks.some(({ hasEnded }) => !hasEnded) || holds.commits.includes(pull.head)) return true;
  // Auto-merge that is back on needs its updates of the branch, which the mesh does not check.
  if (pull.isAutoMergeEnabled) return work?.head?.verdict === 'failed';
  const isBad = (step: TaskJson) => step.result?.verified === false || hasRemovedTests(step);
  const hadBadCommit = holds.commits.length > 0 || work?.steps.some(isBad);
  return hadBadCommit === true && work?.head?.verdict !== 'passed';
}
