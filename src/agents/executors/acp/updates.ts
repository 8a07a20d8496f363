import type { SessionConfigOption, SessionUpdate, ToolCallContent } from '@agentclientprotocol/sdk';
import { firstLine } from '../../../base/lines.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { formatResultLines, maxProgressLength, outputEvent, progressEvents } from '../cli/output.ts';
import { type ExecutorEvent, maxReportedItems } from '../executor.ts';

/**
 * Converts an agent's session updates during one prompt into events, and tracks the state that determines the outcome.
 */
export class SessionUpdateTracker {
  /** The agent's text since its last tool call. */
  bufferedText = '';
  /** The latest text that a tool call has followed. */
  textBesideTool = '';
  hasUsedTools = false;
  /** The latest title of each running tool call, by id. */
  readonly runningToolCalls = new Map<string, string>();
  /** The unfinished entries of the agent's plan, if it has sent one. */
  openSteps: readonly string[] | undefined;
  readonly editedPaths = new Set<string>();
  readonly #editCallIds = new Set<string>();
  readonly #onEvent: (event: ExecutorEvent) => void;

  constructor(onEvent: (event: ExecutorEvent) => void) {
    this.#onEvent = onEvent;
  }

  handle(update: SessionUpdate): void {
    switch (update.sessionUpdate) {
      case 'agent_message_chunk':
        if (update.content.type === 'text')
          this.bufferedText = (this.bufferedText + update.content.text).slice(-Limits.prompt);
        return;
      case 'plan':
        this.openSteps = update.entries.filter(({ status }) => status !== 'completed').map(({ content }) => content);
        return;
      case 'config_option_update': {
        const name = findConfigOption(update.configOptions, 'model')?.currentValue;
        if (name !== undefined) this.#onEvent({ type: 'model', name });
        return;
      }
      case 'tool_call':
      case 'tool_call_update': {
        const { toolCallId: id, title, status, content } = update;
        if (update.sessionUpdate === 'tool_call') this.textBesideTool = this.flushText() || this.textBesideTool;
        else if (!this.runningToolCalls.has(id)) return;
        this.hasUsedTools = true;
        if (update.kind === 'edit') this.#editCallIds.add(id);
        const diffs = (content ?? []).filter((item) => item.type === 'diff');
        for (const { path } of [...diffs, ...((this.#editCallIds.has(id) && update.locations) || [])])
          if (this.editedPaths.size < maxReportedItems) this.editedPaths.add(path);
        if (title != null && title !== this.runningToolCalls.get(id)) {
          this.runningToolCalls.set(id, title);
          this.#emit([`> ${title}`], title);
        }
        if (status !== 'completed' && status !== 'failed') return;
        this.runningToolCalls.delete(id);
        this.#editCallIds.delete(id);
        this.#emit((content ?? []).flatMap(linesOf), '');
      }
    }
  }

  /** Emits, clears and returns the buffered text. */
  flushText(): string {
    const text = this.bufferedText.trim();
    this.bufferedText = '';
    if (text !== '') this.#emit(text.split('\n'), text);
    return text;
  }

  #emit(lines: readonly string[], progressText: string): void {
    for (const line of lines) this.#onEvent(outputEvent(line));
    for (const event of progressEvents(firstLine(progressText, maxProgressLength))) this.#onEvent(event);
  }
}

const linesOf = (item: ToolCallContent): readonly string[] =>
  item.type === 'content' && item.content.type === 'text' ? formatResultLines(item.content.text) : [];

type ConfigOptions = readonly SessionConfigOption[] | null | undefined;

/** Returns the agent's config option for its model or its reasoning effort, if it has one. */
export function findConfigOption(options: ConfigOptions, category: 'model' | 'thought_level') {
  const option = options?.filter(({ category: one }) => one === category).find((one) => one.type === 'select');
  if (option === undefined) return undefined;
  const values = option.options.flatMap((one) => ('options' in one ? one.options : [one])).map(({ value }) => value);
  return { id: option.id, currentValue: option.currentValue, values };
}
