import { readClocks } from '../../../src/peer/driver.ts';
import type {
  AgentReport,
  AgentRunner,
  Job,
  PublishStep,
  RepositoryFitness,
  StopReason,
} from '../../../src/protocol/agent.ts';
import { defaultTiming } from '../../../src/protocol/timing.ts';
import type { Note } from '../../../src/protocol/values/attempt/notes.ts';
import { dayOf } from '../../../src/protocol/values/days.ts';
import type { RunId } from '../../../src/protocol/values/ids.ts';
import type { Workers } from '../../../test/sim/forge/workers.ts';
import type { Observation } from '../../../test/sim/observers/observation.ts';
import type { AgentHost } from '../../../test/sim/pc/agents.ts';

interface Running {
  readonly job: Job;
  readonly report: (report: AgentReport) => void;
}

type Seen<Type extends Observation['type']> = Omit<Extract<Observation, { type: Type }>, 'at' | 'peer'>;
/** What the oracles see of one peer's agents. */
export type AgentObservation = Seen<'agent-started'> | Seen<'agent-ended'> | Seen<'wants-grant'> | Seen<'granted'>;

export interface AgentObserver {
  nowMs(): number;
  see(seen: AgentObservation): void;
}

/** The simulator's agents, which work for one real peer in real time. */
export class LiveAgents implements AgentRunner {
  readonly #peer: string;
  readonly #workers: Workers;
  readonly #observer: AgentObserver;
  readonly #running = new Map<RunId, Running>();
  readonly #timers = new Set<NodeJS.Timeout>();

  constructor(peer: string, workers: Workers, observer: AgentObserver) {
    this.#peer = peer;
    this.#workers = workers;
    this.#observer = observer;
  }

  start(job: Job, report: Running['report']): void {
    this.#running.set(job.run, { job, report });
    const { wallMs } = readClocks();
    const funds = { wallMs, day: dayOf(wallMs, defaultTiming.budgetDayMs), dailyUsd: null };
    this.#observer.see({ type: 'agent-started', job, running: this.#running.size, capacity: 1, ...funds });
    this.#workers.start(this.#host, job);
  }

  publish(run: RunId, step: PublishStep, validMs: number): void {
    const running = this.#running.get(run);
    if (running === undefined) return;
    this.#observer.see({ type: 'granted', run, step, untilMs: this.#observer.nowMs() + validMs });
    this.#workers.publish(this.#host, running.job, step, validMs);
  }

  deliverNote(run: RunId, note: Note): void {
    const running = this.#running.get(run);
    if (running !== undefined) this.#workers.tell(this.#host, running.job, note);
  }

  stop(run: RunId, reason: StopReason): void {
    const running = this.#running.get(run);
    if (running !== undefined) this.#workers.stop(this.#host, running.job, reason);
  }

  onTaskEnded(): void {}

  fitness(): RepositoryFitness {
    return { noAccess: null, warm: false };
  }

  readLog(): Promise<{ readonly unavailable: string }> {
    return Promise.resolve({ unavailable: 'a simulated agent writes none' });
  }

  /** Kills the agents that are still running. */
  close(): Promise<void> {
    for (const timer of this.#timers) clearTimeout(timer);
    for (const run of this.#running.keys()) this.#observer.see({ type: 'agent-ended', run, how: 'killed' });
    this.#running.clear();
    this.#workers.killed(this.#peer);
    return Promise.resolve();
  }

  get #host(): AgentHost {
    return {
      peer: this.#peer,
      clocks: readClocks,
      isAsleep: () => false,
      after: (ms, action) => {
        const timer = setTimeout(() => {
          this.#timers.delete(timer);
          action();
        }, ms);
        this.#timers.add(timer);
      },
      fetch: (_, resume) => resume(false),
      wentOn: () => {},
      // Live agents cost nothing.
      spent: () => {},
      report: (run, report) => this.#report(run, report),
    };
  }

  /** Checkpoints are not passed on, because live agents have no files to save. */
  #report(run: RunId, report: AgentReport): void {
    const running = this.#running.get(run);
    if (running === undefined || report.type === 'checkpoint') return;
    if (report.type === 'ready') {
      this.#observer.see({ type: 'wants-grant', run, step: report.step });
    } else if (report.type !== 'progress' && report.type !== 'heard' && report.type !== 'tested') {
      this.#running.delete(run);
      this.#observer.see({ type: 'agent-ended', run, how: report.type });
    }
    running.report(report);
  }
}
