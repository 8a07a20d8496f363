import type { AgentReport, Job, PublishStep, RepositoryFitness, StopReason } from '../../../src/protocol/agent.ts';
import type { Repository } from '../../../src/protocol/task/repository.ts';
import type { Note } from '../../../src/protocol/values/attempt/notes.ts';
import type { BlobId, Now, RunId } from '../../../src/protocol/values/ids.ts';
import type { ObservationOf } from '../observers/observation.ts';
import type { Wanted } from './copies.ts';
import {
  type AgentScript,
  type PublishScript,
  publishesAtOnce,
  quickAgent,
  type StopScript,
  stopsAtOnce,
} from './script.ts';

/** What virtual agents need from their PC. */
export interface AgentHost {
  readonly peer: string;
  clocks(): Now;
  isAsleep(): boolean;
  /**
   * Runs the action after this time on this PC's clock, if the process is still alive. If it is stopped then, the
   * action waits until it continues.
   */
  after(ms: number, action: () => void): void;
  /** Fetches the checkpoint of an earlier attempt, if a peer has it. */
  fetch(wanted: Wanted, resume: (isHere: boolean) => void): void;
  wentOn(run: RunId, blob: BlobId): void;
  /** The agent's cost has increased by this much, in USD. The core learns of it only from the reports. */
  spent(run: RunId, usd: number): void;
  checked?(checks: Omit<ObservationOf<'checked'>, 'at' | 'peer' | 'type'>): void;
  /** A reported checkpoint is already on this PC. The last report of a run is its end. */
  report(run: RunId, report: AgentReport): void;
}

/** The agent side of all PCs: the contract of `AgentRunner` in virtual time. */
export interface VirtualAgents {
  start(host: AgentHost, job: Job): void;
  publish(host: AgentHost, job: Job, step: PublishStep, validMs: number): void;
  tell(host: AgentHost, job: Job, note: Note): void;
  stop(host: AgentHost, job: Job, reason: StopReason): void;
  /** The process is gone, together with everything that it ran. */
  killed(peer: string): void;
  fitness(peer: string, repository: Repository): RepositoryFitness;
}

/** Agents whose reports a test has scripted. */
export class ScriptedAgents implements VirtualAgents {
  readonly #agent: AgentScript;
  readonly #publish: PublishScript;
  readonly #stop: StopScript;
  readonly #heard = new Map<RunId, readonly string[]>();

  constructor(
    agent: AgentScript = quickAgent,
    publish: PublishScript = publishesAtOnce,
    stop: StopScript = stopsAtOnce,
  ) {
    this.#agent = agent;
    this.#publish = publish;
    this.#stop = stop;
  }

  start(host: AgentHost, job: Job): void {
    this.#say(host, job, this.#agent(job, host.peer));
  }

  publish(host: AgentHost, job: Job, step: PublishStep): void {
    const outcome = this.#publish(job, step, host.peer);
    if (outcome === null) return;
    const [afterMs, report] = outcome;
    host.after(afterMs, () => host.report(job.run, report));
  }

  /** Hears everything at once. */
  tell(host: AgentHost, { run, notes = [] }: Job, { key }: Note): void {
    const heard = [...(this.#heard.get(run) ?? notes.map((note) => note.key)), key];
    this.#heard.set(run, heard);
    host.after(0, () => host.report(run, { type: 'heard', keys: heard }));
  }

  stop(host: AgentHost, job: Job, reason: StopReason): void {
    this.#say(host, job, this.#stop(job, reason, host.peer));
  }

  killed(): void {}

  fitness(): RepositoryFitness {
    return { noAccess: null, warm: false };
  }

  #say(host: AgentHost, { run }: Job, reports: ReturnType<AgentScript>): void {
    let at = 0;
    for (const [afterMs, report] of reports) {
      at += afterMs;
      host.after(at, () => host.report(run, report));
    }
  }
}
