import { withVerdict } from '../../../src/agents/testing/with-verdict.ts';
import {
  chooseVerdict,
  isWeakerThan,
  listUnjudged,
  toRecheckReport,
  toTestReport,
} from '../../../src/project/judge/retest.ts';
import { isChangeAtFault, toVerifiedFlag, type Verdict } from '../../../src/project/judge/verdict.ts';
import {
  type Job,
  type PublishStep,
  type RepositoryFitness,
  type StopReason,
  savesProgress,
} from '../../../src/protocol/agent.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { resultBranchOf } from '../../../src/protocol/task/branch-names.ts';
import { createWorkMoved, leftUnfunded, leftUntested } from '../../../src/protocol/task/findings.ts';
import { formatRepository, type Repository } from '../../../src/protocol/task/repository.ts';
import { authorRunOf } from '../../../src/protocol/task/source.ts';
import type { Note } from '../../../src/protocol/values/attempt/notes.ts';
import {
  type BlobId,
  type CommitId,
  type RunId,
  type TaskId,
  type WallMs,
  wallMs,
} from '../../../src/protocol/values/ids.ts';
import { addUsd } from '../../../src/protocol/values/money.ts';
import { recheckedHeadOf } from '../../../src/protocol/values/task-key.ts';
import { AgentTimeMeter } from '../observers/agent-time.ts';
import { isRecheckTask } from '../oracles/money/rechecks.ts';
import type { AgentHost, VirtualAgents } from '../pc/agents.ts';
import type { Random } from '../random.ts';
import type { TaskHistory } from '../result.ts';
import { checksShare, flawless, VirtualChecks } from './checks.ts';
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
  /** How much of the remaining work an agent does before it asks. By default, that is random. */
  readonly shareBeforeQuestion?: number;
  /** The share of milestones at which an agent's work is saved. */
  readonly checkpoints: number;
  /** What the work costs in USD. Each task has its own value. */
  readonly usdPerMinute: readonly [low: number, high: number];
}

/** The models' side of a run. */
export interface ModelApi {
  /** Returns the report for a call that the API refuses now, or null. */
  findRefusal(host: AgentHost, job: Job): Extract<Ending, { type: 'quota' }> | null;
}

/** Claude Code retries a server error for about this long. */
const retriesMs = 110_000;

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

interface FinishedWork {
  readonly verdict: Verdict;
  readonly hasBug: boolean;
  /** Whether the PC that has saved it has a sandbox. */
  readonly hadSandbox: boolean;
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
/** The share of bugs that an agent repairs once a check has found them. */
const repairedBugs = 0.7;
const rejectedKeys = 0.15;
/** How long it takes until a stopped agent has ended. */
const stopMs = [5, 400] as const;

/**
 * Agents that work for a while and publish their results at the virtual forge: the product's `JobRun` in virtual time.
 */
export class Workers implements VirtualAgents {
  readonly agentTime = new AgentTimeMeter();
  /** Without it, every call succeeds. */
  api: ModelApi | null = null;
  readonly #forge: VirtualForge;
  readonly #wire: Wire;
  readonly #random: Random;
  readonly #checks: VirtualChecks;
  readonly #running = new Map<string, Running>();
  /** The share of a task's work that each checkpoint contains. */
  readonly #saved = new Map<BlobId, number>();
  /** What each finished checkpoint contains besides. */
  readonly #finished = new Map<BlobId, FinishedWork>();
  readonly #forgeMs = new Map<TaskId, number>();
  #traits: AgentTraits;
  #areFree = false;

