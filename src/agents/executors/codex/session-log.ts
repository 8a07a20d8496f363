import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
import { z } from 'zod';
import { parseAs } from '../../../base/parse-json.ts';
import { epochSeconds, tokenCount } from '../figures.ts';

const windowSchema = z.object({ used_percent: z.number(), resets_at: epochSeconds.nullish() });

const tokensSchema = z.object({
  type: z.literal('token_count'),
  info: z.object({ total_token_usage: z.object({ input_tokens: tokenCount, output_tokens: tokenCount }) }).nullish(),
  rate_limits: z.object({ primary: windowSchema.nullish(), secondary: windowSchema.nullish() }).nullish(),
});

/** Some reasons have details: `{"http_connection_failed": {"http_status_code": 401}}`. */
const reasonSchema = z.union([
  z.string().transform((name) => ({ name, status: null })),
  z.record(z.string(), z.object({ http_status_code: z.int().nullish() }).nullish()).transform((record) => {
    const [name = 'other', details] = Object.entries(record)[0] ?? [];
    return { name, status: details?.http_status_code ?? null };
  }),
]);
export type Reason = z.infer<typeof reasonSchema>;

const endSchema = z.object({
  type: z.literal('task_complete'),
  error: z.object({ codex_error_info: reasonSchema.nullish().catch(null) }).nullish(),
});

const lineSchema = z.object({
  type: z.literal('event_msg'),
  payload: z.discriminatedUnion('type', [tokensSchema, endSchema]),
});

const turnSchema = z.object({ type: z.literal('turn_context'), payload: z.object({ model: z.string() }) });

export interface Tokens {
  readonly input: number;
  readonly output: number;
}

/** In bytes. The rest of a longer part is read the next time. */
const maxPart = 16 * 1024 * 1024;

/**
 * Follows the file in which the CLI records a conversation. Only there, it says as data what each call of the model has
 * used, why a turn has failed, and when a plan's limit is reset. The file also grows while a command is silent that the
 * model still watches.
 */
export class SessionLog {
  /** The calls of the model in this run. */
  calls = 0;
  /** Why the last turn has failed; null if it has not, or if the CLI does not know. */
  reason: Reason | null = null;
  /** When the plan's limits that are used up are all reset, in seconds since the epoch. */
  resetsAtS: number | null = null;
  /** The plan's limits, as they were last reported. */
  windows: readonly z.infer<typeof windowSchema>[] = [];
  model: string | null = null;
  readonly #file: string;
  #read = 0;
  #rest = Buffer.alloc(0);
  #total: Tokens = { input: 0, output: 0 };
  #before: Tokens = { input: 0, output: 0 };

  constructor(file: string) {
    this.#file = file;
  }

  /** The log of a conversation that goes on. It tells only what is new. */
  static continued(file: string): SessionLog {
    const log = new SessionLog(file);
    while (log.update());
    log.#before = log.#total;
    log.calls = 0;
    log.reason = null;
    log.resetsAtS = null;
    log.windows = [];
    log.model = null;
    return log;
  }

  /** What the model has used in this run. */
  get tokens(): Tokens {
    return { input: this.#total.input - this.#before.input, output: this.#total.output - this.#before.output };
  }

  /** Reads what is new. Returns whether there was anything. */
  update(): boolean {
    const part = this.#next();
    if (part === null || part.length === 0) return false;
    const all = Buffer.concat([this.#rest, part]);
    const end = all.lastIndexOf('\n') + 1;
    this.#rest = all.length - end > maxPart ? Buffer.alloc(0) : Buffer.from(all.subarray(end));
    for (const line of all.toString('utf8', 0, end).split('\n')) this.#take(line);
    return true;
  }

  /** An agent can write to this file, so it may be anything. */
  #next(): Buffer | null {
    let file: number | null = null;
    try {
      file = openSync(this.#file, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW);
      const found = fstatSync(file);
      if (!found.isFile()) return null;
      const part = Buffer.alloc(Math.min(maxPart, Math.max(0, found.size - this.#read)));
      const length = readSync(file, part, 0, part.length, this.#read);
      this.#read += length;
      return part.subarray(0, length);
    } catch {
      return null;
    } finally {
      if (file !== null) closeSync(file);
    }
  }

  #take(line: string): void {
    // Most lines are the conversation itself.
    if (!/"type":"(?:token_count|task_complete|turn_context)"/.test(line.slice(0, 300))) return;
    this.model = parseAs(turnSchema, line)?.payload.model ?? this.model;
    const event = parseAs(lineSchema, line)?.payload;
    if (event === undefined) return;
    if (event.type === 'task_complete') {
      this.reason = event.error?.codex_error_info ?? null;
      return;
    }
    const { input_tokens: input, output_tokens: output } = event.info?.total_token_usage ?? {
      input_tokens: this.#total.input,
      output_tokens: this.#total.output,
    };
    // The CLI repeats the count when it has news of the plan's limits.
    if (output !== this.#total.output || input !== this.#total.input) this.calls += 1;
    this.#total = { input, output };
    const limits = [event.rate_limits?.primary, event.rate_limits?.secondary].flatMap((one) => one ?? []);
    this.windows = limits;
    const resets = limits.flatMap(({ used_percent, resets_at }) => (used_percent >= 100 ? (resets_at ?? []) : []));
    this.resetsAtS = resets.length === 0 ? null : Math.max(...resets);
  }
}
