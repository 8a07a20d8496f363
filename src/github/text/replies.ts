import { clip, oneLine } from '../../base/lines.ts';
import type { Source } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { summaryText } from './summary.ts';

type PullSource = Extract<Source, { type: 'pull' }>;

const maxReply = 10_000;
const head = /^REPLY[ \t]+#?(\d+):?[ \t]*/;

export interface ReviewReply {
  /** The first comment of the review thread that gets the reply. Null: the pull request's conversation. */
  readonly comment: number | null;
  readonly body: string;
  /** A hidden part of the body. It shows later that this reply was already written. */
  readonly marker: string;
}

/** How an agent answers review comments at the end of its work. */
export const replyFormat = [
  'Answer every comment: say what you changed, or why you did not. End your last message with one block for each comment,',
  'a line `REPLY <number of the comment>` and your answer below it.',
].join(' ');

/** The same for a comment that came while the agent worked. */
export const replyTo = (comment: number): string =>
  `end your last message with a line \`REPLY ${comment}\` and your answer below it.`;

/** Splits the agent's last message into its answers to comments and the rest. */
export function splitReplies(said: string | null): {
  readonly summary: string | null;
  readonly replies: ReadonlyMap<number, string>;
} {
  const replies = new Map<number, string>();
  const summary: string[] = [];
  let current: number | null = null;
  for (const line of (said ?? '').split('\n')) {
    const number = head.exec(line)?.[1];
    if (number !== undefined) current = Number(number);
    const text = number === undefined ? line : line.replace(head, '');
    if (current === null) summary.push(text);
    else replies.set(current, `${replies.get(current) ?? ''}${text}\n`);
  }
  return { summary: summary.join('\n').trim() || null, replies };
}

/** What is known about the work, whatever the agent says. `files` null: unknown. */
export interface ChangeSummary {
  readonly commit: CommitId;
  readonly files: readonly string[] | null;
}

const maxFiles = 5;

/** The reply for an agent that has said nothing. It promises no more than what is known. */
function changesText({ commit, files }: ChangeSummary): string {
  const at = commit.slice(0, 7);
  if (files === null) return `An agent worked on this in ${at}. It did not say more.`;
  if (files.length === 0) return 'An agent worked on this and changed nothing. It did not say more.';
  const names = files.slice(0, maxFiles).map((path) => `\`${oneLine(path, 200).replaceAll('`', "'")}\``);
  const more = files.length > maxFiles ? [`${files.length - maxFiles} more`] : [];
  const list = [...names, ...more].join(', ').replace(/, ([^,]*)$/, ' and $1');
  return `An agent worked on this and changed ${list} in ${at}. It did not say more.`;
}

/**
 * One reply for each thread, and one in the conversation for each request there and each review with a text of its own. Their markers name the
 * event, so two tasks that answer the same event reply only once.
 */
export function repliesTo(
  source: Pick<PullSource, 'threads' | 'reviews' | 'comments' | 'onIssue' | 'url'>,
  { summary, replies }: ReturnType<typeof splitReplies>,
  event: string,
  changes: ChangeSummary,
): readonly ReviewReply[] {
  const { threads, reviews = [], comments = [], onIssue, url } = source;
  const pageOf = (id: number): string =>
    onIssue?.comments.includes(id) ? url.replace(/pull\/\d+$/, `issues/${onIssue.number}`) : url;
  const textFor = (id: number): string =>
    summaryText(clip(replies.get(id)?.trim() || summary || changesText(changes), maxReply));
  const inThreads = threads.map((comment) => {
    const marker = markerOf(event);
    return { comment, marker, body: `${textFor(comment)}\n\n${marker}` };
  });
  const asked = [
    ...reviews.map((id) => ({ id, what: 'review', anchor: 'pullrequestreview' })),
    ...comments.map((id) => ({ id, what: 'comment', anchor: 'issuecomment' })),
  ];
  const inConversation = asked.map(({ id, what, anchor }) => {
    const marker = markerOf(`${event} ${what} ${id}`);
    const about = `About [this ${what}](${pageOf(id)}#${anchor}-${id}):`;
    return { comment: null, marker, body: `${about}\n\n${textFor(id)}\n\n${marker}` };
  });
  return [...inThreads, ...inConversation];
}

/** Hidden on GitHub. Comments with a marker are the mesh's own, whichever login wrote them. */
const markerOf = (event: string): string => `<!-- issue-mesh: event ${event} -->`;
export const isOwnComment = (body: string): boolean => /<!-- issue-mesh: /.test(body);

/** The same reply for the conversation of the pull request, if GitHub refuses it in its thread. */
export function outsideThread({ comment, marker, body }: ReviewReply): ReviewReply {
  const own = marker.replace(/ -->$/, ` thread ${comment} -->`);
  const about = `About [this comment](#discussion_r${comment}):`;
  return { comment: null, marker: own, body: `${about}\n\n${body.replace(marker, own)}` };
}

/** The thread that such a reply belongs to. Null for other comments. */
export const threadAnsweredIn = (body: string): number | null =>
  Number(/<!-- issue-mesh: event \S+ thread (\d+) -->/.exec(body)?.[1]) || null;
