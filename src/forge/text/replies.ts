import { limitList } from '../../base/console-text.ts';
import { clip, inlineCode } from '../../base/lines.ts';
import { excerptOf } from '../../protocol/conversation/excerpt.ts';
import { repliesOf } from '../../protocol/conversation/replies.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import type { TaskSource } from '../../protocol/task/source.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { findLinks } from './markdown/rewrite.ts';
import { eventMarkerPrefix } from './marker.ts';
import { sanitizeSummary } from './summary.ts';

type PullSource = Extract<TaskSource, { type: 'pull' }>;

const maxReplyLength = Limits.plan;

export interface ReviewReply {
  /** Id of the first comment of the review thread to reply to. Null to reply in the pull request's conversation. */
  readonly threadId: number | null;
  readonly body: string;
  /** Hidden marker in `body`, used to detect that this reply has already been posted. */
  readonly marker: string;
}

/** Prompt text that tells an agent how to answer review comments in its final message. */
export const replyFormatPrompt = [
  'Answer every comment: say what you changed, or why you did not. Unless you stop with a question, end your last message',
  'with one block for each comment, a line `REPLY <number of the comment>` and your answer below it.',
].join(' ');

/** Like `replyFormatPrompt`, for a comment that arrived while the agent was working. */
export const replyInstructionFor = (commentId: number): string =>
  `unless you stop with a question, end your last message with a line \`REPLY ${commentId}\` and your answer below it.`;

/** What an agent has written for people: its replies by comment id, and the text before them. */
export interface AgentText {
  readonly summary: string | null;
  readonly replies: ReadonlyMap<number, string>;
}

/** Moves each reply that answers none of these comments into the summary, so that a wrong number does not hide it. */
export function matchReplies({ summary, replies }: AgentText, commentIds: readonly number[]): AgentText {
  const unmatched = [...replies].flatMap(([id, text]) => (commentIds.includes(id) ? [] : text));
  return {
    summary: [summary, ...unmatched].filter(Boolean).join('\n\n') || null,
    replies: new Map([...replies].filter(([id]) => commentIds.includes(id))),
  };
}

/** Whether `buildReplies` leaves the summary out, because each of these comments has a reply of its own. */
export const isSummaryUnused = ({ summary, replies }: AgentText, commentIds: readonly number[]): boolean =>
  summary !== null && commentIds.every((id) => replies.get(id));

/** What the agent actually changed, regardless of what it claims. `files` is null if unknown. */
export interface ChangeSummary {
  readonly commit: CommitId;
  readonly files: readonly string[] | null;
  /** Set if the agent has added no commit. `commit` is then the one that it started from. */
  readonly isUnchanged?: boolean;
  /** Set if the task has only run the checks, without an agent. */
  readonly isRetest?: boolean | undefined;
  readonly failsChecks?: boolean;
  readonly pictures?: ReplyPictures;
}

export interface ReplyPictures {
  /** The addresses of the uploaded pictures, by the target of their link. */
  readonly addresses: ReadonlyMap<string, string>;
  /** One sentence for each file that is left out. */
  readonly notices: readonly string[];
}

/** Only a text that links to a picture says which ones are left out. */
function formatAgentText(text: string | null, changes: ChangeSummary): string {
  const { addresses = new Map(), notices = [] } = changes.pictures ?? {};
  const reply = clip(text || formatFallbackReply(changes), maxReplyLength);
  const lacksPicture = findLinks(reply).some(({ target }) => !addresses.has(target));
  return sanitizeSummary([reply, ...(lacksPicture ? notices : [])].join('\n\n'), { pictures: addresses });
}

const noCommitNotice = '**The agent pushed no commit with this reply.** The code is unchanged.';

const maxListedFiles = 5;

/** Formats the reply for an agent that left no message. States only verified facts. */
function formatFallbackReply({ commit, files }: ChangeSummary): string {
  const shortCommit = commit.slice(0, 7);
  if (files === null) return `An agent worked on this in commit ${shortCommit}. The agent gave no explanation.`;
  if (files.length === 0) return 'An agent worked on this and made no changes. The agent gave no explanation.';
  const names = files.map((path) => inlineCode(path));
  const list = limitList(names, maxListedFiles)
    .join(', ')
    .replace(/, ([^,]*)$/, ' and $1');
  return `An agent worked on this and changed ${list} in commit ${shortCommit}. The agent gave no explanation.`;
}

/**
 * Builds the replies of a follow-up. Each review thread gets a reply. Each top-level comment or review body that
 * requested work gets a reply in the pull request's conversation.
 *
 * `eventId` identifies what triggered the follow-up. The id goes into each reply's hidden marker, so that two tasks for
 * the same event reply only once.
 */
export function buildReplies(
  source: Pick<PullSource, 'threads' | 'reviews' | 'comments' | 'onIssue' | 'url'>,
  { summary, replies }: AgentText,
  eventId: string,
  changes: ChangeSummary,
): readonly ReviewReply[] {
  // The agent may say that all is done.
  const warning = changes.failsChecks ? `\n\n**The checks fail on commit ${changes.commit.slice(0, 7)}.**` : '';
  const replyTextFor = (id: number): string => {
    const text = replies.get(id) || summary;
    return formatAgentText(text, changes) + (text && changes.isUnchanged ? `\n\n${noCommitNotice}` : warning);
  };
  const threadReplies = source.threads.map((threadId) => {
    const marker = eventMarker(eventId);
    return { threadId, marker, body: `${replyTextFor(threadId)}\n\n${marker}` };
  });
  const conversationReplies = linkRequests(source).map(({ id, what, link }) => {
    const marker = eventMarker(`${eventId} ${what} ${id}`);
    return { threadId: null, marker, body: `About ${link}:\n\n${replyTextFor(id)}\n\n${marker}` };
  });
  return [...threadReplies, ...conversationReplies];
}

