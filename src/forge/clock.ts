/**
 * The mesh compares the times of comments with those of tasks, and waits for minutes or days before some merges. So a PC
 * whose clock differs much from the forge's must leave the forge alone. Either clock may be the wrong one.
 */
import { type WallMs, wallMs } from '../protocol/values/ids.ts';
import { ForgeError, nullIfFailed } from './errors.ts';

/** A larger difference gets a warning. */
export const harmlessSkewMs = 60_000;
/** With a larger difference, a PC takes no tasks for the forge, and does not poll it. */
export const maxSkewMs = 5 * 60_000;

/** One response may come from a cache, or from one bad server of many. */
const sampleCount = 3;
/** Samples of the same two clocks differ by the time that their requests took. */
const sampleToleranceMs = 20_000;

/** What one response shows: this PC's clock is ahead by an amount between these two. */
interface Bounds {
  readonly minMs: number;
  readonly maxMs: number;
}

const nearestToZero = ({ minMs, maxMs }: Bounds): number => Math.max(0, minMs) + Math.min(0, maxMs);

/** Compares this PC's clock with the `Date` headers of the forge's responses. */
export class ForgeClock {
  #samples: readonly Bounds[] = Array(sampleCount).fill({ minMs: 0, maxMs: 0 });
  #offsetMs = 0;

  /** How far this PC's clock is ahead, or behind if negative. It is the least that the last responses have shown. */
  get aheadMs(): number {
    return this.#samples.map(nearestToZero).reduce((least, one) => (Math.abs(one) < Math.abs(least) ? one : least));
  }

  /**
   * Like `aheadMs`, but it stays the same while a recent response agrees with it. `aheadMs` varies by a second and more
   * with each response, which would reorder the times of tasks.
   */
  get offsetMs(): number {
    return this.#offsetMs;
  }

  /** Whether the newest response shows a larger difference than the responses before it. */
  get isInDoubt(): boolean {
    return this.#samples.slice(-1).some((newest) => Math.abs(nearestToZero(newest) - this.aheadMs) > sampleToleranceMs);
  }

  record(headers: Headers, sentAt: number, receivedAt: number): void {
    const date = Date.parse(headers.get('date') ?? '');
    if (Number.isNaN(date) || Number(headers.get('age')) > 0) return;
    // The forge has read its clock at some time during the request, and has dropped the fraction of the second.
    this.#samples = [...this.#samples.slice(1), { minMs: sentAt - date - 1_000, maxMs: receivedAt - date }];
    const isConfirmed = this.#samples.some(({ minMs, maxMs }) => minMs <= this.#offsetMs && this.#offsetMs <= maxMs);
    if (this.aheadMs === 0 || !isConfirmed) this.#offsetMs = Math.round(this.aheadMs);
  }
}

/** Returns the time by the forge's clock. Use it for all that is compared with the time of a comment or of a task. */
export const forgeTimeOf = ({ clock }: { readonly clock?: ForgeClock }, localMs: number = Date.now()): WallMs =>
  wallMs(localMs - (clock?.offsetMs ?? 0));

const clocks = new WeakMap<object, ForgeClock>();

/** All clients of one environment share a clock. `owner` is what they have in common. */
export function clockOf(owner: object): ForgeClock {
  return clocks.getOrInsertComputed(owner, () => new ForgeClock());
}

interface ServerWithClock {
  readonly name: string;
  readonly clock?: ForgeClock;
  fetchLoginName(): Promise<string>;
}

/** Returns how far this PC's clock is ahead. Call it after a request. It sends more only if that one has left a doubt. */
export async function confirmSkew(server: ServerWithClock): Promise<number> {
  for (let count = 1; count < sampleCount && server.clock?.isInDoubt; count += 1)
    await nullIfFailed(server.fetchLoginName());
  return server.clock?.aheadMs ?? 0;
}

export const isTooSkewed = (aheadMs: number): boolean => Math.abs(aheadMs) > maxSkewMs;

export class ClockSkewError extends ForgeError {
  readonly aheadMs: number;

  constructor(forgeName: string, aheadMs: number) {
    const problem = `this PC's clock is ${aheadMs > 0 ? 'ahead of' : 'behind'} ${forgeName}'s`;
    super('invalid', problem, 'correct the wrong clock', null);
    this.aheadMs = aheadMs;
  }
}

/** Call it after a request. @throws ClockSkewError */
export async function requireAgreeingClocks(server: ServerWithClock): Promise<void> {
  const aheadMs = await confirmSkew(server);
  if (isTooSkewed(aheadMs)) throw new ClockSkewError(server.name, aheadMs);
}
