import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { type DeviceName, findUsableNodes } from '../../base/systems/devices.ts';
import { ecosystems, isManifestOf } from '../../ecosystems/table.ts';
import { copiesKeyOf, type OtherRepository } from '../../git/clone/other-repositories.ts';
import { digestOf } from '../../protocol/task/commands-digest.ts';
import { formatRepository, type Repository } from '../../protocol/task/repository.ts';
import type { TestCommands } from '../../protocol/task/test-commands.ts';
import { findFailedService, lacksProgram } from '../judge/step.ts';
import { type Job, type Pipeline, type Suite, stepIdsOf, type TestRun } from '../pipeline.ts';
import { tooSlow } from '../plan/allowance.ts';
import { mergeResults } from '../plan/job-parts.ts';
import type { BaseFacts } from '../plan/state.ts';
import {
  browserFaultsOf,
  exceededLimitOf,
  hasNotStarted,
  hasPassed,
  type InstallTimes,
  isTimeout,
  type JobResult,
  type ProvidedTool,
  type Results,
  runsTests,
  type StepResult,
  setupIdPrefix,
} from '../results.ts';
import { findWhyUnable } from '../why-unable.ts';
import type { Target } from './checkouts/target.ts';
import { type JobRequest, type JobRun, runJob } from './job.ts';
import { CheckMemory, type Counts, type JobMemory } from './memory.ts';
import { fingerprintTools } from './setup/fingerprint.ts';

/** Tests can begin to fail without a new commit, for example because of the date. */
export const maxPassAgeMs = 60 * 60_000;

const isManifest = (path: string): boolean => ecosystems.some((ecosystem) => isManifestOf(ecosystem, path));

/** Returns a key for what a job runs, under these conditions. */
function toJobKey({ id, services, env, steps }: Job, ...conditions: readonly string[]): string {
  // Which own commands a job has depends on the change, and their ids name them.
  const definition = [conditions, id, services, env, steps.filter(({ type }) => type === 'script')];
  return createHash('sha256').update(JSON.stringify(definition)).digest('hex');
}

/** Returns the steps whose ending says something about the tests, and not about the PC. */
const listTestSteps = (result: JobResult): readonly StepResult[] =>
  findFailedService(result)
    ? []
    : result.steps.filter((step) => runsTests(step) && !isTimeout(step) && browserFaultsOf(step).length === 0);

const isSuccess = (step: StepResult): boolean => hasPassed(step) || step.type === 'no-tests';

const hasFoundErrors = (step: StepResult): boolean =>
  step.type === 'failed' && step.failure.exitCode !== null && !hasNotStarted(step);

/** A linter that this PC lacks fails in the same way on an idle PC. */
const lacksOwnProgram = (step: StepResult): boolean =>
  step.role === 'check' && (step.type === 'lacks-program' || (step.type === 'failed' && lacksProgram(step.failure)));

/** A build that has ended by itself. The steps that needed it have run all the same. */
const isBrokenBuild = (step: StepResult): boolean =>
  step.builtForId !== undefined && !isTimeout(step) && exceededLimitOf(step) === undefined;

/**
 * Beside the change's tests, a failure may come from the lack of cores. So only the steps before it count, together with
 * their broken builds: a result without those would say that they work. For the same reason, returns null if any other
 * part of the setup has failed. Also returns null if the steps have run no tests.
 */
function keepPasses(result: JobResult): JobResult | null {
  const others = result.steps.filter((step) => !isBrokenBuild(step));
  const failed = others.filter((step) => !hasPassed(step) && step.type !== 'skipped' && !lacksOwnProgram(step));
  const [first] = failed;
  if (first === undefined && result.cause === null) return result;
  const kept = first === undefined ? others : others.slice(0, others.indexOf(first));
  const builds = result.steps.filter((step) => isBrokenBuild(step) && kept.some(({ id }) => id === step.builtForId));
  const isUsable = kept.some(runsTests) && !failed.some(({ id }) => id.startsWith(setupIdPrefix));
  return isUsable ? { ...result, steps: [...builds, ...kept], cause: tooSlow } : null;
}

/** What a job's result depends on besides the commit. */
export interface PcState {
  /** The state folder. */
  readonly home: string;
  readonly sandboxName: string | null;
  readonly allowDevices?: readonly DeviceName[] | undefined;
  readonly tools: readonly ProvidedTool[];
  readonly others: readonly OtherRepository[];
  readonly testCommands: TestCommands | undefined;
}

