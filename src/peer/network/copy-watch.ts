import type { Hello, ProcessInstance } from '../../protocol/mesh/hello.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { keepNewest } from '../../protocol/values/keep-newest.ts';
import { socketAddress } from './address.ts';
import type { ConnectionObstacle } from './obstacles.ts';

/** A copy that runs takes the neighbour's link again and again. */
const forgottenMs = 60_000;
/** Commands on PCs without a running peer come with a new identity each time. */
const peersKept = 1_000;

/** Who is let in, and what they have said. */
interface Greetings {
  accept(from: PeerId, hello: Uint8Array): string | null;
  /** The last hello that was accepted. */
  helloOf(peer: PeerId): Hello | null;
}

/**
 * Finds out from what neighbours say whether another process runs with this peer's identity. Multicast shows that at
 * once, but many networks between PCs have none.
 */
export class CopyWatch {
  readonly #startedAt: number;
  readonly #greetings: Greetings;
  /** Neighbours that have accepted this process since they last named another one. */
  readonly #accepted = new Map<PeerId, true>();
  /**
   * When the process that each neighbour named last was started. After this peer was started again, a neighbour may greet
   * on two connections at once, and still name the run before. Each neighbour does that once, so the second time counts.
   */
  readonly #named = new Map<PeerId, number>();
  #found: { readonly run: ProcessInstance; readonly at: number } | null = null;

  /** `startedAt`: when this process started. */
  constructor(startedAt: number, greetings: Greetings) {
    this.#startedAt = startedAt;
    this.#greetings = greetings;
  }

  /** This peer's hello for a neighbour, which also says whom this peer has met as that one. */
  completed(hello: Hello, to: PeerId): Hello {
    const host = hello.advert.addresses.map(socketAddress).find((socket) => socket !== null)?.host ?? 'unknown';
    const met = this.#greetings.helloOf(to)?.run;
    return { ...hello, run: { startedAt: this.#startedAt, host }, ...(met && { met }) };
  }

  /** Null if the neighbour is accepted, otherwise the reason for the refusal. */
  accept(from: PeerId, hello: Uint8Array, now: number = performance.now()): string | null {
    const refusal = this.#greetings.accept(from, hello);
    const met = refusal === null ? this.#greetings.helloOf(from)?.met : undefined;
    if (met === undefined || met.startedAt === this.#startedAt || !this.#accepted.delete(from)) return refusal;
    if (this.#named.get(from) === met.startedAt) this.#found = { run: met, at: now };
    keepNewest(this.#named, from, met.startedAt, peersKept);
    return refusal;
  }

  accepted(by: PeerId): void {
    keepNewest(this.#accepted, by, true, peersKept);
  }

  /** Adds the copy to what the network has found, unless that contains it. */
  added(found: readonly ConnectionObstacle[], now: number = performance.now()): readonly ConnectionObstacle[] {
    const copy = this.#found;
    if (copy === null || now - copy.at >= forgottenMs) return found;
    if (found.some(({ type }) => type === 'copied-identity')) return found;
    const { host, startedAt } = copy.run;
    return [...found, { type: 'copied-identity', host, mustStop: startedAt < this.#startedAt }];
  }
}
