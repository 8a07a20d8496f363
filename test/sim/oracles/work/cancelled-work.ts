import { isStop } from '../../../../src/peer/core/tasks/rounds.ts';
import { type TaskState, terminalPhaseOf } from '../../../../src/protocol/state.ts';
import { type BlobId, type RunId, type TaskId, taskOfRun } from '../../../../src/protocol/values/ids.ts';
import { attemptOfRun, type Observation, type Observer } from '../../observers/observation.ts';
import type { Electorates, IdOf, Report } from '../oracle.ts';

interface CancelledRun {
  readonly peer: string;
  readonly task: TaskId;
  /** The checkpoint that the run has made after the cancel. */
  blob?: BlobId;
  endedAt?: number;
}

/** Long enough for the end of the task to arrive, and for a slow disk. */
const patienceMs = 10_000;

/** I13: the worker of a task's last attempt, if it stays awake, records the checkpoint that it makes after a cancel. */
export class LastEditsKept implements Observer {
  readonly #report: Report;
  readonly #electorates: Electorates;
  readonly #idOf: IdOf;
  readonly #runs = new Map<RunId, CancelledRun>();
  /** By peer and task: the last end that the peer has shown. */
  readonly #ends = new Map<string, { readonly state: TaskState; readonly at: number }>();
  readonly #recorded = new Set<BlobId>();

  constructor(report: Report, electorates: Electorates, idOf: IdOf) {
    this.#report = report;
    this.#electorates = electorates;
    this.#idOf = idOf;
  }

  see(observation: Observation): void {
    const run = 'run' in observation ? this.#runs.get(observation.run) : undefined;
    switch (observation.type) {
      case 'agent-stopped': {
        const { peer, run: id, reason } = observation;
        if (reason === 'cancelled') this.#runs.set(id, { peer, task: taskOfRun(id) });
        break;
      }
      case 'told': {
        const { peer, report, at } = observation;
        if (run?.peer === peer && report.type === 'checkpoint') run.blob = report.checkpoint.blob;
        if (run?.peer === peer && report.type === 'stopped') run.endedAt = at;
        break;
      }
      case 'told-end':
        this.#ends.set(`${observation.peer} ${observation.task}`, observation);
        break;
      case 'salvage-kept':
        this.#recorded.add(observation.salvaged.saved.checkpoint.blob);
        break;
      case 'peer':
        for (const [id, { peer }] of this.#runs) if (peer === observation.peer) this.#runs.delete(id);
        break;
      default:
    }
    this.#judgeEndedRuns(observation.at);
  }

  #judgeEndedRuns(at: number): void {
    for (const [id, { peer, task, blob, endedAt = at }] of this.#runs) {
      const end = this.#ends.get(`${peer} ${task}`);
      if (end === undefined || at - Math.max(endedAt, end.at) < patienceMs) continue;
      this.#runs.delete(id);
      if (blob === undefined || this.#recorded.has(blob) || !isStop(terminalPhaseOf(end.state))) continue;
      const last = end.state.attempts.at(-1);
      if (last?.worker !== this.#idOf(peer) || last.number !== attemptOfRun(id)) continue;
      const text = `${peer} forgets the checkpoint that it has made after the cancel`;
      this.#report({ invariant: 'I13', at, task, text, exception: this.#electorates.exceptionFor(task) });
    }
  }
}
