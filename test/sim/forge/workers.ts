import {
  hasUnacknowledgedNotes,
  type Job,
  type PublishStep,
  type RepositoryFitness,
  type StopReason,
} from '../../../src/protocol/agent.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { resultBranchOf } from '../../../src/protocol/task/branch-names.ts';
import { formatRepository, type Repository } from '../../../src/protocol/task/repository.ts';
import { type BlobId, type CommitId, type RunId, type WallMs, wallMs } from '../../../src/protocol/values/ids.ts';
import { addUsd } from '../../../src/protocol/values/money.ts';
import type { Note } from '../../../src/protocol/values/notes.ts';
import { isRecheckTask } from '../oracles/money/rechecks.ts';
import type { AgentHost, VirtualAgents } from '../pc/agents.ts';
import type { Random } from '../random.ts';
import type { Pc } from '../result.ts';
import type { VirtualForge } from './forge.ts';
import { type Ending, Publishing, sleeping, VirtualGrants } from './publishing.ts';
import { Coroutine, type Waiting, waitFor } from './waiting.ts';
import type { Wire } from './wire.ts';

/** How agents behave, as shares of their attempts. */
export interface AgentTraits {
  /** How long an attempt takes. Each task has its own value. */
  readonly workMs: readonly [low: number, high: number];
  readonly failures: number;
  readonly refusals: number;
  readonly quotas: number;
  /** The share that ends with a question to a person. */
  readonly questions: number;
  /** The share of milestones at which an agent's work is saved. */
  readonly checkpoints: number;
  /** What the work costs in USD. Each task has its own value. */
  readonly usdPerMinute: readonly [low: number, high: number];
}

/** An attempt under way. */
interface RunningAttempt {
  readonly host: AgentHost;
  readonly job: Job;
  readonly publishing: Publishing;
  share: number;
  savedShare: number;
  checkpoints: number;
  costUsd: number;
  /** The keys of the notes that the agent was given, and whether it takes more. */
  notes: readonly string[];
  hears: 'later' | 'now' | 'no more';
}

interface Running {
  readonly peer: string;
  readonly work: RunningAttempt;
  readonly grants: VirtualGrants;
  readonly steps: Coroutine<Ending>;
}

/** The time from one milestone to the next. */
const milestoneMs = [3_000, 25_000] as const;
const quotaMs = [20_000, 240_000] as const;
const rejectedKeys = 0.15;
/** How long it takes until a stopped agent has ended. */
const stopMs = [5, 400] as const;

/**
 * Agents that work for a while and publish their results at the virtual forge: the product's `JobRun` in virtual time.
 */
export class Workers implements VirtualAgents {
  readonly #forge: VirtualForge;
  readonly #wire: Wire;
  readonly #random: Random;
  readonly #pcs: ReadonlyMap<string, Pc>;
  readonly #running = new Map<string, Running>();
  /** The share of a task's work that each checkpoint contains. */
  readonly #saved = new Map<BlobId, number>();
  #traits: AgentTraits;
  #areFree = false;

  constructor(forge: VirtualForge, wire: Wire, random: Random, traits: AgentTraits, pcs: readonly Pc[] = []) {
    this.#pcs = new Map(pcs.map((pc) => [pc.name, pc]));
    this.#forge = forge;
    this.#wire = wire;
    this.#random = random;
    this.#traits = traits;
  }

  /** From now on no agent fails or costs anything. */
  calmDown(): void {
    this.#traits = { ...this.#traits, failures: 0, refusals: 0, quotas: 0, questions: 0 };
    this.#areFree = true;
    this.#wire.calmDown();
  }

