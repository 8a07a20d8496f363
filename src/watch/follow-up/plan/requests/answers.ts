/** The next comment by the person whom an agent has asked is the answer, and needs no `/peer`. */

import { parsePullKey } from '../../../../protocol/values/task-key.ts';
import { hasPeerCommand, hasUnknownOption, isOnlyCommand } from '../../../commands/syntax/grammar.ts';
import { startsWithMention } from '../../../commands/syntax/mention.ts';
import type { Post } from '../../../conversation/posts.ts';
import { roleOf } from '../../../tasks/agent-task.ts';
import type { OpenPull } from '../../open-pull.ts';
import type { FollowUpTask, TrackedPull } from '../../tracked-pull.ts';

/** `since` is the `replyRulesSince` of this PC. */
export const listAnswers = (
  pull: OpenPull,
  tasks: readonly FollowUpTask[],
  issue: TrackedPull['issue'],
  since: number,
): readonly Post[] =>
  tasks.flatMap((task) => {
    const requestId = parsePullKey(task.key)?.event.id;
    const asked = task.askedLogin ?? pull.posts.find(({ id }) => `${id}` === requestId)?.by;
    const askedAt = task.hasAsked ? task.endedAt : null;
    if (asked === undefined || askedAt == null) return [];
    const others = [issue?.author ?? [], pull.posts.map(({ by }) => by)].flat().filter((login) => login !== asked);
    const isForOther = ({ at, body }: Post): boolean => at >= since && startsWithMention(body, others);
    const first = pull.posts.find(
      (post) =>
        post.by === asked &&
        post.at > askedAt &&
        post.body.trim() !== '' &&
        !isForOther(post) &&
        !hasUnknownOption(post.body),
    );
    if (first === undefined || hasPeerCommand(first.body) || isOnlyCommand(first.body)) return [];
    // The person may have answered in a terminal, or in a comment that is deleted by now.
    const isOver = tasks.some(
      (other) =>
        (other.createdAt ?? 0) > askedAt &&
        (other.key === task.key ? (other.createdAt ?? 0) < first.at : other.isAnswer) &&
        roleOf(other, first.id) !== 'request',
    );
    // `decideIssue` takes the comments on the issue that answer the issue's own task.
    const isFollowUp = requestId !== undefined;
    const isOnPull = first.place === 'conversation';
    const isElsewhere = isFollowUp ? first.place === 'issue' && first.issue === issue?.number : isOnPull;
    return !isOver && ((isFollowUp && isOnPull) || (isElsewhere && first.at >= since)) ? first : [];
  });
