/** What happens to an open task if one of its comments is deleted or edited. `replies/deletion.ts` has the rule. */

import { isMeshPullComment } from '../../../../forge/text/replies.ts';
import { storedReasons } from '../../../../protocol/task-end.ts';
import { commentKey } from '../../../../protocol/values/attempt/notes.ts';
import { wallMs } from '../../../../protocol/values/ids.ts';
import { parsePullKey } from '../../../../protocol/values/task-key.ts';
import { deletedDigest } from '../../../conversation/deleted.ts';
import type { ReceivedComment } from '../../../replies/deletion.ts';
import { decideDeletion, toDeletionNote } from '../../../replies/deletion.ts';
import type { FollowUpTask } from '../../tracked-pull.ts';
import type { PlanInput } from '../input.ts';
import { hasEditedRequest, hasReceived } from '../posts.ts';
import type { PullAction } from '../steps.ts';
import { unlessPerformed } from '../steps.ts';

export function planWithdrawal(input: PlanInput): PullAction | null {
  const task = input.tasks.find(({ hasEnded }) => !hasEnded);
  if (task === undefined) return null;
  const { key, createdAt = wallMs(0), outlivesItsComments = false } = task;
  const notes = (task.notes ?? []).map(({ id, text }) => ({
    id: commentKey(id),
    text,
    isDeleted: !hasPost(input, id),
  }));
  // A review bot may delete its review in order to post a new one.
  const received = task.isFromBot ? [] : listRequests(input, task);
  // A person who retries a task whose request is gone wants it to go on.
  const requests = task.requests?.every(({ digest }) => digest === deletedDigest) ? [] : received;
  const decision = decideDeletion({ requests, notes, goesOn: outlivesItsComments || hasNewRequest(input, task) });
  // A new follow-up gets the remaining requests, so that no agent reads the deleted one.
  const restarts = isFresh(task) && !outlivesItsComments && requests.some(({ isDeleted }) => isDeleted);
  if (decision === 'end' || restarts)
    return { type: 'withdraw', id: 'withdraw', key, reason: storedReasons.withdrawal };
  const tells = decision.map((comment) => {
    const note = toDeletionNote(comment, input.pull.number, createdAt);
    return unlessPerformed(input, { type: 'tell', id: `tell ${createdAt} ${note.key}`, key, note });
  });
  return tells.find((action) => action !== null) ?? planRestart(input, task);
}

/** Whether a follow-up has no work that a cancellation would lose. */
const isFresh = ({ key, startedAt, hasEarlierWork }: FollowUpTask): boolean =>
  parsePullKey(key) !== null && startedAt === undefined && !hasEarlierWork;

/** A new follow-up gets the edited text. Once there is work to lose, the agent finishes, and the next one gets the text. */
const planRestart = (input: PlanInput, task: FollowUpTask): PullAction | null =>
  isFresh(task) && hasEditedRequest(task, input)
    ? { type: 'withdraw', id: 'withdraw', key: task.key, reason: 'a request in it was edited' }
    : null;

const hasPost = ({ pull }: PlanInput, id: number): boolean => pull.posts.some((post) => post.id === id);

/** Lists the reviews, comments and threads that have started the follow-up. */
function listRequests(
  input: PlanInput,
  { key, requests = [], commentIds = [], threadIds = [] }: FollowUpTask,
): readonly ReceivedComment[] {
  const { event } = parsePullKey(key) ?? {};
  if (event?.kind !== 'review') return [];
  const receive = (id: string, isThere: boolean): ReceivedComment => ({
    id,
    text: requests.find((passage) => passage.id === id)?.text ?? '',
    isDeleted: !isThere,
  });
  const quotedIds = requests
    .filter(({ digest }) => digest !== deletedDigest)
    .flatMap(({ id }) => Number(/^request-(\d+)$/.exec(id)?.[1]) || []);
  const ids = [...new Set([...commentIds, ...quotedIds])];
  // The key names the newest request. If that was a line comment, its thread may have an earlier one.
  const newestId = Number(event.id);
  const threads = threadIds.map((id) => receive(`thread-${id}`, hasRequest(input, id, hasPost(input, newestId))));
  const isNewestCovered =
    ids.includes(newestId) || (!hasPost(input, newestId) && threads.some(({ isDeleted }) => isDeleted));
  return [
    ...ids.map((id) => receive(`request-${id}`, hasPost(input, id))),
    ...threads,
    ...(isNewestCovered ? [] : [receive(`line-${newestId}`, hasPost(input, newestId))]),
  ];
}

/**
 * Whether a user with write access has written in the thread. What a bot deletes there withdraws nothing. If the newest
 * request is gone, the comments that the mesh has answered before do not count.
 */
function hasRequest({ pull, writers }: PlanInput, thread: number, hasNewest: boolean): boolean {
  const comments = pull.comments.filter((comment) => comment.thread === thread);
  const start = hasNewest ? 0 : comments.findLastIndex(({ body }) => isMeshPullComment(body)) + 1;
  return comments.slice(start).some(({ by, body }) => writers.has(by) && !isMeshPullComment(body));
}

/** The comment that replaces a deleted one may not have become a note yet. */
const hasNewRequest = ({ pull, writers }: PlanInput, task: FollowUpTask): boolean =>
  pull.reviews.some(
    ({ id, by, at, isComment }) => isComment && writers.has(by) && at > (task.createdAt ?? 0) && !hasReceived(task, id),
  );
