import { defaultTiming } from '../../../../src/protocol/timing.ts';
import { type CommitId, type RunId, type TaskId, taskOfRun } from '../../../../src/protocol/values/ids.ts';
import { attemptOfRun, type Observation, type ObservationOf, type Observer } from '../../observers/observation.ts';
import type { Electorates, Report } from '../oracle.ts';

/**
 * One life of a branch, from its creation to its deletion. git itself cannot distinguish a second life from the first.
 */
interface Branch {
  readonly by: Map<CommitId, RunId | null>;
  readonly highestAttempts: Map<TaskId, number>;
}

/**
 * I3: at most one pull request exists per key and round, counting merged and closed ones, and a task never takes the one
 * of somebody else for its result. No push is accepted from an
 * attempt after that of a later one. Nobody else's commit is ever overwritten. No follow-up adds a commit to one that
 * already answers its event.
 */
export class ForgeFence implements Observer {
  readonly #report: Report;
  readonly #electorates: Electorates;
  readonly #branches = new Map<string, Branch>();
  /** By key and round: the numbers of the pull requests. */
  readonly #pulls = new Map<string, number[]>();
  /** By the number of a pull request: the key and round of the task that opened it, or null for others. */
  readonly #openers = new Map<number, string | null>();
  readonly #lastPulls = new Map<TaskId, { readonly at: number; readonly place: string }>();
  readonly #names = new Map<TaskId, string>();
  /** By task: its key and round, if it is a follow-up. */
  readonly #followUps = new Map<TaskId, string>();

  constructor(report: Report, electorates: Electorates) {
    this.#report = report;
    this.#electorates = electorates;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'record': {
        const { id, body } = observation.task;
        this.#names.set(id, `${body.key} ${body.round}`);
        if (body.source.type === 'pull') this.#followUps.set(id, `${body.key} ${body.round}`);
        return;
      }
      case 'pushed':
        if (observation.accepted) this.#onPush(observation);
        return;
      case 'branch-removed':
        this.#branches.delete(observation.place);
        return;
      case 'pull-opened':
        return this.#onPull(observation);
      case 'told-end':
        return this.#onEnd(observation);
      default:
    }
  }

  #onPush({ at, place, by, commit, parent, replaced }: ObservationOf<'pushed'>): void {
    const branch = this.#branches.get(place) ?? { by: new Map(), highestAttempts: new Map() };
    this.#branches.set(place, branch);
    if (by !== null) {
      const wrong = (text: string): void => this.#report({ invariant: 'I3', at, task: taskOfRun(by), text });
      const [task, attempt] = [taskOfRun(by), attemptOfRun(by)];
      const owner = replaced === null ? undefined : branch.by.get(replaced);
      if (
        replaced !== null &&
        parent !== replaced &&
        (owner === undefined || owner === null || taskOfRun(owner) !== task)
      )
        wrong(`attempt ${attempt} overwrites ${replaced.slice(-6)} on ${place}, which is somebody else's`);
      const highest = branch.highestAttempts.get(task) ?? 0;
      if (attempt < highest)
        wrong(`the push of attempt ${attempt} to ${place} is accepted after that of attempt ${highest}`);
      branch.highestAttempts.set(task, Math.max(highest, attempt));
      const followUp = this.#followUps.get(task);
      if (followUp !== undefined && owner && this.#followUps.get(taskOfRun(owner)) === followUp)
        wrong(`attempt ${attempt} adds a commit for ${followUp} to ${replaced?.slice(-6)}, which is for the same`);
    }
    branch.by.set(commit, by);
  }

  #onPull({ at, place, number, by }: ObservationOf<'pull-opened'>): void {
    const name = by === null ? null : this.#nameOf(taskOfRun(by));
    this.#openers.set(number, name);
    if (by === null || name === null) return;
    const pulls = [...(this.#pulls.get(name) ?? []), number];
    this.#pulls.set(name, pulls);
    const other = this.#lastPulls.get(taskOfRun(by));
    this.#lastPulls.set(taskOfRun(by), { at, place });
    // Each history grants for itself, and the forge refuses a second pull request only for the same branch.
    const isRace = other !== undefined && other.place !== place && at - other.at < defaultTiming.publishGrantMs;
    if (pulls.length < 2) return;
    const exception = isRace && this.#electorates.hasForked(taskOfRun(by)) ? 'fork-race' : null;
    const text = `attempt ${attemptOfRun(by)} opens #${number} for ${place}, but ${name} had #${pulls[0]}`;
    this.#report({ invariant: 'I3', at, task: taskOfRun(by), text, exception });
  }

  #onEnd({ at, task, state }: ObservationOf<'told-end'>): void {
    const number = state.phase.name === 'done' ? state.phase.result.pullRequest?.number : undefined;
    const opener = number === undefined ? undefined : this.#openers.get(number);
    if (opener === undefined || opener === this.#nameOf(task) || this.#followUps.has(task)) return;
    this.#report({ invariant: 'I3', at, task, text: `its result is #${number}, which is somebody else's` });
  }

  #nameOf(task: TaskId): string {
    return this.#names.get(task) ?? task;
  }
}
