import { compareBallots } from '../../../src/protocol/coordination/ballot.ts';
import type { Cut } from '../network/network.ts';
import type { Observation, ObservationOf, Observer } from '../observers/observation.ts';
import type { Random } from '../random.ts';
import type { World } from '../world.ts';
import type { FaultKind, FaultTraits } from './profile.ts';

/** Some runs have more faults than others, and so have some of their minutes. */
const intensities = [0.4, 1, 2.5] as const;
/** A killed process often restarts at once. */
const quickRestartShare = 0.4;
const quickMs = [5, 400] as const;
const ambushMs = [0.1, 300] as const;
/** The share of ambushes that use the fault that does most harm at that moment. */
const worstShare = 0.5;
/** Roughly as long as a grant. */
const stretchMs = [10_000, 120_000] as const;
const slowMsRange = [100, 4_000] as const;
/**
 * The most PCs that are cut off together, as if they shared a switch. Without this limit, a large mesh would almost
 * always be split in half by some cut.
 */
const mostTogether = 7;

/** Events after which something is in transit or half finished. */
const isCritical = (observation: Observation): observation is Critical =>
  observation.type === 'lease' ||
  observation.type === 'generation' ||
  observation.type === 'agent-started' ||
  observation.type === 'wants-grant' ||
  observation.type === 'granted' ||
  observation.type === 'limited' ||
  observation.type === 'agent-stopped' ||
  observation.type === 'register';
type Critical = ObservationOf<
  'lease' | 'generation' | 'agent-started' | 'agent-stopped' | 'wants-grant' | 'granted' | 'limited' | 'register'
>;

/** An elector has promised a ballot but has not accepted anything with it yet. */
const isPromise = ({ register: { promised, accepted } }: ObservationOf<'register'>): boolean =>
  promised !== null && (accepted === null || compareBallots(promised, accepted.version.ballot) > 0);

/** Causes random faults of peers and the network until it is called off. */
export class Faults implements Observer {
  readonly #world: World;
  readonly #traits: FaultTraits;
  readonly #random: Random;
  readonly #observer: Observer;
  readonly #cuts = new Map<number, Cut>();
  /** The peers that will come back. */
  #living: readonly string[];
  #cutsMade = 0;
  #over = false;

  constructor(world: World, traits: FaultTraits, random: Random, observer: Observer) {
    this.#world = world;
    this.#traits = traits;
    this.#random = random;
    this.#observer = observer;
    this.#living = world.names;
  }

  begin(): void {
    const meanMs = this.#traits.everyMs / this.#world.names.length / this.#random.pick(intensities);
    const next = (): void => {
      const waitMs = -Math.log(1 - this.#random.next()) * meanMs;
      this.#world.queue.after(waitMs, () => {
        if (this.#over) return;
        const running = this.#world.names.filter((name) => this.#world.isRunning(name));
        if (running.length > 0) this.#strike(this.#random.weighted(this.#traits.weights), this.#random.pick(running));
        next();
      });
    };
    next();
  }

  see(observation: Observation): void {
    if (observation.type === 'peer') this.#bringBack(observation);
    else if (!this.#over && isCritical(observation)) this.#mayAmbush(observation);
  }

  #mayAmbush(observation: Critical): void {
    const { weights } = this.#traits;
    const { share, worst } = this.#ambushOn(observation);
    if (!this.#random.chance(share)) return;
    const isWorst = worst !== null && weights[worst] > 0 && this.#random.chance(worstShare);
    if (!isWorst) this.#ambush(observation.peer, this.#random.weighted(weights));
    else this.#ambush(observation.peer, worst, worst === 'pause' ? this.#random.magnitude(...stretchMs) : undefined);
  }

  /** Votes are frequent, so few of them are ambushed. Other events are rare. */
  #ambushOn(observation: Critical): { readonly share: number; readonly worst: FaultKind | null } {
    const { ambushes, promiseAmbushes, grantAmbushes, sealAmbushes } = this.#traits;
    switch (observation.type) {
      case 'wants-grant':
      case 'granted':
        // A process that is stopped and continued may believe that its grant is still valid.
        return { share: grantAmbushes, worst: 'pause' };
      case 'lease':
        // A leader that has sent its seal stops leading, even if it never gets an answer.
        return observation.change === 'sealed'
          ? { share: sealAmbushes, worst: 'pause' }
          : { share: ambushes, worst: null };
      case 'register':
        // If a promise is ever forgotten, it is by a process that restarts before the promise has led to anything.
        return isPromise(observation) ? { share: promiseAmbushes, worst: 'kill' } : { share: ambushes, worst: null };
      default:
        return { share: ambushes, worst: null };
    }
  }

