import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { testSettingsPattern } from '../../ecosystems/check-settings.ts';
import { ecosystems, isManifestOf, mayHoldTests } from '../../ecosystems/table.ts';
import { copiesKeyOf, type OtherRepository } from '../../git/other-repositories.ts';
import { formatRepository, type Repository } from '../../protocol/task/repository.ts';
import { findFailedService, findWhyUnable } from '../judge/step.ts';
import { type Job, type Pipeline, type Suite, stepIdsOf, type TestRun } from '../pipeline.ts';
import { mergeResults } from '../plan/job-parts.ts';
import type { BaseFacts } from '../plan/state.ts';
import {
  browserFaultsOf,
  hasPassed,
  type InstallTimes,
  isTimeout,
  type JobResult,
  type ProvidedTool,
  runsTests,
} from '../results.ts';
import { type JobRequest, type JobRun, runJob, type Target } from './job.ts';
import { CheckMemory, type JobMemory } from './memory.ts';
import { fingerprintTools } from './setup/fingerprint.ts';

/** Tests can begin to fail without a new commit, for example because of the date. */
export const maxPassAgeMs = 60 * 60_000;

const isManifest = (path: string): boolean => ecosystems.some((ecosystem) => isManifestOf(ecosystem, path));

/** What a job's result depends on besides the commit. */
export interface PcState {
  /** The state folder. */
  readonly home: string;
  readonly sandboxName: string | null;
  readonly tools: readonly ProvidedTool[];
  readonly others: readonly OtherRepository[];
}

/** Opens a commit with what this PC remembers of its repository. */
export async function openStartingCommit(
  target: Pick<Target, 'commit' | 'tree'>,
  repository: Repository,
  { home, sandboxName, tools, others }: PcState,
): Promise<StartingCommit> {
  const name = createHash('sha256').update(formatRepository(repository)).digest('hex').slice(0, 16);
  // What fails for lack of a tool may work once its install has.
  const versions = tools.map(({ request, version }) => `${request.name} ${version}`);
  const pc = [sandboxName, await fingerprintTools(join(home, 'config.json')), ...versions].join(' ');
  return new StartingCommit(target, new CheckMemory(join(home, 'checks', `${name}.json`)), pc + copiesKeyOf(others));
}

/**
 * The commit before the change. Only its runs in this attempt can excuse a failure. Memory never makes anything pass:
 * it has counts, knows which tests have passed on this commit, and can leave a job that does not decide to CI.
 */
export class StartingCommit {
  readonly commit: string;
  readonly results: Record<string, JobResult> = {};
  readonly #memory: CheckMemory;
  readonly #pcKey: string;
  readonly #testsHash: string;
  /** When a failing change has got its packages without a lock file. Only as new an install shows that it is at fault. */
  #renewedSince: InstallTimes = {};
  #hasRenewed = false;

  /** `pc` describes what this PC has installed and allows. */
  constructor({ commit, tree }: Pick<Target, 'commit' | 'tree'>, memory: CheckMemory, pc: string) {
    this.commit = commit;
    this.#memory = memory;
    this.#pcKey = pc + tree.hash({ test: isManifest });
    this.#testsHash = tree.hash({ test: (path) => mayHoldTests(path) || testSettingsPattern.test(path) });
  }

  recall({ id, services, env, steps }: Job): JobMemory {
    // Which own commands a job has depends on the change, and their ids name them.
    const definition = JSON.stringify([this.#pcKey, services, env, steps.filter(({ type }) => type === 'script')]);
    const key = createHash('sha256').update(definition).digest('hex');
    const known = this.#memory.get(id);
    return known?.key === key ? known : { key, counts: {} };
  }

  remember(job: Job, news: Partial<JobMemory>): void {
    this.#memory.set(job.id, { ...this.recall(job), ...news });
  }

  /** Takes over the jobs that have passed in a run that has its own memory. Nothing of a failed job is kept. */
  adoptPasses(other: StartingCommit, jobs: readonly Job[]): void {
    for (const job of jobs) {
      const { isGreen, durationMs, counts } = other.recall(job);
      if (!isGreen || !Object.values(counts).every((count) => count.hasPassed)) continue;
      this.remember(job, {
        isGreen,
        durationMs,
        whyUnable: undefined,
        counts: { ...this.recall(job).counts, ...counts },
      });
    }
  }

  #recallCounts({ jobs }: Pipeline) {
    return jobs.flatMap((job) => Object.entries(this.recall(job).counts));
  }

  /** A count holds while the test files and manifests are equal. */
  #isCurrent({ hasPassed, testsHash }: JobMemory['counts'][string]): boolean {
    return hasPassed && testsHash === this.#testsHash;
  }