  /** How long the task's agent takes without interruptions. */
  workMs({ body }: Pick<Task, 'body'>): number {
    return Math.round(this.#random.fork(`work ${body.key}`).magnitude(...this.#traits.workMs));
  }

  start(host: AgentHost, job: Job): void {
    const grants = new VirtualGrants(host);
    const random = this.#random.fork(`${host.peer} ${job.run}`);
    const publishing = new Publishing({ job, host, forge: this.#forge, wire: this.#wire, grants });
    const work: RunningAttempt = {
      host,
      job,
      publishing,
      share: 0,
      savedShare: 0,
      checkpoints: 0,
      costUsd: 0,
      notes: (job.notes ?? []).map(({ key }) => key),
      hears: 'later',
    };
    const steps = new Coroutine(this.#attempt(work, random), (ending) =>
      host.after(ending === null ? random.between(...stopMs) : 0, () => {
        this.#running.delete(keyOf(host.peer, job.run));
        host.report(job.run, withCost(ending ?? { type: 'stopped' }, work.costUsd));
      }),
    );
    this.#running.set(keyOf(host.peer, job.run), { peer: host.peer, work, grants, steps });
    host.after(0, () => steps.run());
  }

  publish({ peer }: AgentHost, { run }: Job, step: PublishStep, validMs: number): void {
    this.#running.get(keyOf(peer, run))?.grants.give(step, validMs);
  }

  tell({ peer }: AgentHost, { run }: Job, { key }: Note): void {
    const work = this.#running.get(keyOf(peer, run))?.work;
    if (work === undefined || work.hears === 'no more') return;
    work.notes = [...work.notes, key];
    if (work.hears === 'now') sayHeard(work);
  }

  /** Work that is handed over is saved first. */
  stop({ peer }: AgentHost, { run }: Job, reason: StopReason): void {
    const running = this.#running.get(keyOf(peer, run));
    running?.steps.stop();
    if ((reason === 'draining' || reason === 'quota') && running !== undefined) this.#save(running.work);
  }

  killed(peer: string): void {
    for (const [key, running] of this.#running) if (running.peer === peer) this.#running.delete(key);
    this.#wire.killed(peer);
  }

  fitness(peer: string, repository: Repository): RepositoryFitness {
    return { noAccess: null, warm: this.#random.fork(`warm ${peer} ${formatRepository(repository)}`).chance(0.5) };
  }

  /** Some PCs lack what a repository's tests need. */
  #canTest(peer: string, { body }: Task): boolean {
    return (
      this.#traits.refusals === 0 ||
      !this.#random.fork(`tests ${peer} ${formatRepository(body.repository)}`).chance(0.15)
    );
  }

  *#attempt(work: RunningAttempt, random: Random): Waiting<Ending> {
    const { host, job, publishing } = work;
    if (isRecheckTask(job.task)) return yield* this.#recheck(work);
    const earlier = yield* publishing.finishEarlier();
    if (earlier !== null) return earlier;
    const luck = this.#luckOf(random);
    const workMs = this.workMs(job.task) / (this.#pcs.get(host.peer)?.speed ?? 1);
    if (luck === 'refusal') return { type: 'refused', why: { code: 'token-rights' } };
    if (job.mustTest && !job.saved?.checkpoint.finished && !this.#canTest(host.peer, job.task))
      return { type: 'refused', why: { code: 'cannot-test', command: 'npm test' } };
    const obstacle = yield* publishing.findStart();
    if (obstacle !== null) return obstacle;
    if (yield* this.#goOn(work)) return yield* publishing.publish(publishing.commit());
    if (isSpent(work)) return failed('nothing is left of what the task may cost', true);
    work.hears = 'now';
    sayHeard(work);
    yield* this.#work(work, workMs, random, luck === null ? 1 : random.between(work.share, 1));
    if (isSpent(work) && work.share < 1) {
      this.#save(work);
      return failed('it has cost what it may');
    }
    if (luck !== null) this.#save(work);
    if (luck === 'failure') return failed('the agent gave up');
    if (luck === 'question') return asking(`Which way in ${job.run}?`);
    if (luck === 'quota') {
      const why = { code: 'usage-limit', said: 'the plan is used up' } as const;
      return { type: 'quota', until: this.#quotaEnd(host, random), why, costUsd: null };
    }
    work.hears = 'no more';
    const commit = publishing.commit();
    this.#save(work, commit);
    const ending = yield* publishing.publish(commit);
    const verified = this.#pcs.get(host.peer)?.lacks !== 'tests';
    return ending.type === 'done' ? { ...ending, result: { ...ending.result, verified } } : ending;
  }

  /** Only the checks run. Nothing is spent, saved or published. */
  *#recheck({ host, job: { task } }: RunningAttempt): Waiting<Ending> {
    yield* sleeping(host, this.workMs(task));
    return { type: 'done', result: { branch: resultBranchOf(task), commit: null, pullRequest: null }, costUsd: null };
  }

  /** What goes wrong in an attempt, or null. */
  #luckOf(random: Random): 'refusal' | 'failure' | 'quota' | 'question' | null {
    const { refusals, failures, quotas, questions } = this.#traits;
    const luck = random.next();
    if (luck < refusals) return 'refusal';
    if (luck < refusals + failures) return 'failure';
    if (luck < refusals + failures + quotas) return 'quota';
    return luck < refusals + failures + quotas + questions ? 'question' : null;
  }

  /**
   * Continues from the saved work of an earlier attempt, if it is available. Returns true if only publishing is left.
   * It is not if somebody has pushed to the pull request's branch since, or has said something to the agent.
   */
  *#goOn(work: RunningAttempt): Waiting<boolean> {
    const { host, job } = work;
    if (job.saved === null) return false;
    const { task, checkpoint, holders } = job.saved;
    const wanted = { task, blob: checkpoint.blob, holders };
    const isHere = yield* waitFor<boolean>((resume) => host.fetch(wanted, resume), true);
    const share = this.#saved.get(checkpoint.blob);
    if (!isHere || share === undefined) return false;
    host.wentOn(job.run, checkpoint.blob);
    work.share = share;
    work.savedShare = share;
    return checkpoint.finished && checkpoint.base === baseOf(work) && !hasUnacknowledgedNotes(job);
  }

  *#work(work: RunningAttempt, workMs: number, random: Random, untilShare: number): Waiting<void> {
    const { host, job } = work;
    while (work.share < untilShare) {
      const ms = Math.min((untilShare - work.share) * workMs, random.magnitude(...milestoneMs));
      yield* sleeping(host, ms);
      this.#charge(work, ms);
      work.share = Math.min(work.share + ms / workMs, untilShare);
      if (untilShare - work.share < 1e-9) work.share = untilShare;
      else {
        host.report(job.run, { type: 'progress', text: 'at work', costUsd: work.costUsd });
        if (random.chance(this.#traits.checkpoints)) this.#save(work);
      }
      if (isSpent(work)) return;
    }
  }

  /** A model call has ended and must be paid for. The cost of the last call is reported with the end of the attempt. */
  #charge(work: RunningAttempt, ms: number): void {
    const { host, job } = work;
    const [leastUsd, mostUsd] = this.#traits.usdPerMinute;
    if (this.#areFree || mostUsd === 0) return;
    const perMinute = this.#random.fork(`cost ${job.task.body.key}`).magnitude(leastUsd, mostUsd);
    const usd = addUsd((perMinute * ms) / 60_000, 0);
    work.costUsd = addUsd(work.costUsd, usd);
    host.spent(job.run, usd);
  }

  /** Saves nothing if nothing is new, unless it is the commit to publish. */
  #save(work: RunningAttempt, final: CommitId | null = null): void {
    const { host, job, publishing, share } = work;
    if (final === null && share <= work.savedShare) return;
    const commit = final ?? publishing.commit();
    const blob = (this.#saved.size + 1).toString(16).padStart(64, '0') as BlobId;
    this.#saved.set(blob, share);
    work.savedShare = share;
    work.checkpoints += 1;
    const { attempt } = job;
    const at = wallMs(Math.round(host.clocks().wallMs));
    const [bytes, number, finished, session] = [1_000, work.checkpoints, final !== null, job.agent ?? null];
    const heard = { ...(work.notes.length > 0 && { heard: [...work.notes] }) };
    const checkpoint = { blob, bytes, base: baseOf(work), commit, attempt, number, finished, session, at, ...heard };
    host.report(job.run, { type: 'checkpoint', checkpoint });
  }

  /** Null: the key was rejected. */
  #quotaEnd(host: AgentHost, random: Random): WallMs | null {
    if (random.chance(rejectedKeys)) return null;
    return wallMs(Math.round(host.clocks().wallMs + random.magnitude(...quotaMs)));
  }
}

const sayHeard = ({ host, job, notes }: RunningAttempt): void => {
  if (notes.length > 0) host.report(job.run, { type: 'heard', keys: notes });
};

const failed = (reason: string, final = false): Ending => ({ type: 'failed', reason, final, costUsd: null });

const asking = (question: string): Ending => ({
  type: 'failed',
  reason: 'the agent asks',
  final: true,
  costUsd: null,
  question,
});

/** Like a real executor, it checks after each call. */
const isSpent = ({ job, costUsd }: RunningAttempt): boolean => job.spendableUsd !== null && costUsd >= job.spendableUsd;

const withCost = (ending: Ending, costUsd: number): Ending =>
  ending.type === 'refused' ? ending : { ...ending, costUsd };

/** The tip of the default branch, from which all work starts except follow-ups. */
const defaultTip = '0'.repeat(40) as CommitId;
const baseOf = ({ publishing }: RunningAttempt): CommitId => publishing.start ?? defaultTip;

const keyOf = (peer: string, run: RunId): string => `${peer} ${run}`;
