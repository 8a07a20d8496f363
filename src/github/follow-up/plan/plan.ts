import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import type { FailedCheck, OpenPull } from '../open-pull.ts';
import { promptOf, titleOf } from '../prompt.ts';
import { topicOf } from '../pull-mesh.ts';
import { hasGivenUp, type Known, type Need, needOf, sourceOf } from '../pull-to-task.ts';
import { afterRemoval, triage } from './checks.ts';
import { knownOf, unsettled } from './known.ts';
import {
  once,
  type PlanInput,
  type PullAction,
  type PullCache,
  type PullSnapshot,
  type PullStep,
  say,
  wait,
} from './state.ts';
import { askForConversations, askForWaits, isHeadNew, missingIn, openConversations, waitsOf } from './waits.ts';

/** Without a limit, a service that reviews every new commit would cause costs for ever. */
const maxFollowUps = 20;

/** The next step for an open pull request. Pure. */
export function plan(snapshot: PullSnapshot, memory: PullCache, now: WallMs): PullStep {
  const view = { ...snapshot, memory, now };
  const known = knownOf(view);
  const step =
    askForWaits(view) ??
    (view.isStopped ? cancel(view) : (tellWaits(view) ?? merge(view, known) ?? followUp(view, known)));
  return step ?? (mayChangeUnseen(view) ? wait : { type: 'rest' });
}

function cancel(view: PlanInput): PullAction | null {
  const open = view.tasks.filter(({ hasEnded }) => !hasEnded);
  const reason = `the work on #${topicOf(view.own).number} was stopped on GitHub`;
  return open.length === 0 ? null : { type: 'cancel', id: 'cancel', reason };
}

const tellWaits = (view: PlanInput): PullAction | null =>
  waitsOf(view)
    .map(({ on, text }) => (text === null ? null : say(view, `waits for ${encodeURIComponent(on)}`, text)))
    .find((action) => action !== null) ?? null;

/** Whether GitHub merges it as soon as its checks and reviews allow. */
export const isNextToMerge = ({ isAutoMerging, isDraft, isBehind, checks }: OpenPull): boolean =>
  isAutoMerging && !isDraft && !isBehind && checks.every(({ state }) => state === 'passed' || state === 'running');

/** Some branches take only what was tested with their newest commit. GitHub waits until somebody merges that in. */
const needsUpdate = ({ mayMerge, pull: { isAutoMerging, isBehind, checks } }: PlanInput): boolean =>
  mayMerge && isAutoMerging && isBehind && checks.length > 0 && checks.every(({ state }) => state === 'passed');

function merge(view: PlanInput, { redCommits }: Known): PullAction | null {
  const { head, checks, isDraft, isEmpty, isAutoMerging } = view.pull;
  if (!view.mayMerge || isDraft || isEmpty) return null;
  if (isAutoMerging)
    return needsUpdate(view) && !view.isOtherNext ? once(view, { type: 'update-branch', id: `update ${head}` }) : null;
  // After a refusal, try again only once something has changed.
  const id = `auto-merge ${head} ${checks.map(({ name, job, state }) => `${name} ${job} ${state}`).join()}`;
  return once(view, { type: 'auto-merge', id, isRepaired: redCommits > 0 });
}

function followUp(view: PlanInput, known: Known): PullStep | null {
  const { pull, tasks } = view;
  if (view.isFull) return wait;
  if (!isRead(view)) {
    const text = 'There are new commits by somebody without write access. Read them, then comment `/peer` again.';
    return say(view, `unread ${pull.head}`, text);
  }
  // One at a time: the next one starts from its commit.
  if (tasks.some(({ hasEnded }) => !hasEnded)) return null;
  const givingUp = hasGivenUp(pull, known) ? giveUp(view, known) : null;
  if (givingUp !== null) return givingUp;
  const open = unsettled(view);
  const found = needOf(open, known) ?? afterRemoval(view, known);
  const step = found === null || 'type' in found ? found : answer(view, found);
  // A reviewer may still be writing.
  const coming = needOf(open, { ...known, now: wallMs(Number.MAX_SAFE_INTEGER) });
  return step ?? (coming?.why === 'reviews' && coming.key !== needOf(open, known)?.key ? wait : null);
}

/**
 * Whether a person with write access has asked for work on the newest commit. In a fork, strangers can push after that,
 * and an agent would run what nobody has read.
 */
const isRead = ({ pull: { fork, head, author }, own, tasks, writers }: PlanInput): boolean =>
  fork === null ||
  fork.pushedAt <= (own.askedAt ?? 0) ||
  tasks.some(({ commit }) => commit === head) ||
  writers.has(author);

function giveUp(view: PlanInput, { redCommits }: Known): PullAction | null {
  const { head } = view.pull;
  const what = `checks still fail after ${redCommits} attempts to fix them`;
  const text = `The ${what}, so this needs a person. Push a commit, and the mesh continues from there.`;
  return (
    say(view, `stopped at ${head}`, text) ?? once(view, { type: 'warn', id: `red ${head}`, problem: `its ${what}` })
  );
}

function answer(view: PlanInput, need: Need): PullStep | null {
  const { obstacle = null } = view.pull;
  if (obstacle !== null) return say(view, 'no access', `**issue-mesh** cannot continue here: ${obstacle}.`);
  // Nobody pays for a thread that was resolved a moment ago.
  if (need.why === 'reviews') return (need.threads.length > 0 && askForConversations(view, 0)) || submit(view, need);
  // A new commit takes it out of the queue. Only a person who asks for a change wants that.
  if (view.queue.type === 'queued') return null;
  if (need.why === 'conflict') return submit(view, need);
  const found = triage(view, need);
  return found?.type === 'fixable' ? submit(view, found.need, found.failures) : found;
}

function submit({ pull, own, tasks }: PlanInput, need: Need, failures: readonly FailedCheck[] = []): PullAction {
  const { key } = need;
  if (new Set(tasks.map((task) => task.key)).size >= maxFollowUps)
    return {
      type: 'warn',
      id: key,
      problem: `it has had ${maxFollowUps} follow-ups, the limit: a person must continue`,
    };
  const source = { ...sourceOf(pull, need), ...(own.task === null && { adopted: true as const }) };
  const draft = { key, title: titleOf(pull, need), prompt: promptOf(pull, need, failures), source, base: pull.base };
  return { type: 'submit', id: key, draft };
}

/** Whether the plan may become different although the overview stays the same. */
function mayChangeUnseen(view: PlanInput): boolean {
  const { checks, isMergeable } = view.pull;
  const isUntracked = !view.areChecksTracked && (isHeadNew(view) || checks.some(({ state }) => state !== 'passed'));
  return (
    isUntracked ||
    isMergeable === null ||
    checks.some(({ state }) => state === 'running') ||
    (isHeadNew(view) && missingIn(checks, view).length > 0) ||
    openConversations(view) > 0 ||
    view.queue.type === 'queued' ||
    needsUpdate(view)
  );
}