/** Opens a commit with what this PC remembers of its repository. */
export async function openStartingCommit(
  target: Pick<Target, 'commit' | 'tree'>,
  repository: Repository,
  { home, sandboxName, allowDevices = [], tools, others, testCommands }: PcState,
): Promise<StartingCommit> {
  const name = createHash('sha256').update(formatRepository(repository)).digest('hex').slice(0, 16);
  // What fails for lack of a tool may work once its install has.
  const versions = tools.map(({ request, version }) => `${request.name} ${version}`);
  // The commands of other PCs change without this PC's file.
  const commands = (testCommands && digestOf(testCommands)) || [];
  // A test that needs a card is counted as passed only while the card is there.
  const nodes = findUsableNodes(allowDevices).map(({ path }) => path);
  const pc = [sandboxName, await fingerprintTools(join(home, 'config.json')), commands, versions, nodes]
    .flat()
    .join(' ');
  return new StartingCommit(target, new CheckMemory(join(home, 'checks', `${name}.json`)), pc + copiesKeyOf(others));
}

/**
 * The commit before the change. Only its runs in this attempt can excuse a failure. Memory never makes anything pass:
 * it has counts, knows which tests have passed on this commit, and can leave a job that does not decide to CI.
 */
export class StartingCommit {
  readonly commit: string;
  readonly results: Record<string, JobResult> = {};
  /** The results of this attempt's proofs, by their tree and their jobs. */
  readonly proofs = new Map<string, Results>();
  readonly memory: CheckMemory;
  readonly #pcKey: string;
  readonly #manifestsHash: string;
  readonly #treeHash: string;
  /** When a failing change has got its packages without a lock file. Only as new an install shows that it is at fault. */
  #renewedSince: InstallTimes = {};
  #hasRenewed = false;

  /** `pc` describes what this PC has installed and allows. */
  constructor({ commit, tree }: Pick<Target, 'commit' | 'tree'>, memory: CheckMemory, pc: string) {
    this.commit = commit;
    this.memory = memory;
    this.#pcKey = pc;
    this.#manifestsHash = tree.hash({ test: isManifest });
    this.#treeHash = tree.hash();
  }

