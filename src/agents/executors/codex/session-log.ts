import { closeSync, fstatSync, readSync } from 'node:fs';
import { z } from 'zod';
import { openRegularFile } from '../../../base/files/inside.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { maxQuotaReadings } from '../../../protocol/mesh/quota.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { epochSecondsSchema, tokenCountSchema } from '../number-schemas.ts';
import { codexFamilyOf } from '../usage-windows.ts';

const limitWindowSchema = z.object({
  used_percent: z.number(),
  window_minutes: z.int().positive().nullable().catch(null),
  resets_at: epochSecondsSchema.nullish(),
});

type LimitWindow = z.infer<typeof limitWindowSchema>;

const tokenCountEventSchema = z.object({
  type: z.literal('token_count'),
  info: z
    .object({ total_token_usage: z.object({ input_tokens: tokenCountSchema, output_tokens: tokenCountSchema }) })
    .nullish(),
  rate_limits: z
    .object({
      limit_name: z.string().nullable().catch(null),
      primary: limitWindowSchema.nullish(),
      secondary: limitWindowSchema.nullish(),
    })
    .nullish(),
});

/**
 * Why a turn failed: either a plain name, or an object such as `{"http_connection_failed": {"http_status_code": 401}}`.
 */
const failureReasonSchema = z.union([
  z.string().transform((name) => ({ name, status: null })),
  z.record(z.string(), z.object({ http_status_code: z.int().nullish() }).nullish()).transform((record) => {
    const [name = 'other', details] = Object.entries(record)[0] ?? [];
    return { name, status: details?.http_status_code ?? null };
  }),
]);
export type CodexFailureReason = z.infer<typeof failureReasonSchema>;

const taskCompleteEventSchema = z.object({
  type: z.literal('task_complete'),
  error: z.object({ codex_error_info: failureReasonSchema.nullish().catch(null) }).nullish(),
});

const lineSchema = z.object({
  type: z.literal('event_msg'),
  payload: z.discriminatedUnion('type', [tokenCountEventSchema, taskCompleteEventSchema]),
});

const turnContextSchema = z.object({ type: z.literal('turn_context'), payload: z.object({ model: z.string() }) });

export interface CodexTokenCounts {
  readonly input: number;
  readonly output: number;
}

/** Maximum size of one read. The next read continues from there. */
const maxChunkBytes = 16 * 1024 * 1024;

/**
 * Tails the file in which the Codex CLI records a conversation. The file is the only structured source of token usage,
 * failure reasons and usage limits. The file also grows while the agent waits for a silent command, which shows that
 * the agent is alive.
 */
export class SessionLog {
  /** The number of model calls in this run. */
  callCount = 0;
  /** Why the last turn failed. Null if it did not fail, or if the CLI does not know. */
  failureReason: CodexFailureReason | null = null;
  /** The last reported usage windows of the subscription, by the model family that they cover. Null is the account. */
  readonly limitWindows = new Map<string | null, readonly LimitWindow[]>();
  /** The model family of the last reading. Null if it covers the account, or has no windows. */
  limitFamily: string | null = null;
  model: string | null = null;
  readonly #file: string;
  readonly #sessionDir: string;
  #offset = 0;
  #partialLine = Buffer.alloc(0);
  #totalTokens: CodexTokenCounts = { input: 0, output: 0 };
  #tokensAtResume: CodexTokenCounts = { input: 0, output: 0 };

  constructor(file: string, sessionDir: string) {
    this.#sessionDir = sessionDir;
    this.#file = file;
  }

  /** Opens the log of a resumed conversation, and skips its existing content. */
  static resume(file: string, sessionDir: string): SessionLog {
    const log = new SessionLog(file, sessionDir);
    while (log.poll());
    log.#tokensAtResume = log.#totalTokens;
    log.callCount = 0;
    log.failureReason = null;
    log.limitWindows.clear();
    log.limitFamily = null;
    log.model = null;
    return log;
  }

  /** The tokens used in this run. */
  get tokens(): CodexTokenCounts {
    return {
      input: this.#totalTokens.input - this.#tokensAtResume.input,
      output: this.#totalTokens.output - this.#tokensAtResume.output,
    };
  }

  /** When all full windows of `limitFamily` will have reset, in seconds since the epoch. Null if none is full. */
  get resetsAtSeconds(): number | null {
    const windows = this.limitWindows.get(this.limitFamily) ?? [];
    const resetTimes = windows.flatMap(({ used_percent, resets_at }) => (used_percent >= 100 ? (resets_at ?? []) : []));
    return resetTimes.length === 0 ? null : Math.max(...resetTimes);
  }

  /** Reads newly appended data. Returns whether there was any. */
  poll(): boolean {
    const chunk = this.#readChunk();
    if (chunk === null || chunk.length === 0) return false;
    const buffered = Buffer.concat([this.#partialLine, chunk]);
    const end = buffered.lastIndexOf('\n') + 1;
    this.#partialLine = buffered.length - end > maxChunkBytes ? Buffer.alloc(0) : Buffer.from(buffered.subarray(end));
    for (const line of buffered.toString('utf8', 0, end).split('\n')) this.#handleLine(line);
    return true;
  }

  /**
   * Reads the next chunk. The agent can replace this file, and the folders above it.
   */
  #readChunk(): Buffer | null {
    const fd = openRegularFile(this.#file, this.#sessionDir);
    if (fd === null) return null;
    try {
      const stats = fstatSync(fd);
      const chunk = Buffer.alloc(Math.min(maxChunkBytes, Math.max(0, stats.size - this.#offset)));
      const length = readSync(fd, chunk, 0, chunk.length, this.#offset);
      this.#offset += length;
      return chunk.subarray(0, length);
    } catch {
      return null;
    } finally {
      closeSync(fd);
    }
  }

  #handleLine(line: string): void {
    // Skip most lines without parsing: they hold the conversation itself.
    if (!/"type":"(?:token_count|task_complete|turn_context)"/.test(line.slice(0, 300))) return;
    this.model = parseJsonAs(turnContextSchema, line)?.payload.model ?? this.model;
    const event = parseJsonAs(lineSchema, line)?.payload;
    if (event === undefined) return;
    if (event.type === 'task_complete') {
      this.failureReason = event.error?.codex_error_info ?? null;
      return;
    }
    const { input_tokens: input, output_tokens: output } = event.info?.total_token_usage ?? {
      input_tokens: this.#totalTokens.input,
      output_tokens: this.#totalTokens.output,
    };
    // Count a call only if the totals changed: the CLI repeats them with each update of the plan's limits.
    if (output !== this.#totalTokens.output || input !== this.#totalTokens.input) this.callCount += 1;
    this.#totalTokens = { input, output };
    const limits = [event.rate_limits?.primary, event.rate_limits?.secondary].flatMap((limit) => limit ?? []);
    // ChatGPT's answer at the account's limit gives a reading without windows.
    this.limitFamily = limits.length === 0 ? null : codexFamilyOf(event.rate_limits?.limit_name);
    if (limits.length > 0) setBounded(this.limitWindows, this.limitFamily, limits, maxQuotaReadings);
  }
}
