/** A reply is a value. The places where people type only make it, and `decide.ts` says what it becomes. This file is pure. */

import { joinPassages, type Passage } from '../../protocol/conversation/passages.ts';
import type { Trigger } from '../../protocol/task/source.ts';
import { commentKey } from '../../protocol/values/attempt/notes.ts';
import { digestOf, type PassageVersion } from '../../protocol/values/attempt/passage-version.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { type Command, keyOf, toTrigger } from '../commands/command.ts';
import type { LoneCommand } from '../commands/syntax/grammar.ts';
import { hasRetryLine, isOnlyCommand, parseLoneCommand, parseMessage } from '../commands/syntax/grammar.ts';

export interface PersonReply {
  /** The web page and the HTTP API count as a terminal. */
  readonly channel: 'issue' | 'pull' | 'terminal';
  /**
   * - `request`: `/peer TEXT`, a review, a plain answer, or `peer answer`.
   * - `retry`: `/peer retry` or `peer retry`. The text is a hint.
   * - `approve`: `/peer approve` or `peer answer --approve`.
   * - `label` and `plan-label`: the labels `peer` and `peer:plan`.
   */
  readonly intent: 'request' | 'retry' | 'approve' | 'label' | 'plan-label';
  /** The words for the agent, without the command. Empty if there are none. */
  readonly text: string;
  /** Set if the words are only those of a command, as in `/peer continue`. They can still answer a question. */
  readonly isBare?: boolean;
  /** Set if somebody has typed only a `/peer` command into a terminal or the web page. */
  readonly loneCommand?: LoneCommand | null;
  /** The comment that has the words. */
  readonly comment?: PassageVersion & { readonly by: string; readonly at: WallMs; readonly issue: number };
  /** All comments that make up the reply, if several have come between two polls. */
  readonly commentIds?: readonly number[];
  /** The specialties in `/peer backend: …`. */
  readonly specialties?: readonly string[];
  /** The label or comment on an issue, which the next task stores. */
  readonly trigger?: Trigger;
  /** Set if it was written while its task was still open. It is then for that task only. */
  readonly isDuringTask?: boolean;
  /** Set if `/peer stop` or a closing came between the last task and the reply. */
  readonly followsStop?: boolean;
  readonly options?: RetryOptions;
}

/** The flags of `peer retry`. */
export interface RetryOptions {
  readonly allowWorkflows?: boolean;
  readonly model?: string;
  readonly budgetUsd?: number;
  readonly timeoutMs?: number;
}

/** The body of a request from `peer answer`, `peer retry` or the web page. */
export interface TypedReply extends RetryOptions {
  readonly answer?: string;
  readonly words?: string;
  readonly approve?: boolean;
}

export function replyFromTerminal({ answer, words, approve, ...options }: TypedReply): PersonReply {
  const intent = approve ? 'approve' : answer === undefined ? 'retry' : 'request';
  const typed = answer ?? words ?? '';
  // People who are used to comments type `/peer` before their words.
  const text = typed.replace(/^\s*\/peer:?\s+(?=\S)/i, '');
  return { channel: 'terminal', intent, text, loneCommand: parseLoneCommand(typed), options };
}

interface WrittenComment {
  readonly id: number;
  readonly issue: number;
  readonly by: string;
  readonly at: WallMs;
  readonly body: string;
}

export function replyFromComment(channel: 'issue' | 'pull', { id, issue, by, at, body }: WrittenComment): PersonReply {
  const { text, approves } = parseMessage(body);
  const comment = { id: commentKey(id), digest: digestOf(text), by, at, issue };
  const intent = approves ? 'approve' : hasRetryLine(body) ? 'retry' : 'request';
  const isBare = isOnlyCommand(body);
  // As in `peer retry`, the word itself is nothing for the agent.
  return { channel, intent, text: isBare && intent === 'retry' ? '' : text, isBare, comment };
}

export const replyFromCommand = (channel: 'issue' | 'pull', command: Command): PersonReply =>
  replyFromComment(channel, { ...command, id: keyOf(command), by: command.by?.login ?? 'ghost', body: command.text });

/** Makes one reply of an issue's open requests, oldest first. The reader adds the words of the other comments. */
export function replyFromIssue(requests: readonly [...Command[], Command]): PersonReply {
  const last = requests.at(-1) as Command;
  const comments = requests.filter(({ comment }) => comment !== null);
  const replies = comments.map((command) => replyFromCommand('issue', command));
  const spoken =
    replies.findLast(({ isBare }) => !isBare) ?? replies.findLast(({ text }) => text !== '') ?? replies.at(-1);
  const has = (intent: PersonReply['intent']): boolean => replies.some((reply) => reply.intent === intent);
  // The plan label never lets an agent change code, whatever words come with it.
  const intent = has('approve') ? 'approve' : last.type === 'plan' ? 'plan-label' : has('retry') ? 'retry' : undefined;
  const label = { channel: 'issue', intent: 'label', text: '' } as const;
  return {
    ...(spoken ?? label),
    ...(intent !== undefined && { intent }),
    trigger: toTrigger(last, requests.slice(0, -1)),
    specialties: last.specialties,
    commentIds: comments.map(keyOf),
  };
}

/** Makes one reply of the reviews and comments that a follow-up is to answer. */
export const replyFromReviews = (requests: readonly Passage[]): PersonReply => ({
  channel: 'pull',
  intent: 'request',
  text: joinPassages(requests),
});
