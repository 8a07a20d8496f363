import type { AgentHost } from '../pc/agents.ts';
import type { Clockwork } from '../queue.ts';
import type { Random } from '../random.ts';

/** The result of a request to the forge that failed, as far as the PC can tell. */
export const lost = Symbol('lost');

export type RequestKind = 'read' | 'push' | 'write';

/** The quality of the connection to the forge. */
export interface WireTraits {
  /** The share of pushes that take minutes. */
  readonly slowPushes: number;
  /** The share of requests whose answer is lost. Half of them were not carried out either. */
  readonly losses: number;
}

const soonMs = [50, 800] as const;
const pushMs = [200, 20_000] as const;
const slowPushMs = [20_000, 400_000] as const;
const writeMs = [100, 6_000] as const;
/** A request without an answer after this time has failed. */
const timeoutMs = 15_000;

type Pc = Pick<AgentHost, 'peer' | 'isAsleep' | 'after'>;

interface Request {
  /** It does not arrive. */
  stopped: boolean;
  /** The process that sent it is gone, and a new one may run on that PC. */
  orphaned: boolean;
}

/**
 * The connection from every PC to the forge. A request that was sent before its process died may still arrive, and so
 * may a push that was delayed by its PC's sleep. Nobody gets the answer then.
 */
export class Wire {
  offlinePcs: ReadonlySet<string> = new Set();
  readonly #queue: Pick<Clockwork, 'after'>;
  readonly #random: Random;
  readonly #underWay = new Map<string, Set<Request>>();
  #traits: WireTraits;

  constructor(queue: Pick<Clockwork, 'after'>, random: Random, traits: WireTraits) {
    this.#queue = queue;
    this.#random = random;
    this.#traits = traits;
  }

  calmDown(): void {
    this.#traits = { slowPushes: 0, losses: 0 };
  }

  request<T>(host: Pc, kind: RequestKind, carryOut: () => T, answer: (result: T | typeof lost) => void): void {
    if (this.offlinePcs.has(host.peer)) return host.after(this.#random.between(...soonMs), () => answer(lost));
    const request: Request = { stopped: false, orphaned: false };
    const all = this.#underWay.get(host.peer) ?? new Set();
    this.#underWay.set(host.peer, all.add(request));
    const isLost = this.#random.chance(this.#traits.losses);
    const arrives = !isLost || this.#random.chance(0.5);
    const arrive = (): void => {
      all.delete(request);
      if (request.stopped) return;
      const result = arrives ? carryOut() : lost;
      const afterMs = isLost ? timeoutMs : this.#random.between(...soonMs);
      if (!request.orphaned) host.after(afterMs, () => answer(isLost ? lost : result));
    };
    this.#queue.after(this.#travelMs(kind), () => {
      if (request.orphaned || !host.isAsleep() || this.#random.chance(0.5)) return arrive();
      // Half sent when the PC went to sleep. git continues a push after the sleep, but other writes are not repeated.
      if (kind === 'push') host.after(this.#random.between(...soonMs), arrive);
      else host.after(timeoutMs, () => answer(lost));
    });
  }

  /** The process is gone. What it had sent completely still arrives. */
  killed(peer: string): void {
    for (const request of this.#underWay.get(peer) ?? []) {
      request.orphaned = true;
      request.stopped = this.#random.chance(0.5);
    }
    this.#underWay.delete(peer);
  }

  #travelMs(kind: RequestKind): number {
    switch (kind) {
      case 'read':
        return this.#random.between(...soonMs);
      case 'write':
        return this.#random.magnitude(...writeMs);
      case 'push': {
        const [low, high] = this.#random.chance(this.#traits.slowPushes) ? slowPushMs : pushMs;
        return this.#random.magnitude(low, high);
      }
    }
  }
}
