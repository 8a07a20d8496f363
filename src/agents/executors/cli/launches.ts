import { remainingUsd } from '../../../protocol/values/money.ts';
import type { ExecutorContext, ExecutorEvent, NoteChannel } from '../executor.ts';
import { UsageTotals } from '../usage-totals.ts';

/** What the launches of one run share: the budget, the usage, and the notes that the agent has received. */
export class Launches {
  /** A new conversation needs these again, because the channel delivers each note once. */
  readonly deliveredNotes: string[] = [];
  readonly #context: ExecutorContext;
  readonly #onEvent: (event: ExecutorEvent) => void;
  readonly #usage = new UsageTotals();

  constructor(context: ExecutorContext, onEvent: (event: ExecutorEvent) => void) {
    this.#context = context;
    this.#onEvent = onEvent;
  }

  /** A CLI counts its usage from zero at each launch. */
  readonly onEvent = (event: ExecutorEvent): void =>
    this.#onEvent(event.type === 'usage' ? this.#usage.update(event) : event);

  /** Returns the context of the next launch, with the time and the budget that remain. */
  next(wallMs: number): ExecutorContext {
    this.#usage.endRun();
    const { spentUsd } = this.#usage;
    const { limits, noteChannel } = this.#context;
    return {
      ...this.#context,
      ...(noteChannel && { noteChannel: this.#recordNotes(noteChannel) }),
      limits: {
        ...limits,
        wallMs,
        costUsd: limits.costUsd === null ? null : remainingUsd(limits.costUsd, spentUsd),
        billedUsd: remainingUsd(limits.billedUsd, spentUsd),
      },
    };
  }

  #recordNotes(channel: NoteChannel): NoteChannel {
    const textByKey = new Map<string, string>();
    return {
      subscribe: (listener) =>
        channel.subscribe((note) => {
          textByKey.set(note.key, note.text);
          listener(note);
        }),
      acknowledge: (key) => {
        this.deliveredNotes.push(textByKey.get(key) ?? '');
        channel.acknowledge(key);
      },
    };
  }
}