  /** Restarts stopped peers, some of them at once. */
  #bringBack({ peer, change }: ObservationOf<'peer'>): void {
    const isGone = change === 'left' || (change === 'crashed' && !this.#over);
    if (!isGone || !this.#living.includes(peer)) return;
    const isQuick = this.#over || this.#random.chance(quickRestartShare);
    const downMs = isQuick ? this.#random.magnitude(...quickMs) : this.#lastingMs();
    this.#world.queue.after(downMs, () => {
      if (this.#living.includes(peer) && !this.#world.isUp(peer)) this.#world.start(peer);
    });
  }

  /** The peer never comes back. */
  abandon(name: string): void {
    this.#living = this.#living.filter((one) => one !== name);
  }

  /** Ends all faults. Only `peers` stay alive. */
  callOff(peers: readonly string[]): void {
    this.#over = true;
    this.#living = peers;
    for (const id of [...this.#cuts.keys()]) this.#heal(id);
    this.#world.heal();
    for (const name of this.#world.names) {
      this.#world.resume(name);
      this.#world.wake(name);
      this.#world.spare(name);
      const isUp = this.#world.isUp(name);
      if (isUp && !peers.includes(name)) this.#world.kill(name);
      if (!isUp && peers.includes(name)) this.#world.start(name);
    }
  }

  /** Strikes between two steps, where a random fault would rarely hit. */
  #ambush(name: string, kind: FaultKind, lastingMs?: number): void {
    this.#world.queue.after(this.#random.magnitude(...ambushMs), () => {
      if (!this.#over && this.#world.isRunning(name)) this.#strike(kind, name, lastingMs);
    });
  }

  #strike(kind: FaultKind, name: string, lastingMs = this.#lastingMs()): void {
    switch (kind) {
      case 'kill':
        return this.#world.kill(name);
      case 'mid-step kill':
        return this.#world.doom(name, this.#random.next());
      case 'goodbye':
        return this.#world.leave(name);
      case 'pause':
        this.#world.pause(name);
        return this.#endOf(name, lastingMs, () => this.#world.resume(name));
      case 'sleep': {
        this.#world.sleep(name);
        const isNoticed = !this.#random.chance(this.#traits.unnoticed);
        return this.#endOf(name, this.#random.magnitude(...this.#traits.sleepMs), () =>
          this.#world.wake(name, isNoticed),
        );
      }
      case 'cut':
      case 'one-way cut':
      case 'slow':
        return this.#cut(kind, name, lastingMs);
    }
  }

  /** Ends the fault, but only in the same run of the process, since a later run has its own faults. */
  #endOf(name: string, afterMs: number, end: () => void): void {
    const incarnation = this.#world.incarnation(name);
    this.#world.queue.after(afterMs, () => {
      if (!this.#over && this.#world.incarnation(name) === incarnation) end();
    });
  }

  #cut(kind: 'cut' | 'one-way cut' | 'slow', name: string, lastingMs: number): void {
    const [some, others] = this.#sides(name);
    if (some.length === 0 || others.length === 0) return;
    this.#cutsMade += 1;
    const id = this.#cutsMade;
    const isLoud = kind === 'cut' && this.#random.chance(0.3);
    const slowMs = kind === 'slow' ? this.#random.magnitude(...slowMsRange) : null;
    this.#cuts.set(id, this.#world.cut(some, others, { oneWay: kind === 'one-way cut', loud: isLoud, slowMs }));
    this.#observer.see({ at: this.#world.nowMs, type: 'cut', id, kind, peers: some, others });
    this.#world.queue.after(lastingMs, () => this.#heal(id));
  }

  /** One PC and all others, two single PCs, or any two groups. */
  #sides(name: string): readonly [readonly string[], readonly string[]] {
    const others = this.#random.shuffled(this.#world.names.filter((other) => other !== name));
    switch (this.#random.pick(['one', 'pair', 'groups'] as const)) {
      case 'one':
        return [[name], others];
      case 'pair':
        return [[name], others.slice(0, 1)];
      case 'groups': {
        const size = this.#random.whole(0, Math.max(0, Math.min(mostTogether, others.length) - 1));
        return [[name, ...others.slice(0, size)], others.slice(size)];
      }
    }
  }

  #heal(id: number): void {
    const cut = this.#cuts.get(id);
    if (cut === undefined) return;
    this.#cuts.delete(id);
    this.#world.heal(cut);
    this.#observer.see({ at: this.#world.nowMs, type: 'healed', id });
  }

  #lastingMs(): number {
    return this.#random.magnitude(...this.#traits.lastingMs);
  }
}
