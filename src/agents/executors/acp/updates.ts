import type { SessionConfigOption, SessionUpdate, ToolCallContent } from '@agentclientprotocol/sdk';
import { firstLine } from '../../../base/lines.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { maxProgress, output, progress, resultLines } from '../cli/output.ts';
import type { ExecutorEvent } from '../executor.ts';

/** Turns what an agent reports during one prompt into events, and keeps what determines the outcome. */
export class Updates {
  /** What it has said since it last used a tool. */
  message = '';
  hasUsedTools = false;
  /** The tool calls under way, and what each was last called. */
  readonly openCalls = new Map<string, string>();
  readonly #onEvent: (event: ExecutorEvent) => void;

  constructor(onEvent: (event: ExecutorEvent) => void) {
    this.#onEvent = onEvent;
  }

  take(update: SessionUpdate): void {
    switch (update.sessionUpdate) {
      case 'agent_message_chunk':
        if (update.content.type === 'text') this.message = (this.message + update.content.text).slice(-Limits.prompt);
        return;
      case 'config_option_update':
        return tellModel(update.configOptions, this.#onEvent);
      case 'tool_call':
      case 'tool_call_update': {
        const { toolCallId: id, title, status, content } = update;
        if (update.sessionUpdate === 'tool_call') this.takeMessage();
        else if (!this.openCalls.has(id)) return;
        this.hasUsedTools = true;
        if (title != null && title !== this.openCalls.get(id)) {
          this.openCalls.set(id, title);
          this.#tell([`> ${title}`], title);
        }
        if (status !== 'completed' && status !== 'failed') return;
        this.openCalls.delete(id);
        this.#tell((content ?? []).flatMap(linesOf), '');
      }
    }
  }

  /** The message is complete. */
  takeMessage(): string {
    const text = this.message.trim();
    this.message = '';
    if (text !== '') this.#tell(text.split('\n'), text);
    return text;
  }

  #tell(lines: readonly string[], brief: string): void {
    for (const line of lines) this.#onEvent(output(line, 'stdout'));
    for (const event of progress(firstLine(brief, maxProgress))) this.#onEvent(event);
  }
}

const linesOf = (one: ToolCallContent): readonly string[] =>
  one.type === 'content' && one.content.type === 'text' ? resultLines(one.content.text) : [];

/** The agent's setting for its model, if it has one. */
export const modelOption = (options: readonly SessionConfigOption[] | null | undefined) =>
  options?.filter((one) => one.type === 'select').find(({ category }) => category === 'model');

export function tellModel(
  options: readonly SessionConfigOption[] | null | undefined,
  onEvent: (event: ExecutorEvent) => void,
): void {
  const name = modelOption(options)?.currentValue;
  if (name !== undefined) onEvent({ type: 'model', name });
}
