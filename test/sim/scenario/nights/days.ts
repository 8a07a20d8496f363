import { isTerminal } from '../../../../src/protocol/state.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../../observers/observation.ts';
import { isRecheckTask } from '../../oracles/money/rechecks.ts';
import type { Random } from '../../random.ts';
import type { World } from '../../world.ts';
import type { Household } from '../commuter/household.ts';
import type { CommuterRepository } from '../commuter/repository.ts';
import { drawModel } from '../vendor/vendors.ts';

const eveningShare = 0.05;
const interruptionMs = 12_000;
/** Longer than a PC waits for the others, so that it could take a task over before its first poll. */
const outageMs = [90_000, 240_000] as const;
const sampleEveryMs = 30_000;
/** A peer that has said goodbye exits within this time. */
const shutdownMs = 10_000;
const nightMs = 3 * 60_000;
/** The rest of a night passes only on the wall clocks. */
const skippedNightMs = 8 * 3_600_000;

/**
 * What happens to the PCs of a person who switches all of them off at night. They go off in any order and in any way,
 * with tasks in the queue. Any of them are on in the morning, and the laptop may be away for most of the day, also
 * without internet.
 */
export class NightsAndDays implements Observer {
  readonly #world: World;
  readonly #random: Random;
  readonly #models: Random;
  readonly #setOnline: Household['setOnline'];
  readonly #observer: Observer;
  readonly #repository: CommuterRepository;
  readonly #dayMs: number;
  readonly #takenOver = new Set<TaskId>();
  #cuts = 0;
  #comeHome: (() => void) | null = null;
  #notes = 0;
  #eveningAt = 0;

  constructor({ world, random, observers, repository, setOnline }: Household, dayMs: number) {
    this.#world = world;
    this.#random = random('days');
    this.#models = random('models');
    this.#observer = observers;
    this.#setOnline = setOnline;
    this.#repository = repository;
    this.#dayMs = dayMs;
    this.#sample();
  }

