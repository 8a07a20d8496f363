import { createHash } from 'node:crypto';
import { ecosystems, mayHoldTests } from '../../ecosystems/table.ts';
import type { Tree } from '../../ecosystems/tree.ts';
import { type Environment, type Findings, noFindings } from '../environment/environment.ts';
import { declaresAnything } from '../environment/test-job.ts';
import type { Checkout } from '../run/checkout.ts';
import type { CheckMemory, JobMemory } from '../run/memory.ts';
import type { Deadline } from '../run/shell/shell.ts';
import type { CheckCause, CheckRun } from './check.ts';
import { worksBetter } from './ci-tests.ts';
import type { CheckJob, JobRun } from './job.ts';
import { findWhyBroken, isTransient } from './judge.ts';
import { runJob, runTests, type TestedView, type TestRequest } from './run-checks.ts';

/** A commit that checks can run on. */
export interface Revision {
  readonly commit: string;
  /** Only for the names and hashes of its files. */
  readonly tree: Tree;
  /** Runs `action` in a view of the commit in which nothing has run. */
  readonly withCheckout: <T>(purpose: Purpose, action: (checkout: Checkout) => Promise<T>) => Promise<T>;
}

export interface Purpose {
  readonly signal: AbortSignal;
  /** A rehearsal runs at low priority, and the warm checkout keeps its caches. */
  readonly isRehearsal?: boolean;
}

const hashOf = (text: string): string => createHash('sha256').update(text).digest('hex');
const isManifest = (path: string): boolean => ecosystems.some(({ inputs }) => inputs.test(path));

/** The commit before the change: what is known of its checks, and the way to find out more. */
export class StartingCommit {
  /** The runs on this commit, by check id. Only a failure may come from an earlier attempt: `npm audit` may fail tomorrow. */
  readonly runs = new Map<string, CheckRun>();
  readonly revision: Revision;
  readonly environment: Environment;
  findings: Findings;
  readonly #findingsKey: string;
  readonly #memory: CheckMemory;
  /** A failure holds only for this commit with these tools, and a count as long as the tests are the same. */
  readonly #identity: { readonly runKey: string; readonly testsHash: string };
  readonly #toolsKey: string;

