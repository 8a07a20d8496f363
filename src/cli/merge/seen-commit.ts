/** Finds the commit that the person has last judged, so that `peer merge` can begin with what has changed since. */
import type { Push } from '../../forge/reviews.ts';
import { type CommitId, wallMs } from '../../protocol/values/ids.ts';
import { parsePullKey } from '../../protocol/values/task-key.ts';
import { hasPeerCommand, isMergeCommand, isOnlyCommand } from '../../watch/commands/syntax/grammar.ts';
import { isBefore, toHeads } from '../../watch/follow-up/plan/merge/heads.ts';
import type { ReviewState } from './findings.ts';

type SeenInput = Pick<ReviewState, 'work' | 'pull' | 'posts' | 'login' | 'nowMs'>;

/** A stop or a bare retry says nothing about the change. */
const isJudgement = (comment: string): boolean =>
  isMergeCommand(comment) || (hasPeerCommand(comment) && !isOnlyCommand(comment));

/** Lists the person's reviews, approvals and requests on the pull request, and the requests from a terminal or the web page. */
function listJudgements({ work, pull, posts, login }: SeenInput) {
  const onForge = posts
    .filter(({ by, place, body }) => by === login && (place === 'review' || (place !== 'issue' && isJudgement(body))))
    .map(({ id, at, place }) => ({
      at,
      commit: place === 'review' ? pull.decisions.find((review) => review.id === id)?.commit : undefined,
      ...(place === 'conversation' && { sequence: id }),
    }));
  const elsewhere = work.steps
    .filter(({ key, continues }) => continues !== undefined && parsePullKey(key) === null)
    // A request from a terminal has no trigger of its own.
    .filter(({ trigger, isRetest }) => !isRetest && (trigger === null || trigger.at === work.origin.trigger?.at))
    .map(({ createdAt }) => ({ at: wallMs(Date.parse(createdAt)), commit: undefined }));
  return [...onForge, ...elsewhere].sort((a, b) => a.at - b.at);
}

/** Returns null if the person has judged no commit, or has judged the head. */
export function findSeenCommit(input: SeenInput, pushes: readonly Push[] | null): CommitId | null {
  const { work, pull, nowMs } = input;
  const last = listJudgements(input).at(-1);
  if (last === undefined) return null;
  const heads = toHeads({ work, pull, headSeenAt: wallMs(nowMs) }, pushes);
  const seen = heads.findLast((head) => (last.commit ? head.commit === last.commit : isBefore(head, last)));
  return seen === undefined || seen.commit === pull.head ? null : seen.commit;
}
