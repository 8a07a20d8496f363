/**
 * The part of a prompt that says what people want. Anyone can write an issue,
 * so all text from the forge stands between markers: see `forge-text.ts`.
 */
import { inlineCode } from '../../base/lines.ts';
import { replyFormatPrompt, replyInstructionFor } from '../../forge/text/replies.ts';
import type { Reply } from '../../protocol/conversation/conversation.ts';
import { joinPassages, type Passage, PassageIds, passagesOf } from '../../protocol/conversation/passages.ts';
import { findRepliedText, questionIdOf, repliesOf } from '../../protocol/conversation/replies.ts';
import type { Task } from '../../protocol/record.ts';
import { isPlanQuestion } from '../../protocol/stored/ends.ts';
import { conversationOf } from '../../protocol/stored/requires.ts';
import type { TaskSource } from '../../protocol/task/source.ts';
import { type Note, parseCommentKey } from '../../protocol/values/attempt/notes.ts';
import { digestOf, type PassageVersion } from '../../protocol/values/attempt/passage-version.ts';
import { formatForgeText, formatMaintainerText } from './forge-text.ts';

type PullSource = Extract<TaskSource, { type: 'pull' }>;

/** The passages and replies that an agent's session has, as their digests by their ids. */
export type Heard = ReadonlyMap<string, string>;

/** An agent with its session gets only `news`. Any other agent gets both. */
export interface TaskText {
  readonly known: string;
  readonly news: string;
}

export const joinSections = (...sections: readonly string[]): string =>
  `${sections.flatMap((section) => section.trimEnd() || []).join('\n\n')}\n`;

/** Lists what the task's text adds to a session. A passage overrides the reply with its id. */
export const listNewVersions = (task: Task, heard: Heard): readonly PassageVersion[] =>
  heard.has(taskMarkOf(task).id)
    ? []
    : [
        taskMarkOf(task),
        ...repliesOf(task.body).flatMap((reply) => [
          reply,
          { id: questionIdOf(reply), digest: digestOf(reply.question) },
        ]),
        ...passagesOf(task.body),
      ];

export function splitTaskText(task: Task, heard: Heard): TaskText {
  // In the same task, a session's other version of a passage is from a note, and so the newer one.
  const hasHeardTask = heard.has(taskMarkOf(task).id);
  const isNew = ({ id, digest }: PassageVersion): boolean =>
    !hasHeardTask && heard.get(id) !== digest && (id !== PassageIds.lastMessage || heard.size === 0);
  const passages = passagesOf(task.body).map((passage) =>
    isNew(passage) && heard.has(passage.id) && passage.kind !== 'request' ? markAsChanged(passage) : passage,
  );
  const replies = repliesOf(task.body).map((reply) => ({ ...reply, ...passages.find(({ id }) => id === reply.id) }));
  const rest = passages.filter(({ id }) => !replies.some((reply) => reply.id === id));
  // A session has the agent's own message. So a new answer only repeats the question.
  const isInSession = (reply: Reply): boolean => heard.size > 0 && isNew(reply) && reply.repliesTo === 'message';
  const answers = replies.map((reply) => (isInSession(reply) ? { ...reply, repliesTo: undefined } : reply));
  const messages = replies.filter(isInSession).map((reply) => formatMessage(findRepliedText(task.body, reply)));
  const format = (isWanted: (version: PassageVersion) => boolean): string =>
    joinSections(formatRequest(task, rest.filter(isWanted)), formatReplies(task, answers.filter(isWanted)));
  return {
    known: joinSections(
      format((version) => !isNew(version)),
      ...messages,
    ),
    news: format(isNew),
  };
}

/** Stands for all of a task's text. */
const taskMarkOf = ({ id }: Task): PassageVersion => ({ id: `task-${id.slice(0, 16)}`, digest: '' });

function markAsChanged(passage: Passage): Passage {
  const { id, text } = passage;
  if (id === PassageIds.title || id === PassageIds.description)
    return { ...passage, text: `[The ${id} of the issue is now:]\n${text || '(empty)'}` };
  return { ...passage, text: text && `[The next text has changed, and replaces its earlier version.]\n${text}` };
}

function formatRequest(task: Task, passages: readonly Passage[]): string {
  const { source } = task.body;
  const text = joinPassages(passages);
  if (text === '') return '';
  switch (source.type) {
    case 'prompt':
      return `## What to do\n\n${text}`;
    case 'issue':
      return `## The issue (#${source.number}, by ${source.author}, ${source.url})\n${formatForgeText('It describes what is wanted.', passages, task.id)}`;
    case 'pull':
      return joinSections(
        formatHistory(
          task,
          passages.filter(({ isHistory }) => isHistory),
        ),
        formatPullRequest(
          task,
          source,
          passages.filter(({ isHistory }) => !isHistory),
        ),
      );
  }
}

