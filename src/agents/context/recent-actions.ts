import { oneLine } from '../../base/lines.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { type AgentAction, actionLimits } from '../../protocol/values/attempt/attempt-details.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';

const maxCountedTexts = 100;

/** Counts the lines of an agent's progress, so that a failure can say what the agent did last, and how often. */
export class RecentActions {
  readonly #counts = new Map<string, number>();

  record(text: string): void {
    setBounded(this.#counts, text, (this.#counts.get(text) ?? 0) + 1, maxCountedTexts);
  }

  /** Lists the last different actions, oldest first. They are published, so `shorten` must take this PC's paths out. */
  listLast(shorten: (text: string) => string): readonly AgentAction[] {
    const actions = [...this.#counts]
      .slice(-actionLimits.count)
      .map(([text, count]) => ({ text: oneLine(shorten(secrets.redact(text)), actionLimits.length), count }));
    while (Buffer.byteLength(actions.map(({ text }) => text).join('')) > actionLimits.totalBytes) actions.shift();
    return actions;
  }
}