  /** `pipeline` is that of this commit. A change may have other jobs. */
  factsFor(pipeline: Pipeline, { jobs } = pipeline): BaseFacts {
    const all = this.#recallCounts(pipeline);
    const current = all.filter(([, one]) => this.#isCurrent(one));
    const here = all.filter(([, { commit }]) => commit === this.commit);
    return {
      start: this.results,
      counts: Object.fromEntries(current.map(([id, { tests }]) => [id, tests])),
      baseEndings: Object.fromEntries(here.map(([id, one]) => [id, this.#toEnding(one)])),
      knownJobs: Object.fromEntries(jobs.map((job) => [job.id, this.recall(job)])),
      nowMs: Date.now(),
    };
  }

  #toEnding({ hasPassed, endedAtMs = 0, unlockedInstalls = {} }: JobMemory['counts'][string]) {
    if (!hasPassed) return 'failed';
    const hasSamePackages = Object.entries(unlockedInstalls).every(
      ([id, atMs]) => atMs === (this.#renewedSince[id] ?? atMs),
    );
    return hasSamePackages && Math.abs(Date.now() - endedAtMs) < maxPassAgeMs ? 'just-passed' : 'passed';
  }

  /**
   * Call it when a job has failed on a change. A new release of a dependency may be the cause, so what the job has done
   * here with older packages no longer counts. This commit is installed again only once.
   */
  requirePackagesOf(jobId: string, { unlockedInstalls }: JobResult): void {
    if (!this.#hasRenewed) this.#renewedSince = { ...this.#renewedSince, ...unlockedInstalls };
    if (this.#hasOlderPackages(this.results[jobId]?.unlockedInstalls)) delete this.results[jobId];
  }

  #hasOlderPackages(installs: InstallTimes = {}): boolean {
    return Object.entries(installs).some(([id, atMs]) => atMs < (this.#renewedSince[id] ?? 0));
  }

  /** By step id, how long the job's tests have taken to pass. Like a count, that holds while the tests are equal. */
  recallDurationsMs(job: Job): NonNullable<JobRequest['baseDurationsMs']> {
    const current = Object.entries(this.recall(job).counts).filter(([, one]) => this.#isCurrent(one));
    return Object.fromEntries(current.map(([id, { durationMs }]) => [id, durationMs]));
  }

  /** Returns the way that has worked on an earlier starting commit. It only shortens the agent's prompt. */
  recallWay(pipeline: Pipeline, { firstWay, secondWay }: Suite): readonly TestRun[] | undefined {
    const passedIds = this.#recallCounts(pipeline).flatMap(([id, count]) => (count.hasPassed ? [id] : []));
    const hasFailed = stepIdsOf(firstWay).some(
      (id) => !passedIds.includes(id) && this.#recallCounts(pipeline).some(([other]) => other === id),
    );
    const way = (hasFailed ? secondWay : firstWay).filter(({ stepIds }) =>
      stepIds.some((id) => passedIds.includes(id)),
    );
    return way.length === 0 ? undefined : way;
  }

  /** `job` is one of `target`, which is this commit. `part` is as much of it as must run. */
  async run(target: Target, job: Job, request: Omit<JobRequest, 'base'>, part = job): Promise<JobRun> {
    const [renewedSince, startedAtMs] = [this.#renewedSince, Date.now()];
    const run = await runJob(target, part, { ...request, base: this.commit, renewedSince });
    const { result } = run;
    const { unlockedInstalls = {} } = result;
    this.#hasRenewed ||= Object.keys(renewedSince).some((id) => (unlockedInstalls[id] ?? 0) >= startedAtMs);
    this.results[job.id] = mergeResults(this.results[job.id], result);
    if (findFailedService(result)) return run;
    const counts = result.steps
      .filter((step) => runsTests(step) && !isTimeout(step) && browserFaultsOf(step).length === 0)
      .map((step) => [
        step.id,
        {
          commit: this.commit,
          testsHash: this.#testsHash,
          hasPassed: hasPassed(step) || step.type === 'no-tests',
          endedAtMs: Date.now(),
          durationMs: run.durationsMs[step.id],
          unlockedInstalls,
          tests: step.tests,
        },
      ]);
    const isWhole = part.steps.length === job.steps.length && result.cause === null;
    const whyUnable = (isWhole && findWhyUnable(result, target.tree.paths)) || undefined;
    this.remember(job, { counts: { ...this.recall(job).counts, ...Object.fromEntries(counts) }, whyUnable });
    return run;
  }
}
