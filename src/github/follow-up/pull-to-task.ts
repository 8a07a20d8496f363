import type { Source } from '../../protocol/record.ts';
import type { TaskKey, WallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { type PullEvent, pullKey } from '../../protocol/values/task-key.ts';
import { isOwnComment } from '../text/replies.ts';
import type { LineComment, OpenPull, PullCheck, PullReview } from './open-pull.ts';

type PullSource = Extract<Source, { type: 'pull' }>;

const keyOf = ({ repository, number }: OpenPull, need: PullEvent['need'], id: string): TaskKey =>
  pullKey(repository, number, { need, id });

/** Something that an open pull request needs. The key says what it answers, so noticing it twice does no harm. */
export type Need =
  | {
      readonly why: 'reviews';
      readonly key: TaskKey;
      readonly threads: readonly Thread[];
      readonly reviews: readonly PullReview[];
    }
  | ChecksNeed
  | { readonly why: 'conflict'; readonly key: TaskKey };

export interface ChecksNeed {
  readonly why: 'checks';
  readonly key: TaskKey;
  readonly failed: readonly PullCheck[];
  /** The names of checks that also fail on the base, so that this pull request cannot fix them. */
  readonly alsoOnBase: readonly string[];
  /** Whether they have failed only in the merge queue, together with the newest base. */
  readonly isFromQueue?: true;
}

/** A conversation about some lines, oldest comment first. */
export interface Thread {
  readonly id: number;
  readonly comments: readonly LineComment[];
}

/** What the mesh already knows about a pull request. */
export interface Known {
  readonly now: WallMs;
  /**
   * The key to use for a need. It is a new one if a person stopped the task with this key and later continued the work.
   */
  renewed(key: TaskKey): TaskKey;
  /** Whether there is, or was, a task with this key. */
  isAnswered(key: TaskKey): boolean;
  /** Whether a task has answered this review's own text. */
  hasReply(review: number): boolean;
  /** Whether this person may start work: see the triggers of issues. */
  mayAsk(login: string): boolean;
  /** How many failed commits in a row the mesh has already answered. */
  readonly redCommits: number;
}

/** Wait until reviewers have written nothing for this long, because people often write several comments in a row. */
const quietMs = 2 * 60_000;
/** After this many replies in one thread, a person must decide. */
const maxReplies = 5;
/** After this many failed commits in a row, a person must look. */
export const maxRedCommits = 3;

/** The most urgent thing that the pull request needs now. Null if it needs nothing. */
export function needOf(pull: OpenPull, known: Known): Need | null {
  const found = [reviewsOf(pull, known), conflictOf(pull), checksOf(pull, known)].filter((need) => need !== null);
  const needs = found.map((need): Need => ({ ...need, key: known.renewed(need.key) }));
  // Skip what a task has already answered, even if it did not help: another need may still be open.
  return needs.find(({ key }) => !known.isAnswered(key)) ?? null;
}

function reviewsOf(pull: OpenPull, known: Known): Need | null {
  const isForBot = callsOneOf(otherBotsOn(pull));
  const isHeard = (one: Said): boolean => !isForBot(one) && isHeardFrom(one, known);
  const asked = threadsOf(pull.comments, isHeard)
    .flatMap((thread) => {
      const request = requestIn(thread, isHeard);
      return request === null ? [] : [{ thread, request }];
    })
    .slice(0, Limits.threads);
  const reviews = pull.reviews
    .filter((one) => !asksNothing(one.body) && !isOwnComment(one.body) && !isForBot(one))
    .filter(({ id, by }) => known.mayAsk(by) && !known.hasReply(id))
    .slice(0, Limits.threads);
  const newest = [...asked.map(({ request }) => request), ...reviews]
    .toSorted((a, b) => a.at - b.at || a.id - b.id)
    .at(-1);
  if (newest === undefined || known.now - newest.at < quietMs) return null;
  const threads = asked.map(({ thread }) => thread);
  return { why: 'reviews', key: keyOf(pull, 'review', `${newest.id}`), threads, reviews };
}

/** Words of thanks and praise, and the small words between them. */
const praise = /^(?:lgtm|thanks?|thx|good|great|nice|neat|cool|awesome|perfect|excellent|amazing|lovely|love)$/i;
const filler =
  /^(?:looks?|to|me|you|very|so|much|a|lot|this|that|is|it|work|job|one|all|well|done|really|and|for|the|by)$/i;
/** These only ask for something if they answer somebody. */
const consent = /^(?:ok|okay|fine|agreed|understood|got|makes|sense|sounds?)$/i;

/** A comment without words, or only with praise or consent. */
function asksNothing(body: string, isAnswer = false): boolean {
  if (/[?👎]/u.test(body)) return false;
  const words = body.match(/[\p{L}\p{N}]+/gu) ?? [];
  const isEmpty = (word: string): boolean => praise.test(word) || (!isAnswer && consent.test(word));
  return words.length === 0 || (words.some(isEmpty) && words.every((word) => isEmpty(word) || filler.test(word)));
}

type Said = Pick<LineComment, 'by' | 'body'>;

const bot = '[bot]';

/**
 * Ignores comments by strangers, even if they copy the marker of the mesh's own comments. With a GitHub App, the mesh's
 * own comments are written by a bot.
 */
const isHeardFrom = ({ by, body }: Said, { mayAsk }: Known): boolean =>
  mayAsk(by) || (by.endsWith(bot) && isOwnComment(body));

/** The names by which people call the bots that have reviewed the pull request: `coderabbitai` for `coderabbitai[bot]`. */
const otherBotsOn = ({ comments, reviews }: OpenPull): ReadonlySet<string> =>
  new Set(
    [...comments, ...reviews].flatMap(({ by, body }) =>
      by.endsWith(bot) && !isOwnComment(body) ? [by.slice(0, -bot.length).toLowerCase()] : [],
    ),
  );

/** Whether a comment speaks to one of these bots, and so not to the mesh: `@coderabbitai ignore`. */
const callsOneOf =
  (bots: ReadonlySet<string>) =>
  ({ body }: Said): boolean =>
    bots.has(/^\s*@([\w-]+)/.exec(body)?.[1]?.toLowerCase() ?? '');

/**
 * The last comment that asks for something since the mesh has replied, unless it has replied too often. Only its own
 * author may have said more since, such as thanks: a word of somebody else has answered it.
 */
function requestIn({ comments }: Thread, isHeard: (one: Said) => boolean): LineComment | null {
  const since = comments.findLastIndex(isOwn) + 1;
  const last = comments.findLastIndex((one, index) => {
    const before = comments[index - 1];
    const isAnswer = before !== undefined && (!isOwn(before) || /\?\s*$/m.test(before.body));
    return index >= since && isHeard(one) && !asksNothing(one.body, isAnswer);
  });
  const request = comments[last];
  const isSettled = comments.slice(last + 1).some(({ by }) => by !== request?.by);
  return request === undefined || isSettled || comments.filter(isOwn).length >= maxReplies ? null : request;
}

const isOwn = ({ body }: Pick<LineComment, 'body'>): boolean => isOwnComment(body);

/**
 * Up to the last comment by somebody who is heard. What strangers and bots wrote before belongs to what this person
 * answers. What they write or edit later has not been read by anybody.
 */
function threadsOf(comments: readonly LineComment[], isHeard: (one: Said) => boolean): readonly Thread[] {
  const threads = Map.groupBy(comments, ({ thread }) => thread);
  return [...threads].flatMap(([id, ofThread]) => {
    const all = ofThread.toSorted((a, b) => a.id - b.id);
    const last = all.findLast(isHeard);
    if (last === undefined) return [];
    const isRead = (one: LineComment): boolean => isHeard(one) || (one.id < last.id && one.editedAt <= last.at);
    return [{ id, comments: all.filter(isRead) }];
  });
}

/** Acts once for each head commit: the base may move many times a day while the conflict stays the same. */
const conflictOf = (pull: OpenPull): Need | null =>
  pull.isMergeable === false ? { why: 'conflict', key: keyOf(pull, 'conflict', pull.head) } : null;

/** Whether the mesh has tried to fix the checks often enough. */
export const hasGivenUp = ({ checks }: OpenPull, { redCommits }: Pick<Known, 'redCommits'>): boolean =>
  redCommits >= maxRedCommits && isRed(checks);

const isRed = (checks: readonly PullCheck[]): boolean =>
  checks.every(({ state }) => state !== 'running') && checks.some(({ state }) => state === 'failed');

/** Acts once for each head commit, after all checks have ended. */
function checksOf(pull: OpenPull, { redCommits }: Known): ChecksNeed | null {
  if (!isRed(pull.checks) || redCommits >= maxRedCommits) return null;
  const failed = pull.checks.filter(({ state }) => state === 'failed');
  return { why: 'checks', key: keyOf(pull, 'checks', pull.head), failed, alsoOnBase: [] };
}

/** The same for checks of the merge queue. Null if the mesh has tried to fix this commit, or too many before it. */
export function checksNeedOf(pull: OpenPull, failed: readonly PullCheck[], known: Known): ChecksNeed | null {
  const key = known.renewed(keyOf(pull, 'checks', pull.head));
  return known.isAnswered(key) || known.redCommits >= maxRedCommits
    ? null
    : { why: 'checks', key, failed, alsoOnBase: [] };
}

export const sourceOf = ({ number, url, branch, fork }: OpenPull, need: Need): PullSource => ({
  type: 'pull',
  number,
  url,
  branch,
  why: need.why,
  threads: need.why === 'reviews' ? need.threads.map(({ id }) => id) : [],
  ...(need.why === 'reviews' && answeredIn(need.reviews)),
  ...(fork !== null && { fork: { owner: fork.owner, name: fork.name, branch: fork.branch } }),
});

function answeredIn(asked: readonly PullReview[]): Pick<PullSource, 'reviews' | 'comments' | 'onIssue'> {
  const [reviews, comments] = [false, true].map((isComment) =>
    asked.filter((one) => (one.isComment === true) === isComment).map(({ id }) => id),
  );
  const earlier = asked.filter(({ issue }) => issue !== undefined);
  const number = earlier[0]?.issue;
  return {
    ...(reviews?.length && { reviews }),
    ...(comments?.length && { comments }),
    ...(number !== undefined && { onIssue: { number, comments: earlier.map(({ id }) => id) } }),
  };
}
