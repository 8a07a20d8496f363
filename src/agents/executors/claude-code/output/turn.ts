import { z } from 'zod';
import { setBounded } from '../../../../protocol/values/set-bounded.ts';
import { joinMessages, readLastMessage, withHookReplies } from '../../../prompt/last-message.ts';
import { maxReportedItems, type TurnReport } from '../../executor.ts';
import type { ClaudeEvent, ResultEvent } from './events.ts';

/** The results of `Write`, `TaskCreate` and `TaskUpdate`, and of `TodoWrite`, which older versions have instead. */
const toolResultSchema = z.union([
  z.object({ type: z.literal('create'), filePath: z.string() }),
  z.object({ task: z.object({ id: z.string(), subject: z.string(), status: z.string().default('pending') }) }),
  z.object({ taskId: z.string(), statusChange: z.object({ to: z.string() }) }),
  z.object({ newTodos: z.array(z.object({ content: z.string(), status: z.string() })) }),
]);

const isOpen = (status: string): boolean => status === 'pending' || status === 'in_progress';

/** The CLI also reports a success if a hook has stopped it after a tool call, or before the model's first message. */
const isHalt = ({ terminal_reason, stop_reason, num_turns }: ResultEvent): boolean =>
  terminal_reason === 'hook_stopped' || stop_reason === 'tool_use' || num_turns === 0;

/**
 * Collects what the CLI's `result` leaves out. Hooks can make the agent go on after it has ended its turn, with or without
 * an event, and also after a `result`. So an answer is all that the agent ends with, up to the peer's next message.
 *
 * The CLI runs without background tasks, so no command stays open.
 */
export class ClaudeTurn {
  /** The text of the main agent's current message. */
  #text: string[] = [];
  #isCallingTool = false;
  /** The latest text beside a tool call, since the peer's last message. */
  #textBesideTool = '';
  /** The messages with which the agent has ended its turn since the peer's last message. */
  #endings: string[] = [];
  /** Whether the agent's latest message is among `#endings`. */
  #hasEnded = false;
  #hasUsedToolsSinceEnding = false;
  #isHalted = false;
  /** The answers to the peer's earlier messages. */
  #earlierAnswers: string | null = null;
  readonly #createdPaths: string[] = [];
  #steps: Map<string, { readonly subject: string; readonly status: string }> | null = null;

  get report(): TurnReport {
    const openSteps = this.#steps && [...this.#steps.values()].filter(({ status }) => isOpen(status));
    return {
      summary: this.#summary,
      ...(this.#textBesideTool !== '' && { messageBeforeLast: this.#textBesideTool }),
      ...(openSteps && { openSteps: openSteps.map(({ subject }) => subject) }),
      ...(this.#createdPaths.length > 0 && { createdPaths: this.#createdPaths }),
    };
  }

  /** Whether the CLI has stopped the agent in the middle of its work. A question from before that still stands. */
  get isHalted(): boolean {
    return this.#isHalted && readLastMessage(this.#answer).question === null;
  }

  get #answer(): string | null {
    const [first = null, ...replies] = this.#endings;
    return withHookReplies(first, replies, this.#hasUsedToolsSinceEnding);
  }

  get #summary(): string | null {
    const [earlier, answer] = [this.#earlierAnswers, this.#answer];
    if (earlier === null || answer === null) return earlier ?? answer;
    // A note may have answered an earlier question, so only the last answer can ask.
    return readLastMessage(answer).question === null ? joinMessages(earlier, answer) : `${earlier}\n\n${answer}`;
  }

  /** Call this when the agent has received a note. */
  startAnswer(): void {
    this.#earlierAnswers = this.#summary;
    this.#textBesideTool = '';
    this.#endings = [];
    this.#hasEnded = false;
    this.#hasUsedToolsSinceEnding = false;
  }

  handle(event: ClaudeEvent): void {
    if (event.type === 'user') this.#onToolResult(event.tool_use_result);
    if ('parent_tool_use_id' in event && event.parent_tool_use_id != null) return;
    switch (event.type) {
      case 'assistant':
        this.#hasEnded = false;
        this.#text.push(...event.message.content.flatMap(({ text }) => text ?? []));
        this.#isCallingTool ||= event.message.content.some(({ type }) => type === 'tool_use');
        if (this.#isCallingTool) this.#textBesideTool = this.#text.join('\n\n').trim() || this.#textBesideTool;
        this.#hasUsedToolsSinceEnding ||= this.#isCallingTool && this.#endings.length > 0;
        this.#onStopReason(event.message.stop_reason);
        break;
      case 'stream_event':
        if (event.event.type === 'message_start') this.#clearMessage();
        this.#onStopReason(event.event.delta?.stop_reason);
        break;
      case 'result':
        this.#isHalted = isHalt(event);
        if (!event.is_error && !this.#isHalted && !this.#hasEnded) this.#addEnding(event.result ?? '');
        break;
    }
  }

  #onStopReason(reason: string | null | undefined): void {
    if (reason == null) return;
    // Some local servers say `end_turn` after a tool call too.
    if (reason === 'end_turn' && !this.#isCallingTool) this.#addEnding(this.#text.join('\n\n'));
    this.#clearMessage();
  }

  #addEnding(message: string): void {
    if (message.trim() === '') return;
    this.#endings.push(message.trim());
    this.#hasEnded = true;
  }

  #clearMessage(): void {
    this.#text = [];
    this.#isCallingTool = false;
  }

  #onToolResult(json: unknown): void {
    const result = toolResultSchema.safeParse(json).data;
    if (result === undefined) return;
    if ('filePath' in result) {
      if (this.#createdPaths.length < maxReportedItems) this.#createdPaths.push(result.filePath);
      return;
    }
    this.#steps ??= new Map();
    if ('task' in result) setBounded(this.#steps, result.task.id, result.task, maxReportedItems);
    else if ('taskId' in result) {
      const subject = this.#steps.get(result.taskId)?.subject ?? `#${result.taskId}`;
      setBounded(this.#steps, result.taskId, { subject, status: result.statusChange.to }, maxReportedItems);
    } else this.#steps = new Map(result.newTodos.map(({ content, status }) => [content, { subject: content, status }]));
  }
}
