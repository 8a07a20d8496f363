import { firstLine } from '../../../../base/lines.ts';
import { setBounded } from '../../../../protocol/values/set-bounded.ts';
import type { OutputStream } from '../../../../sandbox/processes/output/transport.ts';
import { PriceList } from '../../api-proxy/prices.ts';
import { parseJsonLine } from '../../cli/json-lines.ts';
import { deniedEvent, maxProgressLength, outputEvent, progressEvents } from '../../cli/output.ts';
import type { ExecutorEvent } from '../../executor.ts';
import { claudeWindowOf } from '../../usage-windows.ts';
import { hooksMarker } from '../login-sandbox/managed-hooks.ts';
import type { PermissionRequest } from '../login-sandbox/permissions.ts';
import { type ClaudeEvent, type ContentBlock, creditsRequiredCode, parseEvent, type ResultEvent } from './events.ts';
import { formatClaudeEvent } from './log-lines.ts';
import { PlanUsageCounter } from './plan-usage.ts';
import { SubagentCalls } from './subagent-calls.ts';
import { describeInput } from './tool-uses.ts';
import { ClaudeTurn } from './turn.ts';

/** Maximum number of tool calls to remember. It exceeds the number of calls in any one message. */
const maxTrackedToolUses = 200;

type EventOf<T extends ClaudeEvent['type']> = Extract<ClaudeEvent, { type: T }>;

/**
 * Parses the output of one Claude Code launch into executor events, and tracks the state that determines the outcome.
 * The option `isPlan` means that the CLI uses a subscription plan instead of the API proxy.
 */
export class ClaudeTranscript {
  /** The CLI's final `result` event. */
  result: ResultEvent | null = null;
  /** The CLI's name for a permanent API failure: `authentication_failed`, `billing_error`, `rate_limit`, … */
  apiError: string | null = null;
  /** The system's code for a failed connection, such as `ECONNREFUSED`. */
  connectionCode: string | null = null;
  /**
   * True once the API has rejected the login. The executor then kills the CLI, which would otherwise retry for minutes.
   * With a subscription plan, the first rejection does not count, because the CLI reacts by refreshing its token.
   */
  isLoginRejected = false;
  /** Set when the subscription plan's usage limit is reached. `resetsAtSeconds` is a Unix time, or null if unknown. */
  planLimit: { readonly resetsAtSeconds: number | null; readonly family: string | null } | null = null;
  /** Whether the API has asked for usage credits: at a usage limit, or for a model that the plan does not include. */
  needsCredits = false;
  /** The model of the main conversation, with its alias resolved. */
  model: string | null = null;
  /**
   * Whether the last line showed real progress by the model or a tool. Retries and the heartbeats of a hanging tool do
   * not count.
   */
  madeProgress = true;
  /**
   * The id of the stdin message that the last output line acknowledged. Null if that line was not an acknowledgement.
   */
  acknowledgedId: string | null = null;
  /** The question that the last output line has asked. The CLI waits for its answer. */
  permissionRequest: PermissionRequest | null = null;
  /** Whether the CLI has run the hook that prints `hooksMarker`. */
  hasRunHooks = false;
  /** Whether the model has sent a message. The CLI also reports an error of the API as one. */
  hasAnswer = false;
  readonly turn = new ClaudeTurn();
  readonly #cwd: string;
  /** Descriptions of recent tool calls, by id. A permission denial contains only the id of the call. */
  readonly #toolUseDescriptions = new Map<string, string>();
  readonly #deniedToolUseIds = new Set<string>();
  /** Counts tokens on a subscription plan. Null if the API proxy counts them instead. */
  readonly planUsage: PlanUsageCounter | null;
  readonly #subagentCalls: SubagentCalls;

  constructor(
    cwd: string,
    { isPlan = false, prices = new PriceList(), subagentCalls = new SubagentCalls(Infinity) } = {},
  ) {
    this.#subagentCalls = subagentCalls;
    this.#cwd = cwd;
    this.planUsage = isPlan ? new PlanUsageCounter(prices) : null;
  }

