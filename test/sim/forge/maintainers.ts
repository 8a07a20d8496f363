import type { Task } from '../../../src/protocol/record.ts';
import type { Observation, Observer } from '../observers/observation.ts';
import { placeOf } from '../oracles/oracle.ts';
import type { Clockwork } from '../queue.ts';
import type { Random } from '../random.ts';
import type { VirtualForge } from './forge.ts';

/** What people do with the mesh's results, as shares of pull requests or tasks. */
export interface MaintainerTraits {
  readonly merges: number;
  readonly closes: number;
  /** The share of branches that are deleted after their pull request has ended. */
  readonly removals: number;
  /** The share with a person's own commits on a branch of the mesh. */
  readonly ownCommits: number;
  /** The share of commits on a pull request whose checks fail. */
  readonly redChecks: number;
  /** The share of commits on a pull request after which a reviewer comments. */
  readonly comments: number;
  /** The share whose branch's name was used for an earlier pull request, by a person or another mesh. */
  readonly oldPulls: number;
  /** The share with rules that refuse the mesh's pushes to a repository for a while. */
  readonly rules: number;
}

/**
 * Nobody ends a pull request within a minute of its opening. GitHub has no compare-and-swap for pull requests, so a
 * delayed request could then open a second one, whatever the client does.
 */
const reviewMs = [60_000, 600_000] as const;
const checksMs = [2_000, 60_000] as const;
const tidyMs = [500, 60_000] as const;
const ruleMs = [10_000, 180_000] as const;

/** The people at the forge. They know nothing about the mesh. */
export class Maintainers implements Observer {
  readonly #queue: Clockwork;
  readonly #random: Random;
  readonly #forge: VirtualForge;
  #traits: MaintainerTraits;

  constructor(queue: Clockwork, random: Random, forge: VirtualForge, traits: MaintainerTraits) {
    this.#queue = queue;
    this.#random = random;
    this.#forge = forge;
    this.#traits = traits;
  }

  calmDown(): void {
    this.#traits = {
      merges: 0,
      closes: 0,
      removals: 0,
      ownCommits: 0,
      redChecks: 0,
      comments: 0,
      oldPulls: 0,
      rules: 0,
    };
    this.#forge.allowAll();
  }

  see(observation: Observation): void {
    if (observation.type === 'pull-opened' && observation.by === null) return;
    if (observation.type === 'pull-opened') this.#onPull(observation.number);
    if (observation.type === 'pull-opened' || (observation.type === 'pushed' && observation.accepted))
      this.#onCommit(observation.place);
    if (observation.type === 'pull-ended') this.#onEnd(observation.place);
    if (observation.type === 'agent-started') this.#onWork(observation.job.task);
  }

  #onPull(number: number): void {
    const luck = this.#random.next();
    const isSquashed = this.#random.chance(0.5);
    const atMs = this.#random.magnitude(...reviewMs);
    const { merges, closes } = this.#traits;
    const pull = this.#forge.pull(number);
    if (pull === undefined || luck >= merges + closes) return;
    this.#queue.after(atMs, () => (luck < merges ? this.#forge.merge(pull, isSquashed) : this.#forge.close(pull)));
  }

  /** A pull request is new or has a new commit. */
  #onCommit(place: string): void {
    const pull = this.#forge.pullsFrom(place).find(({ state }) => state === 'open');
    if (pull === undefined) return;
    const { head } = pull;
    const random = this.#random.fork(`checks ${head}`);
    const [checksAtMs, commentAtMs] = [random.magnitude(...checksMs), random.magnitude(...checksMs)];
    if (random.chance(this.#traits.redChecks)) this.#queue.after(checksAtMs, () => this.#forge.failChecks(head));
    if (random.chance(this.#traits.comments)) this.#queue.after(commentAtMs, () => this.#forge.comment(pull));
  }

  #onEnd(place: string): void {
    if (!this.#random.chance(this.#traits.removals)) return;
    this.#queue.after(this.#random.magnitude(...tidyMs), () => this.#forge.removeByHand(place));
  }

  #onWork(task: Task): void {
    const random = this.#random.fork(`rule ${task.id}`);
    if (random.chance(this.#traits.rules)) {
      this.#forge.forbid(placeOf(task));
      this.#queue.after(random.magnitude(...ruleMs), () => this.#forge.allow(placeOf(task)));
    }
    const isNew = this.#forge.tip(placeOf(task)) === null && this.#forge.pullsFrom(placeOf(task)).length === 0;
    const past = this.#random.fork(`past ${task.id}`);
    if (isNew && past.chance(this.#traits.oldPulls)) this.#forge.addOldPull(placeOf(task), past.chance(0.5));
    if (!this.#random.chance(this.#traits.ownCommits)) return;
    this.#queue.after(this.#random.magnitude(...tidyMs), () => this.#forge.pushByHand(placeOf(task)));
  }
}