  constructor(
    forge: VirtualForge,
    wire: Wire,
    random: Random,
    traits: AgentTraits,
    checks = new VirtualChecks([], random, flawless),
  ) {
    this.#checks = checks;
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

  /** How long the task's agent takes at speed 1, and how long its last attempt has waited for the forge. */
  durationsOf(task: Task): Pick<TaskHistory, 'workMs' | 'forgeMs'> {
    return { workMs: this.workMs(task), forgeMs: this.#forgeMs.get(task.id) ?? 0 };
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
        if (ending?.type === 'done') this.#forgeMs.set(job.task.id, publishing.forgeMs);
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

  /** Work that is handed over or cancelled is saved first. */
  stop({ peer }: AgentHost, { run }: Job, reason: StopReason): void {
    const running = this.#running.get(keyOf(peer, run));
    running?.steps.stop();
    if (savesProgress(reason) && running !== undefined) this.#save(running.work);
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
    const workMs = this.#durationMs(work);
    if (luck === 'refusal') return { type: 'refused', why: { code: 'token-rights' } };
    if (job.mustTest && !job.saved?.checkpoint.finished && !this.#canTest(host.peer, job.task))
      return { type: 'refused', why: { code: 'cannot-test', command: 'npm test' } };
    const obstacle = yield* publishing.findStart();
    if (obstacle !== null) return obstacle;
    const finished = yield* this.#goOn(work);
    if (finished !== null) return yield* this.#publishSaved(work, finished, random, luck !== null);
    if (job.mustRestore && work.savedShare === 0) return { type: 'refused', why: leftUntested };
    if (job.isUnfunded) return { type: 'refused', why: leftUnfunded };
    if (isSpent(work)) return failed('nothing is left of what the task may cost', true);
    work.hears = 'now';
    sayHeard(work);
    const share = luck === 'question' ? this.#traits.shareBeforeQuestion : undefined;
    const endsAt = (): number =>
      share === undefined ? random.between(work.share, 1) : work.share + share * (1 - work.share);
    const refusal = yield* this.#work(work, workMs, random, luck === null ? 1 : endsAt());
    if (refusal !== null) {
      this.#save(work);
      return refusal;
    }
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
    if (this.api !== null) host.report(job.run, { type: 'turn-finished' });
    const hasBug = this.#checks.hasBug(job.task);
    const isRepaired = isChangeAtFault(this.#checks.run(host.peer, job.task, hasBug)) && random.chance(repairedBugs);
    return yield* this.#finish(work, hasBug && !isRepaired);
  }

  /** Checks the agent's work, saves it and publishes it. */
  *#finish(work: RunningAttempt, hasBug: boolean): Waiting<Ending> {
    const { own } = this.#check(work, hasBug, null);
    const commit = work.publishing.commit();
    this.#saveFinished(work, commit, own, hasBug);
    work.host.report(work.job.run, { type: 'tested', report: toTestReport(own, own) });
    return withResult(yield* work.publishing.publish(commit), own);
  }

  /** Publishes what an earlier attempt has finished. Moved work is tested first, and repaired if that finds a bug. */
  *#publishSaved(work: RunningAttempt, saved: FinishedWork, random: Random, isUnlucky: boolean): Waiting<Ending> {
    const { host, job, publishing } = work;
    if (job.retest === undefined || listUnjudged(saved.verdict).length === 0)
      return withResult(yield* publishing.publish(publishing.commit()), saved.verdict);
    yield* sleeping(host, checksShare * this.#durationMs(work));
    const { own, chosen } = this.#check(work, saved.hasBug, saved);
    const commit = publishing.commit();
    if (chosen === own) this.#saveFinished(work, commit, own, saved.hasBug);
    if (isChangeAtFault(own) && !job.isUnfunded && !isSpent(work)) {
      yield* sleeping(host, checksShare * this.#durationMs(work));
      this.#charge(work, checksShare * this.#durationMs(work));
      return yield* this.#finish(work, isUnlucky || !random.chance(repairedBugs));
    }
    host.report(job.run, { type: 'tested', report: toTestReport(own, chosen) });
    return withResult(yield* publishing.publish(commit), chosen);
  }

  #check({ host, job: { run, task } }: RunningAttempt, hasBug: boolean, saved: FinishedWork | null) {
    const own = this.#checks.run(host.peer, task, hasBug);
    const chosen = saved === null ? own : chooseVerdict(saved.verdict, own);
    const hasSandbox = this.#checks.pc(host.peer)?.hasSandbox === true;
    host.checked?.({ run, task, own, saved, chosen, hasSandbox, ablePcs: this.#checks.ablePcs(task) });
    return { own, chosen };
  }

  #durationMs({ host, job }: RunningAttempt): number {
    return this.workMs(job.task) / (this.#checks.pc(host.peer)?.speed ?? 1);
  }

  /** Only the checks run. Nothing is spent, saved or published. */
  *#recheck(work: RunningAttempt): Waiting<Ending> {
    const { host, job } = work;
    yield* sleeping(host, this.#durationMs(work));
    if (job.isInExtraSlot && isChangeAtFault(this.#checks.run(host.peer, job.task, this.#checks.hasBug(job.task))))
      return { type: 'refused', why: leftUnfunded };
    const { own } = this.#check(work, this.#checks.hasBug(job.task), null);
    const report = toRecheckReport(own);
    if (job.retest?.coverage && isWeakerThan(own, job.retest.coverage))
      return { type: 'refused', why: createWorkMoved({ base: report.base }, report.unjudged) };
    host.report(job.run, { type: 'tested', report });
    const commit = authorRunOf(job.task.body) && (recheckedHeadOf(job.task.body) as CommitId);
    const result = { branch: resultBranchOf(job.task), commit, pullRequest: null };
    return withResult({ type: 'done', result, costUsd: null }, own);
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
   * Continues from the saved work of an earlier attempt, if it is available. Returns it if only publishing is left.
   * It is not if somebody has pushed to the pull request's branch since, or has said something to the agent.
   */
  *#goOn(work: RunningAttempt): Waiting<FinishedWork | null> {
    const { host, job } = work;
    if (job.saved === null) return null;
    const { task, checkpoint, holders } = job.saved;
    const wanted = { task, blob: checkpoint.blob, holders };
    const isHere = yield* waitFor<boolean>((resume) => host.fetch(wanted, resume), true);
    const share = this.#saved.get(checkpoint.blob);
    if (!isHere && !job.mustRestore) host.report(job.run, { type: 'afresh' });
    if (!isHere || share === undefined) return null;
    host.wentOn(job.run, checkpoint.blob);
    work.share = share;
    work.savedShare = share;
    const isCurrent = checkpoint.base === baseOf(work) && !hasUnacknowledgedNotes(job);
    return (isCurrent && this.#finished.get(checkpoint.blob)) || null;
  }

  *#work(work: RunningAttempt, workMs: number, random: Random, untilShare: number): Waiting<Ending | null> {
    const { host, job } = work;
    while (work.share < untilShare) {
      if (this.#findRefusal(work)?.why.code === 'api-down') yield* sleeping(host, retriesMs);
      const refusal = this.#findRefusal(work);
      if (refusal) return refusal;
      const ms = Math.min((untilShare - work.share) * workMs, random.magnitude(...milestoneMs));
      yield* sleeping(host, ms);
      this.#charge(work, ms);
      this.agentTime.add(job.task, work.share, ms, workMs);
      work.share = Math.min(work.share + ms / workMs, untilShare);
      if (untilShare - work.share < 1e-9) work.share = untilShare;
      else {
        host.report(job.run, { type: 'progress', text: 'at work', costUsd: work.costUsd });
        if (random.chance(this.#traits.checkpoints)) this.#save(work);
      }
      if (isSpent(work)) break;
    }
    return null;
  }

  #findRefusal({ host, job }: RunningAttempt): ReturnType<ModelApi['findRefusal']> {
    if (!this.#wire.offlinePcs.has(host.peer)) return this.api?.findRefusal(host, job) ?? null;
    return { type: 'quota', until: null, why: { code: 'api-down', said: 'no connection' }, costUsd: null };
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

  #saveFinished(work: RunningAttempt, commit: CommitId, verdict: Verdict, hasBug: boolean): void {
    const hadSandbox = this.#checks.pc(work.host.peer)?.hasSandbox === true;
    this.#finished.set(this.#nextBlob, { verdict, hasBug, hadSandbox });
    this.#save(work, commit);
  }

  get #nextBlob(): BlobId {
    return (this.#saved.size + 1).toString(16).padStart(64, '0') as BlobId;
  }

  /** Saves nothing if nothing is new, unless it is the commit to publish. */
  #save(work: RunningAttempt, final: CommitId | null = null): void {
    const { host, job, publishing, share } = work;
    if (final === null && share <= work.savedShare) return;
    const commit = final ?? publishing.commit();
    const blob = this.#nextBlob;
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

const withResult = (ending: Ending, verdict: Verdict): Ending =>
  ending.type === 'done'
    ? withVerdict({ ...ending, result: { ...ending.result, verified: toVerifiedFlag(verdict) } }, verdict)
    : ending;

const withCost = (ending: Ending, costUsd: number): Ending =>
  ending.type === 'refused' ? ending : { ...ending, costUsd };

/** The tip of the default branch, from which all work starts except follow-ups. */
const defaultTip = '0'.repeat(40) as CommitId;
const baseOf = ({ publishing }: RunningAttempt): CommitId => publishing.start ?? defaultTip;

const keyOf = (peer: string, run: RunId): string => `${peer} ${run}`;

/** Whether the task has a note that no agent has acknowledged, according to the saved checkpoint. */
const hasUnacknowledgedNotes = ({ notes = [], saved }: Pick<Job, 'notes' | 'saved'>): boolean =>
  notes.some(({ key }) => saved?.checkpoint.heard?.includes(key) !== true);