  /** The worst moment for the other PCs to come on, or for the laptop to come home, is right after a takeover. */
  see(observation: Observation): void {
    if (observation.at + interruptionMs >= this.#eveningAt) return;
    if (observation.type === 'agent-started' && this.#takenOver.delete(observation.job.task.id)) {
      // The agent has saved nothing yet, and its checkpoint may be older than that of the other PCs.
      if (observation.job.saved !== null && this.#random.chance(0.5))
        this.#world.queue.after(0, () => this.switchAllOn());
    }
    if (observation.type !== 'taken-over') return;
    this.#takenOver.add(observation.task);
    const soon = (action: () => void) => this.#world.queue.after(this.#random.between(0, interruptionMs), action);
    if (this.#random.chance(0.15)) soon(() => this.switchAllOn());
    if (this.#random.chance(0.1)) soon(() => this.#comeHome?.());
  }

  /** Runs a day, from a morning with some of the PCs until the end of its night. */
  runDay(issues: number): void {
    const { names } = this.#world;
    this.#eveningAt = this.#world.nowMs + (1 - eveningShare) * this.#dayMs;
    if (this.#random.chance(0.25)) this.#repository.beginOutage(this.#random.between(...outageMs));
    const first = this.#random.pick(names);
    const share = this.#random.pick([0, 0, 0.3, 0.6]);
    for (const name of names) {
      const isEarly = name === first || this.#random.chance(share);
      if (isEarly) this.#after(0, 0.02, () => this.#switchOn(name));
      else if (this.#random.chance(0.6)) this.#after(0.05, 0.9, () => this.#switchOn(name));
    }
    const morningIssues = this.#random.whole(0, Math.floor((2 * issues) / 3));
    const labelledAt = this.#random.between(0.02, 0.45);
    this.#after(labelledAt, labelledAt, () => this.#label(morningIssues));
    if (this.#random.chance(0.6)) this.#after(labelledAt + 0.02, labelledAt + 0.04, () => this.#leaveHome());
    this.#after(0, 0.06, () => this.#steer());
    this.#after(0, 0.9, () => this.#steer());
    this.#after(0.6, 1, () => this.#requestChange());
    this.#world.runFor((1 - eveningShare) * this.#dayMs);
    this.runEvening(issues - morningIssues);
  }

  /** Labels issues shortly before all PCs go off, and runs the night. */
  runEvening(issues: number): void {
    this.#after(0, 0.6 * eveningShare, () => this.#label(issues));
    this.#after(0, eveningShare, () => this.#steer());
    this.#world.runFor(eveningShare * this.#dayMs);
    this.#switchAllOff();
    if (this.#random.chance(0.5)) this.#repository.closeIssue(this.#observer);
    this.#world.runFor(nightMs);
    this.#world.leap(skippedNightMs);
  }

  switchAllOn(): void {
    for (const name of this.#world.names) this.#switchOn(name);
  }

  #after(low: number, high: number, action: () => void): void {
    this.#world.queue.after(this.#random.between(low, high) * this.#dayMs, action);
  }

  #label(count: number): void {
    for (let issue = 0; issue < count; issue += 1) this.#repository.label(drawModel(this.#models));
  }

  #switchOn(name: string): void {
    if (this.#world.isUp(name)) this.#world.wake(name);
    else this.#world.start(name);
  }

  #switchAllOff(): void {
    const world = this.#world;
    const isPowerCut = this.#random.chance(0.2);
    for (const name of this.#random.shuffled(world.names.filter((one) => world.isRunning(one)))) {
      const way = isPowerCut ? 'power' : this.#random.pick(['shutdown', 'shutdown', 'lid', 'power']);
      if (way === 'lid') world.sleep(name);
      if (way === 'shutdown') {
        world.leave(name);
        world.runFor(shutdownMs);
      }
      if (way !== 'lid' && world.isUp(name)) world.kill(name);
      if (isPowerCut) continue;
      if (this.#random.chance(0.2)) this.#steer();
      world.runFor(this.#random.magnitude(1_000, 120_000));
    }
  }

  /** The laptop is back before the day ends. */
  #leaveHome(): void {
    const [laptop = '', ...others] = this.#world.names;
    const peers = [laptop];
    this.#cuts += 1;
    const id = this.#cuts;
    const cut = this.#world.cut(peers, others);
    this.#observer.see({ at: this.#world.nowMs, type: 'cut', id, kind: 'cut', peers, others });
    let isOffline = this.#random.chance(0.4);
    const goOnline = (): void => {
      if (isOffline) this.#setOnline(laptop, true);
      isOffline = false;
    };
    if (isOffline) this.#setOnline(laptop, false);
    this.#after(0.02, 0.4, goOnline);
    this.#comeHome = () => {
      this.#comeHome = null;
      goOnline();
      this.#world.heal(cut);
      this.#observer.see({ at: this.#world.nowMs, type: 'healed', id });
    };
    this.#after(0.1, 0.45, () => this.#comeHome?.());
  }

  /** The person cancels a task, or writes to its agent, on any PC that is on. */
  #steer(): void {
    const world = this.#world;
    const choices = world.names.flatMap((name) => this.#listOpenTasks(name).map(({ task }) => ({ name, task })));
    if (choices.length === 0) return;
    const { name, task } = this.#random.pick(choices);
    this.#notes += 1;
    const note = { key: `note-${this.#notes}`, by: null, at: world.wallMs(name), text: `Note ${this.#notes}` };
    // A recheck has no agent to write to.
    if (this.#random.chance(0.4) || isRecheckTask(task))
      world.command(name, { type: 'cancel', task: task.id, reason: 'a person asked' });
    else world.command(name, { type: 'note', task: task.id, note });
  }

  /** The person asks in a terminal for more work on a pull request. */
  #requestChange(): void {
    const world = this.#world;
    const choices = world.names.flatMap((name) =>
      (world.isRunning(name) ? world.tasks(name) : [])
        .filter(
          ({ task, state }) => task.body.source.type === 'pull' && !isRecheckTask(task) && state.phase.name === 'done',
        )
        .filter(({ task }) => world.rounds(name, task.body.key).every(({ round }) => round === 1))
        .map(({ task }) => ({ name, task })),
    );
    if (choices.length === 0) return;
    const { name, task } = this.#random.pick(choices);
    world.retry(name, task.id, { words: 'Use cents.' });
  }

  #listOpenTasks(name: string) {
    return this.#world.isRunning(name) ? this.#world.tasks(name).filter(({ state }) => !isTerminal(state)) : [];
  }

  #sample(): void {
    this.#world.queue.after(sampleEveryMs, () => this.#sample());
    for (const peer of this.#world.names)
      this.#observer.see({ at: this.#world.nowMs, peer, type: 'shows-open-tasks', tasks: this.#listOpenTasks(peer) });
  }
}