  push(line: string, stream: OutputStream): readonly ExecutorEvent[] {
    this.madeProgress = false;
    this.acknowledgedId = null;
    this.permissionRequest = null;
    const json = parseJsonLine(line, stream);
    if (json === undefined) return [outputEvent(line)];
    const event = parseEvent(json);
    this.madeProgress = event !== null && event.type !== 'system' && event.type !== 'rate_limit_event';
    if (event === null) return isLogNoise(json) ? [] : [outputEvent(line)];
    if (event.type === 'assistant' && event.parent_tool_use_id != null) {
      this.#subagentCalls.count(event.parent_tool_use_id, event.message);
      // A subagent's text and errors reach the main agent as a tool's result, and are logged then.
      if (!event.message.content.some(({ type }) => type === 'tool_use')) return [];
    }
    this.turn.handle(event);
    if (event.type === 'user' && event.isReplay === true) {
      this.acknowledgedId = event.uuid ?? null;
      return [];
    }
    const lines = formatClaudeEvent(event, this.#cwd).map(outputEvent);
    return [...lines, ...this.#onEvent(event), ...(this.planUsage?.handle(event) ?? [])];
  }

  #onEvent(event: ClaudeEvent): readonly ExecutorEvent[] {
    switch (event.type) {
      case 'assistant':
        if (event.error != null) this.apiError = event.error;
        else this.hasAnswer = true;
        this.connectionCode = event.api_error_params?.connection_code ?? null;
        return event.message.content.flatMap((block) => this.#onAssistantBlock(block));
      case 'user':
        return typeof event.message.content === 'string'
          ? []
          : event.message.content.flatMap((block) => this.#onToolResult(block));
      case 'system':
        return this.#onSystem(event);
      case 'control_request':
        this.permissionRequest = event;
        return [];
      case 'stream_event':
        return [];
      case 'rate_limit_event':
        this.#onRateLimit(event);
        return [];
      case 'result':
        return this.#onResult(event);
    }
  }

  #onAssistantBlock({ type, text = '', thinking, id, name, input = {} }: ContentBlock): readonly ExecutorEvent[] {
    if (type === 'text') return progressEvents(firstLine(text, maxProgressLength));
    if (thinking) return progressEvents(firstLine(thinking, maxProgressLength));
    if (type !== 'tool_use' || name === undefined) return [];
    const detail = describeInput(input, this.#cwd);
    if (id !== undefined) setBounded(this.#toolUseDescriptions, id, detail, maxTrackedToolUses);
    return progressEvents(`${name} ${detail}`.trimEnd());
  }

  /** Reports a call to an unavailable tool as a denial. The CLI reports such a call only as a failed tool result. */
  #onToolResult({ type, is_error, content, tool_use_id }: ContentBlock): readonly ExecutorEvent[] {
    if (type !== 'tool_result' || is_error !== true || typeof content !== 'string') return [];
    const [, tool] = /No such tool available: ([\w-]+)/.exec(content) ?? [];
    return tool === undefined ? [] : this.#reportDenial(tool, tool_use_id, content);
  }

  #onSystem(event: EventOf<'system'>): readonly ExecutorEvent[] {
    if (event.subtype === 'init' && event.model !== undefined) {
      this.model = event.model;
      return [{ type: 'model', name: event.model }];
    }
    if (event.subtype === 'hook_response') this.hasRunHooks ||= event.stderr?.trim() === hooksMarker;
    if (event.subtype === 'permission_denied') {
      return this.#reportDenial(event.tool_name ?? 'a tool', event.tool_use_id, event.message ?? '');
    }
    if (event.subtype !== 'api_retry') return [];
    if (event.error_status === 401 && (this.planUsage === null || (event.attempt ?? 0) > 1))
      this.isLoginRejected = true;
    const problem =
      event.error_status == null ? 'the connection to the API broke' : `the API answers ${event.error_status}`;
    return statusEvents(`${problem}; try ${event.attempt ?? '?'} of ${event.max_retries ?? '?'}`);
  }

  #onRateLimit({ rate_limit_info: info }: EventOf<'rate_limit_event'>): void {
    const { isAtLimit, resetsAt, isBilled, rateLimitType, errorCode } = info;
    this.needsCredits = errorCode === creditsRequiredCode;
    const isExhausted = isAtLimit && !isBilled;
    this.planLimit = isExhausted
      ? { resetsAtSeconds: resetsAt ?? null, family: claudeWindowOf(rateLimitType).family }
      : null;
  }

  /** The CLI emits an extra result for a message that arrived during the last turn. */
  #onResult(event: ResultEvent): readonly ExecutorEvent[] {
    this.result = event;
    this.needsCredits ||= event.api_error_code === creditsRequiredCode;
    return event.permission_denials.flatMap(({ tool_name, tool_use_id, tool_input }) =>
      this.#reportDenial(tool_name, tool_use_id, describeInput(tool_input, this.#cwd)),
    );
  }

  /** Reports each denial once: the CLI reports it when it happens and again in the result. */
  #reportDenial(tool: string, toolUseId: string | undefined, fallbackDetail: string): readonly ExecutorEvent[] {
    if (toolUseId !== undefined && this.#deniedToolUseIds.has(toolUseId)) return [];
    if (toolUseId !== undefined) this.#deniedToolUseIds.add(toolUseId);
    return [deniedEvent(tool, this.#toolUseDescriptions.get(toolUseId ?? '') ?? fallbackDetail)];
  }
}

/** Returns events that write the text to the log and show it as progress. */
const statusEvents = (text: string): readonly ExecutorEvent[] => [outputEvent(text), ...progressEvents(text)];

/** Whether the event is a tool heartbeat or an input lifecycle event. Both kinds would flood the log. */
const isLogNoise = (json: unknown): boolean =>
  ['tool_progress', 'control_response', 'command_lifecycle'].includes((json as { readonly type: string }).type);
