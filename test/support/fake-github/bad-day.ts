import { Random } from '../../sim/random.ts';

/** `isApplied`: GitHub carries the request out, and only its answer is an error. */
export interface WrongAnswer {
  readonly status: number;
  readonly message: string;
  readonly isApplied: boolean;
}

interface Burst {
  /** Null for all operations. */
  readonly operation: string | null;
  readonly answer: WrongAnswer;
  readonly until: number;
}

const refusals: readonly WrongAnswer[] = [
  { status: 401, message: 'Bad credentials', isApplied: false },
  { status: 403, message: 'Forbidden', isApplied: false },
  { status: 404, message: 'Not Found', isApplied: false },
];

const maxBurstMs = 55_000;
/** Bursts that follow each other without a pause would be one longer burst. */
const pauseBetweenBurstsMs = { min: 2 * 60_000, max: 6 * 60_000 };

/**
 * Decides which requests get a wrong answer. Besides `share` of all requests, which get a 401, 403, 404 or 5xx, every few
 * minutes a burst of under a minute refuses all requests, or all those for one operation.
 */
export class BadDay {
  /** The number of wrong answers so far. */
  count = 0;
  readonly #random: Random;
  readonly #share: number;
  readonly #now: () => number;
  #burst: Burst | null = null;
  #nextBurstAt: number;

  constructor(seed: number, share: number, now: () => number) {
    this.#random = new Random(seed);
    this.#share = share;
    this.#now = now;
    this.#nextBurstAt = now() + this.#random.between(0, pauseBetweenBurstsMs.min);
  }

  /** Returns null if this request gets its right answer. */
  draw(operation: string): WrongAnswer | null {
    const answer = this.#findBurstAnswer(operation) ?? (this.#random.chance(this.#share) ? this.#drawAnswer() : null);
    if (answer !== null) this.count += 1;
    return answer;
  }

  #drawAnswer(): WrongAnswer {
    const random = this.#random;
    if (random.chance(0.75)) return random.pick(refusals);
    return { status: random.pick([500, 502, 503]), message: 'Server Error', isApplied: random.chance(0.5) };
  }

  #findBurstAnswer(operation: string): WrongAnswer | null {
    const [random, now] = [this.#random, this.#now()];
    // A burst starts at any request, and not only at the first one of a poll.
    if (now >= this.#nextBurstAt && random.chance(0.05)) {
      const until = now + random.between(1_000, maxBurstMs);
      this.#burst = { operation: random.chance(0.5) ? operation : null, answer: random.pick(refusals), until };
      this.#nextBurstAt = until + random.between(pauseBetweenBurstsMs.min, pauseBetweenBurstsMs.max);
    }
    const burst = this.#burst;
    return burst !== null && now < burst.until && (burst.operation ?? operation) === operation ? burst.answer : null;
  }
}