function formatHistory({ id, body }: Task, passages: readonly Passage[]): string {
  const { issue } = conversationOf(body);
  const purpose = `It is the history of the pull request${issue === undefined ? '' : ` and of issue #${issue}`}, and asks for nothing by itself.`;
  return joinPassages(passages) && `## What came before\n${formatForgeText(purpose, passages, id)}`;
}

const followUpInstructions: Readonly<Partial<Record<PullSource['why'], string>>> = {
  reviews: `Reviewers have commented on it. ${replyFormatPrompt}`,
  checks: 'Its checks have failed. Find out why, and fix the cause. Do not weaken or remove tests to get there.',
  conflict: 'Bring it up to date with its base branch.',
};

function formatPullRequest({ id, body }: Task, { number, url, why }: PullSource, passages: readonly Passage[]): string {
  if (joinPassages(passages) === '') return '';
  const base = body.base === null ? '' : ` Its base branch is ${inlineCode(body.base)}.`;
  return [
    `## The pull request (#${number}, ${url})`,
    `Its branch is checked out, with all work so far.${base} ${followUpInstructions[why]}`,
    formatForgeText(why === 'reviews' ? 'It says what they want.' : 'It describes what is wrong.', passages, id),
  ].join('\n');
}

const approvalInstruction = 'The plan is approved: carry it out now. Nothing that you changed while planning was kept.';

function formatReplies(task: Task, replies: readonly Reply[]): string {
  const texts = replies.flatMap((reply) => formatReply(task, reply) || []);
  return texts.length === 0 ? '' : joinSections('## What people have said since', ...texts);
}

function formatReply({ id, body }: Task, reply: Reply): string {
  const { question, by, text = '[This comment was left out.]', repliesTo } = reply;
  const said = by === undefined || text === '' ? text : `\n${formatComment({ ...reply, text }, id)}`;
  const answer =
    said === ''
      ? 'Nobody has answered that directly. Use what else people have written, or decide yourself.'
      : `The answer is:${by === undefined ? ' ' : ''}${said}`;
  const repliedText = findRepliedText(body, reply);
  if (repliesTo === 'message' && repliedText !== undefined) return `${formatMessage(repliedText)}\n\n${answer}`;
  if (question === '') return said && `People have also said:\n\n${said.trimStart()}`;
  const isLatest = repliesOf(body).findLast(isAboutPlan)?.id === reply.id;
  const isApproved = isLatest && body.source.type !== 'pull' && body.source.plan === 'approved';
  if (!isAboutPlan(reply)) return `You asked: ${question}\n${answer}`;
  // A record that would be too large has no plan.
  const plan = repliedText === undefined ? '' : `Your plan was:\n\n<plan>\n${repliedText}\n</plan>\n\n`;
  return `${plan}You asked: ${question}\n${said && `${answer}\n`}${isApproved ? approvalInstruction : 'The plan is not approved yet.'}`;
}

const formatMessage = (text: string | undefined): string =>
  text === undefined ? '' : `You wrote:\n\n<message>\n${text}\n</message>`;

const formatComment = ({ by, access, text }: Reply & { readonly text: string }, taskId: string): string =>
  access === 'none'
    ? formatForgeText(`It is from ${by}.`, [{ access, text }], taskId)
    : formatMaintainerText(`It is from ${by}.`, text, taskId);

const isAboutPlan = ({ repliesTo, question }: Reply): boolean => repliesTo === 'plan' || isPlanQuestion(question);

/** Formats the notes that users sent after the task started. Returns an empty string if there are none. */
export function formatNotes({ id }: Pick<Task, 'id'>, notes: readonly Note[]): string {
  const paragraphs = notes.map(({ key, by, text }) => {
    if (by === null) return `The person who gave you this task says:\n\n${text}\n`;
    const commentId = parseCommentKey(key);
    const reply = commentId === null ? '' : `\nAnswer it: ${replyInstructionFor(commentId)}`;
    const purpose = 'It may change the task, ask something, or call the work off.';
    const words = by.endsWith('[bot]')
      ? formatForgeText(purpose, [{ text, access: 'none' }], id)
      : formatMaintainerText(purpose, text, id);
    return `${by} says about this task:\n${words}${reply}\n`;
  });
  return paragraphs.join('\n');
}
