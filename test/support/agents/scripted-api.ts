import type { Call } from '../messages-api/call.ts';
import type { Refusal, Reply, Script } from '../messages-api/script.ts';

/** A model's API over real HTTP that plays a script. */
export interface ScriptedApi extends AsyncDisposable {
  readonly url: string;
  /** Can be replaced at any time. */
  script: Script;
  /** The valid calls of the model, in order. */
  readonly calls: Call[];
  /** What the real API would have refused. */
  readonly objections: readonly string[];
  close(): Promise<void>;
}

/** How an API says that it does not answer. */
export interface Refusals {
  badKey(): Refusal;
  forbidden(): Refusal;
  noCredit(): Refusal;
  monthlyCap(): Refusal;
  rateLimited(retryAfterSeconds: number): Refusal;
  /** A 429 that names no usage limit and no reset. */
  throttled(): Refusal;
  overloaded(): Refusal;
  broken(): Refusal;
  /** The vendor's safeguards have flagged the conversation. */
  policy(): Reply;
  /** A plan's limit. `resetsAtSeconds` counts from the epoch. */
  usageLimit(resetsAtSeconds: number): Refusal;
  /** A plan's limit for one model family: Opus, or Codex Spark. */
  familyLimit(resetsAtSeconds: number): Refusal;
}

export interface ApiKind {
  readonly refusals: Refusals;
  /** `keys` are the accepted keys. Without it, every key is accepted. */
  start(script: Script, keys?: readonly string[]): Promise<ScriptedApi>;
}
