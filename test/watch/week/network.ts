import { ForgeError } from '../../../src/forge/errors.ts';
import type { Random } from '../../sim/random.ts';
import { sleep } from './agents.ts';

/** Carries one request to the forge, and its answer back. `name` is the method that sends it. */
export type Wire = <T>(name: string, request: () => Promise<T>) => Promise<T>;

/** The longest delay of one request. */
export const maxDelayMs = 8_000;

const slotMs = 10_000;

/**
 * Now and then a request is slow, or it is lost on its way there or back. A fault belongs to a method and a slot of
 * time, and a slow request ends at a fixed time in its slot. So one more request shifts neither faults nor times.
 */
export class Network {
  hasFaults: boolean;
  requestCount = 0;
  readonly #random: Random;
  readonly #tell: (line: string) => void;

  constructor(random: Random, hasFaults: boolean, tell: (line: string) => void) {
    this.#random = random;
    this.hasFaults = hasFaults;
    this.#tell = tell;
  }

  /** Whether the fault of this name happens in the current slot. */
  strikes(name: string, share: number): boolean {
    return this.hasFaults && this.#streamOf(name).chance(share);
  }

  wire: Wire = async (name, request) => {
    this.requestCount += 1;
    if (!this.hasFaults) return request();
    const random = this.#streamOf(name);
    const dice = random.next();
    const delayMs = dice < 0.04 ? random.whole(100, maxDelayMs) - (performance.now() % slotMs) : 0;
    if (delayMs > 0) await sleep(delayMs);
    if (dice >= 0.005) return request();
    const hasEffect = random.chance(0.5);
    if (hasEffect) await request();
    this.#tell(`the request ${name} fails${hasEffect ? ' after it had its effect' : ''}`);
    throw new ForgeError('network', 'the forge does not answer', 'try again later', null);
  };

  #streamOf(name: string): Random {
    return this.#random.fork(`${Math.floor(performance.now() / slotMs)} ${name}`);
  }
}
