import type { ClaudeEvent } from './events.ts';

/** All subagents of a run together may make this many times as many calls as one of them. */
export const subagentTeamFactor = 5;

/** Counts the model calls of a run's subagents. The CLI's `--max-turns` covers only the main agent. */
export class SubagentCalls {
  /** Why the run must end, or null while the subagents are within their limits. */
  stopReason: string | null = null;
  readonly #maxCalls: number;
  /** By the id of the tool call that has started the subagent. */
  readonly #subagents = new Map<string, { readonly count: number; readonly messageId: string | null }>();
  #totalCount = 0;

  constructor(maxCalls: number) {
    this.#maxCalls = maxCalls;
  }

  /** The CLI sends one event for each block of a message, and the blocks of one call share the message's id. */
  count(subagentId: string, { id = null, content }: Extract<ClaudeEvent, { type: 'assistant' }>['message']): void {
    const previous = this.#subagents.get(subagentId);
    const newCalls = id !== null && id === previous?.messageId ? 0 : 1;
    const count = (previous?.count ?? 0) + newCalls;
    this.#subagents.set(subagentId, { count, messageId: id });
    this.#totalCount += newCalls;
    const maxTotal = this.#maxCalls * subagentTeamFactor;
    const goesOn = content.some(({ type }) => type === 'tool_use');
    if (goesOn && count >= this.#maxCalls)
      this.stopReason ??= `a subagent was not done after ${this.#maxCalls} model calls`;
    if (this.#totalCount >= maxTotal)
      this.stopReason ??= `the subagents were not done after ${maxTotal} model calls in total`;
  }
}
