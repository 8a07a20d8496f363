import { firstLine } from '../../../../base/lines.ts';
import { setBounded } from '../../../../protocol/values/set-bounded.ts';
import type { OutputStream } from '../../../../sandbox/processes/output/transport.ts';
import { readLastMessage, withHookReplies } from '../../../prompt/last-message.ts';
import { parseJsonLine } from '../../cli/json-lines.ts';
import { deniedEvent, maxProgressLength, outputEvent, progressEvents } from '../../cli/output.ts';
import { type ExecutorEvent, maxReportedItems, type TurnReport } from '../../executor.ts';
import { type CodexEvent, type CodexItem, parseEvent } from './events.ts';
import { describeItem, formatCodexEvent } from './log-lines.ts';

/** The end of a turn, as the CLI reports it. */
export type TurnEnd = { readonly type: 'completed' } | { readonly type: 'failed'; readonly message: string };

/** Parses the output of one Codex launch into executor events, and tracks the state that determines the outcome. */
export class CodexTranscript {
  /** Whether the CLI has started or resumed the conversation. */
  hasStarted = false;
  /** Whether the model has sent a message or used a tool. */
  hasAnswer = false;
  turnEnd: TurnEnd | null = null;
  /**
   * Whether the last line showed activity by the model or a tool, which resets the idle timer. API retries do not
   * count.
   */
  madeProgress = true;
  readonly #cwd: string;
  #lastMessage: string | null = null;
  #messageBeforeLast = '';
  #isOnlyCommentary = false;
  #hasAsked = false;
  /** Whether the agent has ended with a plan or with replies. Any other final answer may have been sent midway, by a tool. */
  #hasEnded = false;
  #openSteps: readonly string[] | undefined;
  /** By the item's id. The CLI reports no end for a command that outlives the turn. */
  readonly #runningCommands = new Map<string, string>();
  readonly #createdPaths: string[] = [];
  readonly #sentToUser: string[] = [];

  constructor(cwd: string) {
    this.#cwd = cwd;
  }

  get report(): TurnReport {
    return {
      summary: this.#lastMessage?.trim() || null,
      ...(this.#messageBeforeLast !== '' && { messageBeforeLast: this.#messageBeforeLast }),
      ...(this.#isOnlyCommentary && { isOnlyCommentary: true }),
      ...(this.#runningCommands.size > 0 && { runningCommands: [...this.#runningCommands.values()] }),
      ...(this.#openSteps && { openSteps: this.#openSteps }),
      ...(this.#createdPaths.length > 0 && { createdPaths: this.#createdPaths }),
    };
  }

  push(line: string, stream: OutputStream): readonly ExecutorEvent[] {
    this.madeProgress = false;
    const json = parseJsonLine(line, stream);
    if (json === undefined) return [outputEvent(line)];
    const event = parseEvent(json);
    if (event === null) return [];
    this.madeProgress = event.type !== 'error';
    this.hasAnswer ||= 'item' in event && event.item.type !== 'error';
    const lines = formatCodexEvent(event, this.#cwd).map(outputEvent);
    return [...lines, ...this.#onEvent(event)];
  }

  #onEvent(event: CodexEvent): readonly ExecutorEvent[] {
    switch (event.type) {
      case 'thread.started':
        this.hasStarted = true;
        return [];
      case 'turn.completed':
        this.turnEnd = { type: 'completed' };
        return [];
      case 'turn.failed':
        this.turnEnd = { type: 'failed', message: event.error.message };
        return [];
      case 'error':
        return firstLineAsProgress(event.message);
      case 'item.started':
        if (event.item.type === 'command_execution')
          setBounded(this.#runningCommands, event.item.id, describeItem(event.item, this.#cwd), maxReportedItems);
        return firstLineAsProgress(describeItem(event.item, this.#cwd));
      case 'item.completed':
        return this.#onCompleted(event.item);
    }
  }

  #onCompleted(item: CodexItem): readonly ExecutorEvent[] {
    if (this.turnEnd === null && item.status !== 'in_progress') this.#runningCommands.delete(item.id);
    if (item.type === 'todo_list')
      this.#openSteps = item.items?.filter((step) => !step.completed).map(({ text }) => text);
    for (const { path, kind } of item.changes ?? [])
      if (kind === 'add' && this.#createdPaths.length < maxReportedItems) this.#createdPaths.push(path);
    if (item.type === 'agent_message') {
      this.#onMessage(item);
      return firstLineAsProgress(item.text ?? '');
    }
    if (item.status !== 'declined') return [];
    return [deniedEvent(item.type, describeItem(item, this.#cwd))];
  }

  #onMessage({ text, phase }: CodexItem): void {
    const { question, plan, replies } = readLastMessage(text ?? null);
    const isQuestion = question !== null;
    // Nobody can answer during a launch. So a question stands, even if a hook or a subagent makes the agent go on.
    if (this.#hasAsked && !isQuestion) return;
    if (this.#hasEnded && !isQuestion) {
      if (phase !== 'commentary' && text) this.#lastMessage = withHookReplies(this.#lastMessage, [text], true);
      return;
    }
    this.#isOnlyCommentary = phase === 'commentary';
    this.#hasEnded = phase === 'final_answer' && (plan !== null || replies.size > 0);
    this.#hasAsked ||= isQuestion && !this.#isOnlyCommentary;
    const previous = this.#lastMessage?.trim() || this.#messageBeforeLast;
    // A question may refer to options that the model has sent with a tool. Only the log has those.
    this.#lastMessage = isQuestion ? [...this.#sentToUser, text].join('\n\n') : (text ?? null);
    this.#messageBeforeLast = this.#lastMessage?.includes(previous) ? '' : previous;
    if (phase === 'final_answer' && text != null) this.#sentToUser.push(text);
  }
}

const firstLineAsProgress = (text: string): readonly ExecutorEvent[] =>
  progressEvents(firstLine(text, maxProgressLength));