  /** `tools` describes what this PC has installed and allows. */
  constructor(revision: Revision, environment: Environment, memory: CheckMemory, tools: string) {
    this.environment = environment;
    this.revision = revision;
    this.#memory = memory;
    const manifestsHash = revision.tree.hash({ test: isManifest });
    const describe = (testJobs: Environment['testJobs']): string =>
      [...new Set(testJobs.map(({ job }) => job))]
        .map(({ services, steps }) => hashOf(JSON.stringify([services, steps])))
        .join('');
    // The same tests pass in another number once they have a database.
    const declared = describe(environment.testJobs.filter(declaresAnything));
    const testsHash = revision.tree.hash({ test: mayHoldTests }) + manifestsHash + (declared && hashOf(declared));
    this.#identity = { runKey: hashOf(revision.commit + tools + declared), testsHash };
    this.#toolsKey = tools + manifestsHash;
    this.#findingsKey = hashOf(this.#toolsKey + describe(environment.testJobs));
    this.findings = memory.get('findings', this.#findingsKey) ?? noFindings;
  }

  /** Whether `runs` has the check, if need be from memory. */
  knows({ check }: Pick<CheckRun, 'check'>): boolean {
    const { runKey, failure, tests = null } = this.#memory.get('checks', check.id) ?? {};
    if (!this.runs.has(check.id) && runKey === this.#identity.runKey && failure !== undefined)
      this.runs.set(check.id, { check, tests, type: 'failed', failure });
    return this.runs.has(check.id);
  }

  /** Returns how a check has ended when it last ran on a starting commit. `isCurrent`: the tests are still the same. */
  recall(id: string) {
    const known = this.#memory.get('checks', id);
    const { runKey, testsHash } = this.#identity;
    const isCurrent = known?.failure ? known.runKey === runKey : known?.testsHash === testsHash;
    return known && { hasPassed: known.hasPassed, tests: known.tests, isCurrent };
  }

  /** Whether a check has passed on this very commit. Null if it has not run on it. */
  hasPassedHere(id: string): boolean | null {
    const known = this.#memory.get('checks', id);
    return known?.runKey === this.#identity.runKey ? known.hasPassed : null;
  }

  recallJob(job: CheckJob): JobMemory {
    const key = hashOf(this.#toolsKey + job.definition);
    const known = this.#memory.get('jobs', job.id);
    return known?.key === key ? known : { key, brokenSteps: {}, durationMs: known?.durationMs };
  }

  rememberJob(job: CheckJob, news: Partial<JobMemory>): void {
    this.#memory.set('jobs', job.id, { ...this.recallJob(job), ...news });
  }

  /** A job that was cut off takes longer, and nothing says by how much. Doubling finds that out in a few tasks. */
  rememberDuration({ job, durationMs, isCutOff }: JobRun): void {
    this.rememberJob(job, { durationMs: isCutOff ? 2 * durationMs : durationMs });
  }

  /** The time that keeps a job out may be that of a busy PC. So it is rehearsed again, with exponential backoff. */
  rememberSkip(job: CheckJob): void {
    const skipCount = (this.recallJob(job).skipCount ?? 0) + 1;
    const isDue = Number.isInteger(Math.log2(skipCount));
    this.rememberJob(job, { skipCount, ...(isDue && { rehearsedFor: undefined }) });
  }

  async runTests(request: TestRequest, isRehearsal = false): Promise<TestedView> {
    const { deadline, ids = [] } = request;
    const runWith = async (ciSuiteIds: readonly string[], only = request.ids): Promise<TestedView> => {
      const findings = { ...this.findings, ciSuiteIds };
      const tested = await this.#withCheckout(deadline, isRehearsal, (checkout) =>
        runTests(checkout, { ...request, findings, ...(only && { ids: only }) }),
      );
      this.#dropSteps(tested, deadline);
      // The tests may have seen what such a step has built from the changed sources.
      return tested.environment.steps.some(({ type }) => type === 'rewrote') ? runWith(ciSuiteIds, only) : tested;
    };
    const view = await this.#tryCiCommands(await runWith(this.findings.ciSuiteIds), runWith);
    // A suite that only the change has starts at no tests.
    for (const id of ids.filter((id) => !view.runs.some(({ check }) => check.id === id)))
      this.#memory.set('checks', id, { ...this.#identity, hasPassed: false, tests: null });
    // If the attempt has run out of time, a timeout says nothing about this commit.
    for (const run of view.runs) if (!isTimeout(run) || deadline.remainingLimits().wallMs > 1) this.#learn(run);
    return view;
  }

  #dropSteps({ environment, runs }: TestedView, deadline: Deadline): void {
    for (const { id, type, isOneCommand } of environment.steps) {
      const run = runs.find(({ check }) => check.id === id);
      const cannotWork =
        run &&
        ((isTimeout(run) && deadline.remainingLimits().wallMs > 1) ||
          (isOneCommand && findWhyBroken(run, this.revision.tree) !== null));
      if (type === 'rewrote' || cannotWork)
        this.#remember({
          droppedSteps: { ...this.findings.droppedSteps, [id]: type === 'rewrote' ? 'rewrites' : 'fails' },
        });
    }
  }

  /** Runs CI's command for each suite whose own does not work, and keeps it if it does better. */
  async #tryCiCommands(
    view: TestedView,
    runWith: (ciSuiteIds: readonly string[], only: readonly string[]) => Promise<TestedView>,
  ): Promise<TestedView> {
    const broken = view.runs.filter(
      (run) => run.check.ciCommand === 'spare' && run.type !== 'passed' && !isTransient(run),
    );
    if (broken.length === 0) return view;
    const ids = broken.map(({ check }) => check.id);
    const tried = await runWith(ids, ids);
    const better = tried.runs.filter((run) =>
      broken.some((own) => own.check.id === run.check.id && worksBetter(run, own)),
    );
    if (better.length === 0) return view;
    this.#remember({ ciSuiteIds: [...this.findings.ciSuiteIds, ...better.map(({ check }) => check.id)] });
    const find = (id: string) => better.find(({ check }) => check.id === id);
    const checks = view.plan.checks.map((check) => find(check.id)?.check ?? check);
    return { ...tried, plan: { ...view.plan, checks }, runs: view.runs.map((run) => find(run.check.id) ?? run) };
  }

  #remember(news: Partial<Findings>): void {
    this.findings = { ...this.findings, ...news };
    this.#memory.set('findings', this.#findingsKey, this.findings);
  }

  async runJob(job: CheckJob, deadline: Deadline, limitMs: number, isRehearsal = false): Promise<JobRun> {
    const { commit, tree } = this.revision;
    const brokenSteps: Record<string, CheckCause> = { ...this.recallJob(job).brokenSteps };
    const options = { deadline, commits: { head: commit, base: commit }, brokenIds: Object.keys(brokenSteps) };
    const jobRun = await this.#withCheckout(deadline, isRehearsal, (checkout) =>
      runJob(checkout, job, options, limitMs),
    );
    for (const run of jobRun.runs) {
      this.#learn(run);
      const cause = findWhyBroken(run, tree);
      if (cause !== null) brokenSteps[run.check.id] = cause;
    }
    this.rememberJob(job, { brokenSteps });
    return jobRun;
  }

  #withCheckout<T>({ signal }: Deadline, isRehearsal: boolean, action: (checkout: Checkout) => Promise<T>): Promise<T> {
    return this.revision.withCheckout({ signal, isRehearsal }, async (checkout) => {
      const result = await action(checkout);
      if (isRehearsal) await checkout.keepCaches();
      return result;
    });
  }

  #learn(run: CheckRun): void {
    const { check, type, tests } = run;
    this.runs.set(check.id, run);
    const isWorthKeeping = check.kind === 'test' || tests !== null || type === 'failed' || this.recall(check.id);
    if (isTimeout(run) || isTransient(run) || !isWorthKeeping) return;
    const failure = run.type === 'failed' ? run.failure : undefined;
    this.#memory.set('checks', check.id, { ...this.#identity, hasPassed: type === 'passed', tests, failure });
  }
}

export const isTimeout = (run: CheckRun): boolean => run.type === 'failed' && run.failure.exitCode === null;