/** Links to each review and top-level comment of a follow-up. */
export function linkRequests(source: Pick<PullSource, 'reviews' | 'comments' | 'onIssue' | 'url'>) {
  const { reviews = [], comments = [], onIssue, url } = source;
  const toRequest = (id: number, what: string, anchor: string) => {
    const page = onIssue?.comments.includes(id) ? url.replace(/pulls?\/\d+$/, `issues/${onIssue.number}`) : url;
    return { id, what, link: `[this ${what}](${page}#${anchor}-${id})` };
  };
  // Gitea's addresses have `/pulls/`, and its reviews are comments.
  const reviewAnchor = /\/pulls\/\d+$/.test(url) ? 'issuecomment' : 'pullrequestreview';
  return [
    ...reviews.map((id) => toRequest(id, 'review', reviewAnchor)),
    ...comments.map((id) => toRequest(id, 'comment', 'issuecomment')),
  ];
}

const purposes: Readonly<Record<string, string>> = {
  reviews: 'answers the review',
  checks: 'is meant to fix the failed checks',
  conflict: 'is meant to resolve the conflicts',
};

/** Explains a commit that no reviewer gets a reply for. A request from the page or a terminal is quoted. */
export function buildExplanation(
  draft: Draft,
  summary: string | null,
  eventId: string,
  changes: ChangeSummary,
  notices: readonly string[],
): ReviewReply {
  const marker = eventMarker(`${eventId} commit`);
  const { source, answers = [] } = draft;
  // A comment is on the forge already. A retry inherits the answer to a question, which is not its request.
  const typed = answers.length === 0 ? undefined : repliesOf(draft).findLast(({ by }) => by === undefined);
  const request = typed?.question === '' && typed.text ? excerptOf(typed.text) : undefined;
  const withoutRequest = changes.isRetest ? 'is unchanged.' : 'continues the work.';
  const forPerson = request === undefined ? withoutRequest : `answers this request:\n\n${toQuote(request)}`;
  // The peer may have made the merge without an agent, and a merge may have no file of its own.
  const isMerge = source.type === 'pull' && source.why === 'conflict' && !changes.isUnchanged;
  const [subject, verb] =
    changes.files?.length === 0 && !isMerge
      ? ['Without changing any files, the agent', 'has answered']
      : [`Commit ${changes.commit.slice(0, 7)}`, source.type === 'pull' && purposes[source.why]];
  const purpose = source.type === 'pull' ? `${verb}.` : forPerson;
  const texts = isMerge && !summary ? [] : [formatAgentText(summary, changes)];
  const paragraphs = [`${subject} ${purpose}`, ...texts, ...notices, marker];
  return { threadId: null, marker, body: paragraphs.join('\n\n') };
}

/** Says that finished work was not pushed, and how to get it. */
export function buildEndedPullNotice(eventId: string, fix: string): ReviewReply {
  const marker = eventMarker(`${eventId} ended`);
  const text = `This pull request was merged or closed before the agent had finished, so **its change was not pushed**. On a PC of the mesh, ${fix}.`;
  return { threadId: null, marker, body: `${text}\n\n${marker}` };
}

export const toQuote = (text: string): string => sanitizeSummary(text).replaceAll(/^/gm, '> ');

/** Returns a hidden HTML comment that identifies a comment as the mesh's own, regardless of which account posted it. */
const eventMarker = (eventId: string): string => `${eventMarkerPrefix}${eventId} -->`;
/** "Quote reply" copies a marker too. */
const withoutQuotes = (body: string): string => body.replaceAll(/^ {0,3}>.*/gm, '');

/** Whether the comment has the hidden marker that the mesh puts in its comments on pull requests. */
export const isMeshPullComment = (body: string): boolean => withoutQuotes(body).includes('<!-- issue-mesh: ');

/** Whether the mesh has written the comment, on an issue or a pull request. Its login may be a person's. */
export const isByMesh = (body: string): boolean => withoutQuotes(body).includes('<!-- issue-mesh:');

/**
 * Converts a thread reply into a conversation reply. This is the fallback if GitHub rejects the reply in its thread.
 */
export function toConversationReply({ threadId, marker, body }: ReviewReply): ReviewReply {
  const threadMarker = marker.replace(/ -->$/, ` thread ${threadId} -->`);
  const intro = `About [this comment](#discussion_r${threadId}):`;
  return { threadId: null, marker: threadMarker, body: `${intro}\n\n${body.replace(marker, threadMarker)}` };
}

/** Returns the thread id in a reply made by `toConversationReply`, or null for any other comment. */
export const parseAnsweredThread = (body: string): number | null =>
  Number(/<!-- issue-mesh: event \S+ thread (\d+) -->/.exec(withoutQuotes(body))?.[1]) || null;

/** Returns the id of the review or top-level comment that a reply of `buildReplies` answers, or null. */
export const parseAnsweredRequest = (body: string): number | null =>
  Number(/<!-- issue-mesh: event \S+ (?:review|comment) (\d+) -->/.exec(withoutQuotes(body))?.[1]) || null;
