import { firstLine } from '../../../base/lines.ts';
import { keepNewest } from '../../../protocol/values/keep-newest.ts';
import type { OutputStream } from '../../../sandbox/processes/supervised.ts';
import { JsonLines } from '../cli/json-lines.ts';
import { denied, maxProgress, output, progress } from '../cli/output.ts';
import type { ExecutorEvent } from '../executor.ts';
import { type Block, type ClaudeEvent, parseEvent, type ResultEvent } from './events.ts';
import { logLines } from './log-lines.ts';
import { PlanUsage } from './plan-usage.ts';
import { describeInput } from './tool-uses.ts';

/** More than the number of tool calls in any message. */
const mostUses = 200;

type EventOf<T extends ClaudeEvent['type']> = Extract<ClaudeEvent, { type: T }>;

/** Reads the output of one CLI run. It turns lines into events for the peer and keeps what determines the outcome. */
export class ClaudeTranscript {
  /** The CLI's last event. */
  result: ResultEvent | null = null;
  /** Why the API has failed permanently, as the CLI names it: `authentication_failed`, `billing_error`, `rate_limit`, … */
  apiError: string | null = null;
  /**
   * The API rejects the login. Without this, the CLI would retry ten times, for minutes. After the first rejection, it
   * renews a plan's login.
   */
  isLoginRefused = false;
  /** Set when a plan's limit is reached. `resetsAtSeconds` is in seconds since the epoch, or null if unknown. */
  planLimit: { readonly resetsAtSeconds: number | null } | null = null;
  /**
   * Whether the last line was real progress by the model or a tool. Retries and the heartbeats of a hanging tool are
   * not.
   */
  madeProgress = true;
  /** The id of the message from standard input that the model got with the last line, or null. */
  heard: string | null = null;
  readonly #cwd: string;
  readonly #lines = new JsonLines();
  /** What recent tool calls did, by their ids: a denial contains only the id. */
  readonly #uses = new Map<string, string>();
  readonly #deniedUses = new Set<string>();
  /** Null if the peer counts the calls itself. */
  readonly #usage: PlanUsage | null;

  constructor(cwd: string, { isPlan = false } = {}) {
    this.#cwd = cwd;
    this.#usage = isPlan ? new PlanUsage() : null;
  }

  take(piece: string, stream: OutputStream): readonly ExecutorEvent[] {
    this.madeProgress = false;
    this.heard = null;
    const read = this.#lines.take(piece, stream);
    if ('events' in read) {
      this.madeProgress = read.isIncomplete;
      return read.events;
    }
    const event = parseEvent(read.json);
    this.madeProgress = event !== null && event.type !== 'system' && event.type !== 'rate_limit_event';
    if (event === null) return isPulse(read.json) ? [] : [output(read.line, stream)];
    if (event.type === 'user' && event.isReplay === true) {
      this.heard = event.uuid ?? null;
      return [];
    }
    const lines = logLines(event, this.#cwd).map((line) => output(line, stream));
    return [...lines, ...this.#on(event), ...(this.#usage?.take(event) ?? [])];
  }

  #on(event: ClaudeEvent): readonly ExecutorEvent[] {
    switch (event.type) {
      case 'assistant':
        if (event.error != null) this.apiError = event.error;
        return event.message.content.flatMap((block) => this.#said(block));
      case 'user':
        return typeof event.message.content === 'string'
          ? []
          : event.message.content.flatMap((one) => this.#given(one));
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

  #said({ type, text = '', id, name, input = {} }: Block): readonly ExecutorEvent[] {
    if (type === 'text') return progress(firstLine(text, maxProgress));
    if (type !== 'tool_use' || name === undefined) return [];
    const detail = describeInput(input, this.#cwd);
    if (id !== undefined) keepNewest(this.#uses, id, detail, mostUses);
    return progress(`${name} ${detail}`.trimEnd());
  }

  /** The CLI reports a call to a tool that the agent does not have as an error of the model, not as a denial. */
  #given({ type, is_error, content, tool_use_id }: Block): readonly ExecutorEvent[] {
    if (type !== 'tool_result' || is_error !== true || typeof content !== 'string') return [];
    const [, tool] = /No such tool available: ([\w-]+)/.exec(content) ?? [];
    return tool === undefined ? [] : this.#denied(tool, tool_use_id, content);
  }

  #onSystem(event: EventOf<'system'>): readonly ExecutorEvent[] {
    if (event.subtype === 'init' && event.model !== undefined) return [{ type: 'model', name: event.model }];
    if (event.subtype === 'permission_denied') {
      return this.#denied(event.tool_name ?? 'a tool', event.tool_use_id, event.message ?? '');
    }
    if (event.subtype !== 'api_retry') return [];
    if (event.error_status === 401 && (this.#usage === null || (event.attempt ?? 0) > 1)) this.isLoginRefused = true;
    const what =
      event.error_status == null ? 'the connection to the API broke' : `the API answers ${event.error_status}`;
    return said(`${what}; try ${event.attempt ?? '?'} of ${event.max_retries ?? '?'}`);
  }

  #onLimit({ rate_limit_info: { status, resetsAt, isUsingOverage } }: EventOf<'rate_limit_event'>): void {
    const isOver = status === 'rejected' && isUsingOverage !== true;
    this.planLimit = isOver ? { resetsAtSeconds: resetsAt ?? null } : null;
  }

  /** A message that came with the last turn has a result of its own. */
  #onResult(event: ResultEvent): readonly ExecutorEvent[] {
    const texts = [this.result, event].flatMap((one) => one?.result?.trim() || []);
    this.result = event.is_error ? event : { ...event, result: texts.join('\n\n') };
    return event.permission_denials.flatMap(({ tool_name, tool_use_id, tool_input }) =>
      this.#denied(tool_name, tool_use_id, describeInput(tool_input, this.#cwd)),
    );
  }

  /** Reports each denial once: the CLI reports it when it happens and again in the result. */
  #denied(tool: string, use: string | undefined, otherwise: string): readonly ExecutorEvent[] {
    if (use !== undefined && this.#deniedUses.has(use)) return [];
    if (use !== undefined) this.#deniedUses.add(use);
    return [denied(tool, this.#uses.get(use ?? '') ?? otherwise)];
  }
}

/** Writes the text to the log and shows it as progress. */
const said = (text: string): readonly ExecutorEvent[] => [output(text, 'stdout'), ...progress(text)];

/** These say only that the CLI is alive, or what it has read, and would fill the log. */
const isPulse = (json: unknown): boolean =>
  ['tool_progress', 'command_lifecycle'].includes((json as { readonly type: string }).type);
