/** Brings the conversation of a piece of work up to date for its next task. */
import { nullIfNotFound } from '../../../forge/errors.ts';
import { isSameRepository } from '../../../forge/names.ts';
import type { Pull } from '../../../forge/reviews.ts';
import type { ForgeRepository } from '../../../forge/server.ts';
import { visibleTitle } from '../../../forge/text/issue-text.ts';
import type { Issue } from '../../../forge/tracker.ts';
import { isPost, type Passage, PassageIds, toPassage } from '../../../protocol/conversation/passages.ts';
import { conversationOf, withConversation } from '../../../protocol/stored/requires.ts';
import type { Draft } from '../../../protocol/task/draft.ts';
import { existingBranchOf } from '../../../protocol/task/source.ts';
import { digestOf } from '../../../protocol/values/attempt/passage-version.ts';
import { type TaskId, wallMs } from '../../../protocol/values/ids.ts';
import type { Writers } from '../../commands/access/writers.ts';
import { isQuoting } from '../../commands/syntax/quotes.ts';
import { withFittedPassages } from '../fit.ts';
import { formatDescription, passagesOfIssue } from '../posts.ts';
import { findTrustedEditor } from './approval.ts';
import { type EditedPlan, readEditedPlan } from './edited-plan.ts';
import { type ReadRequest, readConversation } from './read.ts';

export const maxClosedPulls = 3;

export interface RereadRequest
  extends Pick<ReadRequest, 'known' | 'trigger' | 'admits' | 'restriction' | 'askingTasks'> {
  /** The pull requests of earlier rounds, oldest first. The agent reads why they were closed. */
  readonly earlierPulls?: readonly number[];
  /** Set for a request on a pull request that the follower has not read: when it was made. */
  readonly requestedAt?: number;
  /** Whether a person has added words. They make a request of a repair. */
  readonly hasWords?: boolean;
  /** The plan to which the request replies. */
  readonly plan?: { readonly task: TaskId; readonly text: string };
}

export interface Rereading {
  readonly draft: Draft;
  readonly issue: Issue | null;
  /** Whether the title or the description has changed. */
  readonly isRewritten: boolean;
  readonly editedPlan?: EditedPlan | null | undefined;
}

const unreadEditRemark =
  'The issue was edited after the work was requested, possibly by somebody without write access. You have the earlier text.';

export const issueNumberOf = (draft: Draft): number | undefined =>
  draft.source.type === 'issue' ? draft.source.number : conversationOf(draft).issue;

/** @throws ForgeError */
export async function rereadConversation(
  forge: ForgeRepository,
  writers: Writers,
  draft: Draft,
  request: RereadRequest,
): Promise<Rereading> {
  const number = issueNumberOf(draft);
  const found = number === undefined ? null : await nullIfNotFound(forge.tracker.fetchIssue(number));
  // A forge also answers 404 if this PC's token cannot see the repository. This request then throws.
  if (found === null) await forge.host.fetchInfo();
  // The repository to which an issue was transferred has other writers.
  const isHere =
    found !== null &&
    found.number === number &&
    (isSameRepository(found.repository, forge.name) ||
      isSameRepository(found.repository, await forge.host.fetchInfo()));
  const issue = isHere ? found : null;
  const isEdited = issue !== null && hasOtherDescription(draft, request.known, issue);
  const { admittedAt = wallMs(0), pulls: knownPulls = [], outline } = conversationOf(draft);
  const hasUnreadEdit = isEdited && (await findTrustedEditor(forge, issue, admittedAt, writers)) === null;
  const isDescribed = request.known.some(({ id }) => id === PassageIds.description);
  const isCurrent = issue !== null && !hasUnreadEdit && (isEdited || isDescribed);

  const ownPull = existingBranchOf(draft)?.pull?.number;
  const closed = await listClosedPulls(forge, request.earlierPulls?.filter((pull) => pull !== ownPull) ?? []);
  const pulls = [...new Set([...knownPulls, ...closed.map((pull) => pull.number), ownPull ?? []].flat())].slice(
    -maxClosedPulls - 1,
  );
  const updates = [...(isCurrent ? passagesOfIssue(issue) : []), ...closed.map(passageOfClosing)];
  const known = [...new Map([...request.known, ...updates].map((passage) => [passage.id, passage])).values()];
  const remarks = hasUnreadEdit ? [unreadEditRemark] : [];
  const isIssueGone = number !== undefined && issue === null;
  const reading = await readConversation(forge, writers, { ...request, issue, isIssueGone, pulls, known, remarks });
  const admittedText = request.known.find(({ id }) => id === PassageIds.description)?.text ?? '';
  const isPassedOn = (text: string): boolean =>
    reading.passages.some((one) => one.access === 'write' && isQuoting(one.text, text, admittedText));
  const unreadReply = reading.strangers.findLast(
    ({ by, at, body }) => by === issue?.author && at >= admittedAt && !isPassedOn(body),
  );
  const unreadEdit = issue !== null && hasUnreadEdit && !isPassedOn(issue.body) ? formatDescription(issue) : undefined;
  const unread = {
    hasUnreadEdit: unreadEdit !== undefined,
    hasUnreadReply: unreadReply !== undefined,
    unreadDigest: (unreadEdit ?? unreadReply) && digestOf(`${unreadReply?.id} ${unreadEdit}`),
  };
  const { plan } = request;

  const passages = reading.passages.map((passage) => ({
    ...passage,
    isHistory: isHistory(passage, request.known, outline !== undefined),
  }));
  const fitted = withFittedPassages(draft, passages, reading.unreadCount);
  return {
    draft: withConversation(fitted, { issue: number, pulls, ...unread }),
    issue,
    isRewritten: isEdited,
    editedPlan: issue && plan && (await readEditedPlan(forge, issue.number, plan.task, plan.text)),
  };
}

/** The agent of a part keeps the words that a person has approved. */
export function hasOtherDescription({ part, afterParts }: Draft, known: readonly Passage[], issue: Issue): boolean {
  if (part !== undefined || afterParts) return false;
  const [, current] = passagesOfIssue(issue);
  const earlier = known.find(({ id }) => id === PassageIds.description);
  return earlier === undefined
    ? !known.some(({ text }) => text.includes(current.text))
    : earlier.digest !== current.digest;
}

/** A follow-up's prompt has more room than its history, so it gets what is new or changed. */
function isHistory(passage: Passage, known: readonly Passage[], isRetry: boolean): boolean {
  const earlier = known.find(({ id }) => id === passage.id);
  if (earlier !== undefined && !earlier.isHistory) return false;
  // For a new follow-up, the follower has chosen the comments.
  return (isPost(passage) && !isRetry) || earlier?.digest === passage.digest;
}

async function listClosedPulls({ reviews }: ForgeRepository, numbers: readonly number[]): Promise<readonly Pull[]> {
  const pulls = await Promise.all(
    numbers.slice(-maxClosedPulls).map((pull) => nullIfNotFound(reviews.fetchPull(pull))),
  );
  return pulls.flatMap((pull) => (pull?.state === 'closed' ? pull : []));
}

export const passageOfClosing = ({ number, title }: Pull): Passage =>
  toPassage(
    `closed-${number}`,
    `--- An earlier try, pull request #${number} (${visibleTitle(title, 200)}), was closed without a merge. Any comments on it may say why ---`,
    'kept',
  );
