/** What the usage windows of subscriptions cover. A window with an unknown name counts as one of the whole account. */
import { familyOf } from '../../protocol/values/attempt/model-family.ts';
import { modelPattern } from '../../protocol/values/names.ts';

export interface WindowScope {
  readonly minutes: number | null;
  readonly family: string | null;
}

const weekMinutes = 7 * 24 * 60;

const claudeWindows: ReadonlyMap<unknown, WindowScope> = new Map([
  ['five_hour', { minutes: 5 * 60, family: null }],
  ['seven_day', { minutes: weekMinutes, family: null }],
  ['seven_day_opus', { minutes: weekMinutes, family: 'opus' }],
  ['seven_day_sonnet', { minutes: weekMinutes, family: 'sonnet' }],
  ['seven_day_overage_included', { minutes: weekMinutes, family: 'fable' }],
]);

/** `name` is Claude Code's `rateLimitType`, or the header `anthropic-ratelimit-unified-representative-claim`. */
export const claudeWindowOf = (name: unknown): WindowScope =>
  claudeWindows.get(name) ?? { minutes: null, family: null };

/** Codex names a model's own limit after the model, as in `GPT-5.3-Codex-Spark`. The account's limit has no name. */
export const codexFamilyOf = (limitName: unknown): string | null =>
  typeof limitName === 'string' && modelPattern.test(limitName) ? (familyOf(limitName)?.name ?? null) : null;
