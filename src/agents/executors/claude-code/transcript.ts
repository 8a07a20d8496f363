import { firstLine } from '../../../base/lines.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import type { OutputStream } from '../../../sandbox/processes/supervised.ts';
import { JsonLineReader } from '../cli/json-lines.ts';
import { deniedEvent, maxProgressLength, outputEvent, progressEvents } from '../cli/output.ts';
import type { ExecutorEvent } from '../executor.ts';
import { type Block, type ClaudeEvent, parseEvent, type ResultEvent } from './events.ts';
import { formatClaudeEvent } from './log-lines.ts';
import { PlanUsage } from './plan-usage.ts';
import { describeInput } from './tool-uses.ts';

/** Larger than the number of tool calls in any one message. */
const maxTrackedToolUses = 200;

type EventOf<T extends ClaudeEvent['type']> = Extract<ClaudeEvent, { type: T }>;

/** Parses the output of one CLI run into executor events, and tracks the state that determines the outcome. */
export class ClaudeTranscript {
  /** The CLI's final `result` event. */
  result: ResultEvent | null = null;
  /** The CLI's name for a permanent API failure: `authentication_failed`, `billing_error`, `rate_limit`, … */
  apiError: string | null = null;
  /**
   * True once the API has rejected the login. The executor then aborts the CLI, which would retry for minutes. With a
   * subscription plan, the first rejection is ignored, because the CLI then refreshes its login.
   */
  isLoginRefused = false;
  /** Set when a plan's limit is reached. `resetsAtSeconds` is in seconds since the epoch, or null if unknown. */
  planLimit: { readonly resetsAtSeconds: number | null } | null = null;
  /**
   * Whether the last line showed real progress by the model or a tool. Retries and the heartbeats of a hanging tool do
   * not count.
   */
  madeProgress = true;
  /** The id of the stdin message that the last line acknowledged, or null. */
  acknowledgedId: string | null = null;
  readonly #cwd: string;
  readonly #lines = new JsonLineReader();
  /** Descriptions of recent tool calls by id, because a denial contains only the id. */
  readonly #toolUses = new Map<string, string>();
  readonly #deniedToolUseIds = new Set<string>();
  /** Null if the API proxy meters the calls. */
  readonly #usage: PlanUsage | null;

  constructor(cwd: string, { isPlan = false } = {}) {
    this.#cwd = cwd;
    this.#usage = isPlan ? new PlanUsage() : null;
  }

  push(chunk: string, stream: OutputStream): readonly ExecutorEvent[] {
    this.madeProgress = false;
    this.acknowledgedId = null;
    const parsed = this.#lines.push(chunk, stream);
    if ('events' in parsed) {
      this.madeProgress = parsed.isIncomplete;
      return parsed.events;
    }
    const event = parseEvent(parsed.json);
    this.madeProgress = event !== null && event.type !== 'system' && event.type !== 'rate_limit_event';
    if (event === null) return isHeartbeat(parsed.json) ? [] : [outputEvent(parsed.line, stream)];
    if (event.type === 'user' && event.isReplay === true) {
      this.acknowledgedId = event.uuid ?? null;
      return [];
    }
    const lines = formatClaudeEvent(event, this.#cwd).map((line) => outputEvent(line, stream));
    return [...lines, ...this.#onEvent(event), ...(this.#usage?.handle(event) ?? [])];
  }

  #onEvent(event: ClaudeEvent): readonly ExecutorEvent[] {
    switch (event.type) {
      case 'assistant':
        if (event.error != null) this.apiError = event.error;
        return event.message.content.flatMap((block) => this.#onAssistantBlock(block));
      case 'user':
        return typeof event.message.content === 'string'
          ? []
          : event.message.content.flatMap((block) => this.#onToolResult(block));
      case 'system':
        return this.#onSystem(event);
      case 'stream_event':
        return [];
      case 'rate_limit_event':
        this.#onLimit(event);
        return [];
      case 'result':
        return this.#onResult(event);
    }
  }

  #onAssistantBlock({ type, text = '', id, name, input = {} }: Block): readonly ExecutorEvent[] {
    if (type === 'text') return progressEvents(firstLine(text, maxProgressLength));
    if (type !== 'tool_use' || name === undefined) return [];
    const detail = describeInput(input, this.#cwd);
    if (id !== undefined) setBounded(this.#toolUses, id, detail, maxTrackedToolUses);
    return progressEvents(`${name} ${detail}`.trimEnd());
  }

  /** The CLI reports a call to a tool that the agent does not have as an error of the model, not as a denial. */
  #onToolResult({ type, is_error, content, tool_use_id }: Block): readonly ExecutorEvent[] {
    if (type !== 'tool_result' || is_error !== true || typeof content !== 'string') return [];
    const [, tool] = /No such tool available: ([\w-]+)/.exec(content) ?? [];
    return tool === undefined ? [] : this.#reportDenial(tool, tool_use_id, content);
  }

  #onSystem(event: EventOf<'system'>): readonly ExecutorEvent[] {
    if (event.subtype === 'init' && event.model !== undefined) return [{ type: 'model', name: event.model }];
    if (event.subtype === 'permission_denied') {
      return this.#reportDenial(event.tool_name ?? 'a tool', event.tool_use_id, event.message ?? '');
    }
    if (event.subtype !== 'api_retry') return [];
    if (event.error_status === 401 && (this.#usage === null || (event.attempt ?? 0) > 1)) this.isLoginRefused = true;
    const problem =
      event.error_status == null ? 'the connection to the API broke' : `the API answers ${event.error_status}`;
    return statusEvents(`${problem}; try ${event.attempt ?? '?'} of ${event.max_retries ?? '?'}`);
  }

  #onLimit({ rate_limit_info: { status, resetsAt, isUsingOverage } }: EventOf<'rate_limit_event'>): void {
    const isExhausted = status === 'rejected' && isUsingOverage !== true;
    this.planLimit = isExhausted ? { resetsAtSeconds: resetsAt ?? null } : null;
  }

  /** Joins the texts of several results: a message that arrived during the last turn gets its own result. */
  #onResult(event: ResultEvent): readonly ExecutorEvent[] {
    const texts = [this.result, event].flatMap((resultEvent) => resultEvent?.result?.trim() || []);
    this.result = event.is_error ? event : { ...event, result: texts.join('\n\n') };
    return event.permission_denials.flatMap(({ tool_name, tool_use_id, tool_input }) =>
      this.#reportDenial(tool_name, tool_use_id, describeInput(tool_input, this.#cwd)),
    );
  }

  /** Reports each denial once: the CLI reports it when it happens and again in the result. */
  #reportDenial(tool: string, toolUseId: string | undefined, fallbackDetail: string): readonly ExecutorEvent[] {
    if (toolUseId !== undefined && this.#deniedToolUseIds.has(toolUseId)) return [];
    if (toolUseId !== undefined) this.#deniedToolUseIds.add(toolUseId);
    return [deniedEvent(tool, this.#toolUses.get(toolUseId ?? '') ?? fallbackDetail)];
  }
}

/** Returns events that write the text to the log and show it as progress. */
const statusEvents = (text: string): readonly ExecutorEvent[] => [outputEvent(text, 'stdout'), ...progressEvents(text)];

/** Heartbeat and input lifecycle events are dropped, because they would flood the log. */
const isHeartbeat = (json: unknown): boolean =>
  ['tool_progress', 'command_lifecycle'].includes((json as { readonly type: string }).type);
