import type { Job } from '../../../../src/protocol/agent.ts';
import { type RunId, taskOfRun } from '../../../../src/protocol/values/ids.ts';
import { attemptOfRun, type Observation, type ObservationOf, type Observer } from '../../observers/observation.ts';
import type { GrowingRegisters } from '../election/registers.ts';
import { isConflictTask, isRecheckTask } from '../money/rechecks.ts';
import type { IdOf, Report } from '../oracle.ts';

/**
 * I6: no attempt starts on the side of a partition without a majority of its electorate. Every started attempt was
 * assigned to this peer on the disks of a majority, and is started only once. It gets a publish grant only after a
 * majority has stored that it publishes, so that the next leader waits for that grant to expire.
 */
export class QuorateAttempts implements Observer {
  readonly #report: Report;
  readonly #registers: GrowingRegisters;
  readonly #idOf: IdOf;
  readonly #starters = new Map<RunId, string>();

  constructor(report: Report, registers: GrowingRegisters, idOf: IdOf) {
    this.#report = report;
    this.#registers = registers;
    this.#idOf = idOf;
  }

  see(observation: Observation): void {
    if (observation.type === 'agent-started') this.#onStart(observation);
    if (observation.type === 'granted') this.#onGrant(observation);
  }

  #onGrant({ at, peer, run }: ObservationOf<'granted'>): void {
    const [task, attempt] = [taskOfRun(run), attemptOfRun(run)];
    if (this.#registers.committed(task).some(({ phase }) => phase.name === 'publishing' && phase.attempt === attempt))
      return;
    const text = `${peer} may publish attempt ${attempt}, which no majority knows`;
    this.#report({ invariant: 'I6', at, task, text });
  }

  #onStart({ at, peer, job }: ObservationOf<'agent-started'>): void {
    const task = job.task.id;
    const worker = this.#idOf(peer);
    const isCommitted = this.#registers
      .committed(task)
      .some(({ attempts }) => attempts.some((one) => one.number === job.attempt && one.worker === worker));
    if (!isCommitted) {
      const text = `${peer} starts attempt ${job.attempt}, which no majority has assigned to it`;
      this.#report({ invariant: 'I6', at, task, text });
    }
    const before = this.#starters.get(job.run);
    if (before !== undefined)
      this.#report({
        invariant: 'I6',
        at,
        task,
        text: `${peer} starts attempt ${job.attempt}, which ${before} has already started`,
      });
    this.#starters.set(job.run, peer);
  }
}

/**
 * I7: no peer runs more attempts than its capacity, apart from one recheck or conflict in its extra slot. That one has no
 * agent and no money. A PC without a capacity, or with a GPU, has no extra slot.
 */
export class WithinCapacity implements Observer {
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = report;
  }

  see(observation: Observation): void {
    if (observation.type !== 'agent-started') return;
    const {
      at,
      peer,
      job,
      running,
      capacity,
      extraSlots: { used, available } = { used: 0, available: 0 },
    } = observation;
    const wrong = (text: string): void =>
      this.#report({ invariant: 'I7', at, task: job.task.id, text: `${peer} ${text}` });
    if (running > capacity) wrong(`runs ${running} attempts, but has a capacity of ${capacity}`);
    if (used > available) wrong(`uses ${used} extra slots, but has ${available}`);
    if (job.isInExtraSlot && !isFreeOfAgents(job)) wrong('gives its extra slot to work that may start an agent');
  }
}

const isFreeOfAgents = ({ task, agent, isUnfunded, spendableUsd }: Job): boolean =>
  agent === undefined && (isRecheckTask(task) || (isConflictTask(task) && isUnfunded === true && spendableUsd === 0));
