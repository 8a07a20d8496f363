import { z } from 'zod';
import { setBounded } from '../../../../protocol/values/set-bounded.ts';
import { joinMessages, readLastMessage, withHookReplies } from '../../../prompt/last-message.ts';
import { maxReportedItems, type TurnReport } from '../../executor.ts';
import type { ClaudeEvent } from './events.ts';

/** The results of `Write`, `TaskCreate` and `TaskUpdate`, and of `TodoWrite`, which older versions have instead. */
const toolResultSchema = z.union([
  z.object({ type: z.literal('create'), filePath: z.string() }),
  z.object({ task: z.object({ id: z.string(), subject: z.string(), status: z.string().default('pending') }) }),
  z.object({ taskId: z.string(), statusChange: z.object({ to: z.string() }) }),
  z.object({ newTodos: z.array(z.object({ content: z.string(), status: z.string() })) }),
]);

const isOpen = (status: string): boolean => status === 'pending' || status === 'in_progress';

/** Collects what the CLI's `result` leaves out. The CLI runs without background tasks, so no command stays open. */
export class ClaudeTurn {
  /** The main agent's text since its last tool call. */
  #text: string[] = [];
  /** The messages after which a Stop hook has made the agent go on. */
  #beforeHooks: string[] = [];
  #hasUsedToolsSinceHook = false;
  /** The answer to the prompt, and to each note that came after the agent had ended. */
  #summary: string | null = null;
  readonly #createdPaths: string[] = [];
  #steps: Map<string, { readonly subject: string; readonly status: string }> | null = null;

  get report(): TurnReport {
    const openSteps = this.#steps && [...this.#steps.values()].filter(({ status }) => isOpen(status));
    return {
      summary: this.#summary,
      ...(openSteps && { openSteps: openSteps.map(({ subject }) => subject) }),
      ...(this.#createdPaths.length > 0 && { createdPaths: this.#createdPaths }),
    };
  }

  handle(event: ClaudeEvent): void {
    if (event.type === 'result' && !event.is_error) this.#endAnswer(event.result?.trim() ?? '');
    if (event.type !== 'assistant' && event.type !== 'user') return;
    if (event.type === 'user') this.#onToolResult(event.tool_use_result);
    if (event.parent_tool_use_id != null) return;
    const { content } = event.message;
    const texts = typeof content === 'string' ? [content] : content.flatMap(({ text }) => text ?? []);
    if (event.type === 'assistant') {
      this.#text.push(...texts);
      return;
    }
    if (texts[0]?.startsWith('Stop hook feedback:')) this.#beforeHooks.push(this.#text.join('\n\n').trim());
    // What follows a person's note is no reply to a hook.
    else if (event.isReplay) this.#endAnswer('');
    else this.#hasUsedToolsSinceHook = this.#beforeHooks.length > 0;
    this.#text = [];
  }

  #endAnswer(lastMessage: string): void {
    const [first = '', ...replies] = [...this.#beforeHooks, lastMessage];
    const answer = withHookReplies(first || null, replies.filter(Boolean), this.#hasUsedToolsSinceHook);
    // The note may have answered an earlier question, so only the last answer can ask.
    if (answer && this.#summary && readLastMessage(answer).question !== null) this.#summary += `\n\n${answer}`;
    else if (answer) this.#summary = joinMessages(this.#summary, answer);
    this.#hasUsedToolsSinceHook = false;
    this.#beforeHooks = [];
    this.#text = [];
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