  recall(job: Job): JobMemory {
    const key = toJobKey(job, this.#pcKey, this.#manifestsHash);
    const known = this.memory.get(job.id);
    return known?.key === key ? known : { key, baseRuns: {} };
  }

  remember(job: Job, news: Partial<JobMemory>): void {
    this.memory.set(job.id, { ...this.recall(job), ...news });
  }

  /** Forgets how the jobs have ended, because they get other packages from now on. Their durations stay. */
  forgetRuns(jobs: readonly Job[]): void {
    for (const id of Object.keys(this.results)) delete this.results[id];
    this.proofs.clear();
    for (const job of jobs)
      this.remember(job, { baseRuns: {}, whyUnable: undefined, isGreen: undefined, redStepIds: [] });
  }

  /** Takes over the jobs that have passed in a run that has its own memory. Nothing of a failed job is kept. */
  adoptPasses(other: StartingCommit, jobs: readonly Job[]): void {
    for (const job of jobs) {
      const { isGreen, durationMs, baseRuns } = other.recall(job);
      if (!isGreen || !Object.values(baseRuns).every((run) => run.hasPassed)) continue;
      const allRuns = { ...this.recall(job).baseRuns, ...baseRuns };
      this.remember(job, { isGreen, durationMs, whyUnable: undefined, redStepIds: [], baseRuns: allRuns });
      this.memory.setCounts(this.#toCountKey(job), { ...this.#recallCounts(job), ...other.#recallCounts(job) });
    }
  }

  /** Any file can add a test, so a count holds only for the very same tree. */
  #toCountKey(job: Job, treeHash = this.#treeHash): string {
    return toJobKey(job, this.#pcKey, treeHash);
  }

  #recallCounts(job: Job): Counts {
    return this.memory.getCounts(this.#toCountKey(job));
  }

  /** Keeps what a job has counted on a tree. A verified change's tree is that of the base branch after its merge. */
  rememberCounts(job: Job, result: JobResult, treeHash?: string): void {
    const [key, steps] = [this.#toCountKey(job, treeHash), listTestSteps(result)];
    if (steps.length === 0) return;
    const kept = Object.entries(this.memory.getCounts(key)).filter(([id]) => !steps.some((step) => step.id === id));
    const counted = steps.filter(isSuccess).map(({ id, tests }) => [id, tests] as const);
    this.memory.setCounts(key, Object.fromEntries([...kept, ...counted]));
  }

  #recallRuns({ jobs }: Pipeline) {
    return jobs.flatMap((job) => Object.entries(this.recall(job).baseRuns));
  }

  /** `pipeline` is that of this commit. A change may have other jobs. */
  factsFor(pipeline: Pipeline, { jobs } = pipeline): BaseFacts {
    const here = this.#recallRuns(pipeline).filter(([, { commit }]) => commit === this.commit);
    return {
      start: this.results,
      counts: Object.fromEntries(pipeline.jobs.flatMap((job) => Object.entries(this.#recallCounts(job)))),
      baseEndings: Object.fromEntries(here.map(([id, one]) => [id, this.#toEnding(one)])),
      knownJobs: Object.fromEntries(jobs.map((job) => [job.id, this.recall(job)])),
      nowMs: Date.now(),
    };
  }

  #toEnding({ hasPassed, endedAtMs, unlockedInstalls }: JobMemory['baseRuns'][string]) {
    if (!hasPassed) return 'failed';
    const hasSamePackages = Object.entries(unlockedInstalls).every(
      ([id, atMs]) => atMs === (this.#renewedSince[id] ?? atMs),
    );
    return hasSamePackages && Math.abs(Date.now() - endedAtMs) < maxPassAgeMs ? 'just-passed' : 'passed';
  }

  /**
   * A new release of a dependency may be why a job has failed on a change. So what the job has done here with
   * older packages no longer counts. This commit is installed again only once.
   */
  requirePackagesOf(jobId: string, { unlockedInstalls }: JobResult): void {
    if (!this.#hasRenewed) this.#renewedSince = { ...this.#renewedSince, ...unlockedInstalls };
    if (this.#hasOlderPackages(this.results[jobId]?.unlockedInstalls)) delete this.results[jobId];
  }

  #hasOlderPackages(installs: InstallTimes = {}): boolean {
    return Object.entries(installs).some(([id, atMs]) => atMs < (this.#renewedSince[id] ?? 0));
  }

  /** By step id, how long the job's tests have taken to pass, on this or an earlier base commit. */
  recallDurationsMs(job: Job): NonNullable<JobRequest['baseDurationsMs']> {
    const passed = Object.entries(this.recall(job).baseRuns).filter(([, run]) => run.hasPassed);
    return Object.fromEntries(passed.map(([id, { durationMs }]) => [id, durationMs]));
  }

  /** Returns the strategy that has worked on an earlier starting commit. It only shortens the agent's prompt. */
  recallStrategy(pipeline: Pipeline, { primaryStrategy, fallbackStrategy }: Suite): readonly TestRun[] | undefined {
    const passedIds = this.#recallRuns(pipeline).flatMap(([id, run]) => (run.hasPassed ? [id] : []));
    const hasFailed = stepIdsOf(primaryStrategy).some(
      (id) => !passedIds.includes(id) && this.#recallRuns(pipeline).some(([other]) => other === id),
    );
    const strategy = (hasFailed ? fallbackStrategy : primaryStrategy).filter(({ stepIds }) =>
      stepIds.some((id) => passedIds.includes(id)),
    );
    return strategy.length === 0 ? undefined : strategy;
  }

  /** `job` is one of `target`, which is this commit. `part` is as much of it as must run. */
  async run(target: Target, job: Job, request: Omit<JobRequest, 'base'>, part = job): Promise<JobRun> {
    const [renewedSince, startedAtMs] = [this.#renewedSince, Date.now()];
    const run = await runJob(target, part, { ...request, base: this.commit, renewedSince });
    const result = request.lastCall?.signal.aborted ? keepPasses(run.result) : run.result;
    if (result === null) return run;
    const { unlockedInstalls = {} } = result;
    this.#hasRenewed ||= Object.keys(renewedSince).some((id) => (unlockedInstalls[id] ?? 0) >= startedAtMs);
    this.results[job.id] = mergeResults(this.results[job.id], result);
    if (findFailedService(result)) return run;
    const baseRuns = { ...this.recall(job).baseRuns };
    const ending = { commit: this.commit, endedAtMs: Date.now(), unlockedInstalls };
    for (const step of listTestSteps(result))
      baseRuns[step.id] = { ...ending, hasPassed: isSuccess(step), durationMs: run.durationsMs[step.id] };
    const isWhole = part.steps.length === job.steps.length && result.cause === null;
    const maySkip = isWhole && !job.steps.some(({ mustFinish }) => mustFinish);
    const whyUnable = (maySkip && findWhyUnable(result, target.tree.paths)) || undefined;
    const untried = (this.recall(job).redStepIds ?? []).filter((id) => result.steps.every((step) => step.id !== id));
    const redStepIds = [...untried, ...result.steps.filter(hasFoundErrors).map(({ id }) => id)];
    this.remember(job, { baseRuns, whyUnable, redStepIds });
    this.rememberCounts(job, result);
    return run;
  }
}
