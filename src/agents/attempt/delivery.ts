import { awaitAll } from '../../base/await-all.ts';
import { initPublishRepository } from '../../git/commit/import.ts';
import type { SnapshotCommit } from '../../git/commit/snapshot.ts';
import { describeWorkProblem } from '../../git/commit/work-problem.ts';
import { chooseVerdict, listUnjudged, toTestReport } from '../../project/judge/retest.ts';
import { createVerdict, isChangeAtFault, toVerifiedFlag, type Verdict } from '../../project/judge/verdict.ts';
import type { AgentReport, Job } from '../../protocol/agent.ts';
import type { Checkpoint } from '../../protocol/checkpoint.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { type AttemptResult, failedResult, withSummary } from '../attempt-result.ts';
import type { Checkpointer } from '../checkpoint/checkpointer.ts';
import { noOutput, readOutput } from '../description/output.ts';
import { type FinishedWork, publishWork } from '../publish/publish-work.ts';
import type { PublishedWork, PublishOutcome } from '../publish/publisher.ts';
import { loadMessage, type SavedMessage, saveMessage } from '../publish/saved-message.ts';
import { formatStrandedWork, loadStrandedWork, saveStrandedWork } from '../publish/stranded-work.ts';
import { type CheckedMerge, checkMerge } from '../testing/check-merge.ts';
import { loadVerdict, saveVerdict } from '../testing/saved-verdict.ts';
import type { TestContext } from '../testing/verifier.ts';
import { withVerdict } from '../testing/with-verdict.ts';
import { confirmGrant } from './grant.ts';
import type { AttemptResources, JobDeps } from './job-deps.ts';
import type { Repair } from './work-loop/outcome.ts';

interface DeliveryDeps extends AttemptResources {
  readonly job: Job;
  readonly checkpointer: Checkpointer;
  readonly report: (report: AgentReport) => void;
  readonly getCostUsd: () => number | null;
}

/** Everything that a later attempt needs to publish the work as this attempt would. */
type WorkToSave = Pick<FinishedWork, 'commit' | 'verdict' | 'strandedWork'> & SavedMessage;

/** Turns finished work into the attempt's result, whether this attempt or an earlier one has finished it. */
export class Delivery {
  readonly #context: JobDeps & TestContext;
  readonly #deps: DeliveryDeps;

  constructor(context: JobDeps & TestContext, deps: DeliveryDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  /** Saves and publishes what this attempt's agent has finished. */
  async publishNewWork(
    work: WorkToSave & Pick<FinishedWork, 'review'>,
    earlyFetch: Promise<FinishedWork['fetchResult']> | null,
  ): Promise<AttemptResult> {
    const { workspace, signal } = this.#context;
    const commit = await this.#addResultTrailers(work);
    const [fetchResult, isSaved] = await awaitAll([
      earlyFetch ?? workspace.refreshMirror(signal),
      this.#save({ ...work, commit }),
    ]);
    this.#reportTests(work.verdict, isSaved ? work.verdict : null);
    return this.#publish({ ...work, commit, fetchResult });
  }

  /**
   * Publishes work that an earlier attempt finished. The commit is recreated with the current attempt's number, because
   * that number is the fencing token for the push (see I3 in docs/internals/protocol.md).
   *
   * If this PC finds a bug that the earlier PC could not see, `repair` may let the agent fix it. The failing verdict is
   * saved first, so that no later attempt publishes the earlier one.
   */
  async publishSavedWork(
    { attempt, session }: Checkpoint,
    repair: (repair: Repair) => Promise<AttemptResult> | null,
  ): Promise<AttemptResult> {
    const { workspace, signal, reportProgress } = this.#context;
    const { job } = this.#deps;
    reportProgress(`${job.retest ? 'testing' : 'publishing'} the work that attempt ${attempt} finished`);
    const message = await loadMessage(workspace.outputDir, job);
    const snapshot = await workspace.commits.takeSnapshot(signal);
    if (snapshot.type === 'unchanged') return this.endWithoutChanges(message.summary);
    if (snapshot.type === 'complaint')
      return failedResult(describeWorkProblem(snapshot.complaint), this.#deps.getCostUsd());
    const earlyFetch = await workspace.refreshMirror(signal);
    const strandedWork = await loadStrandedWork(workspace.outputDir);
    const { verdict, checked, hasSavedVerdict } = await this.#judge(
      snapshot.commit,
      async () => (await workspace.commits.removeWorkflowChanges(snapshot.commit, signal)).commit ?? snapshot.commit,
    );
    const work = { ...message, commit: snapshot.commit, verdict, strandedWork };
    if (checked !== null) {
      const isReplaced = verdict === checked.verdict && job.retest !== undefined;
      // A checkpoint of another agent would lose the conversation. A clean pass is not worth that.
      const losesSession = session !== null && session !== this.#deps.executor.sessionFormat;
      const isCleanPass = verdict.type === 'passed' && listUnjudged(verdict).length === 0;
      const isSaved = isReplaced && !(losesSession && isCleanPass) ? await this.#save(work) : hasSavedVerdict;
      const { base, merge, contentHash = '' } = checked;
      const finished = { type: 'finished', ...work, base, merge, strandedWork: [] } as const;
      const mayRepair = isReplaced && isSaved && isChangeAtFault(verdict);
      const repairing = mayRepair && repair({ work: finished, contentHash, fixCount: message.fixCount });
      if (repairing) return repairing;
      this.#reportTests(checked.verdict, isSaved ? verdict : null);
    }
    // Somebody may have pushed while the checks ran.
    const fetchResult = checked === null ? earlyFetch : await workspace.refreshMirror(signal);
    const commit = await this.#addResultTrailers(work);
    return this.#publish({ ...work, commit, fetchResult, review: workspace.tree.reviewTrailer });
  }

  /**
   * Runs the checks on a draft that an earlier PC could not judge. If they pass here, the draft becomes ready without an
   * agent. Otherwise returns null.
   */
  async publishIfVerified(branch: string): Promise<AttemptResult | null> {
    const { mirror, publishDir, tipAtStart: commit } = this.#context.workspace;
    await initPublishRepository({ base: commit, mirrorDir: mirror.dir, publishDir });
    const { verdict } = await checkMerge(this.#context, commit);
    if (verdict.type !== 'passed') return null;
    this.#reportTests(verdict, null);
    const findings = { verdict, summary: 'The checks pass now, so no change was needed.', strandedWork: [] };
    const checks = { verified: true, review: null };
    return this.#toResult(await this.#deps.publisher.adoptCommit({ branch, commit, checks }, findings), findings);
  }

  /** Completes the publication of a commit that an earlier attempt has pushed. */
  async adoptCommit(work: PublishedWork): Promise<AttemptResult> {
    const { commit, checks } = work;
    const { mirror, publishDir, outputDir } = this.#context.workspace;
    await initPublishRepository({ base: commit, mirrorDir: mirror.dir, publishDir });
    const verdict =
      checks === null ? createVerdict('not-run') : (await this.#judge(commit, async () => commit)).verdict;
    const { summary } = await loadMessage(outputDir, this.#deps.job);
    const findings = { verdict, summary, strandedWork: await loadStrandedWork(outputDir) };
    return this.#toResult(await this.#deps.publisher.adoptCommit(work, findings), findings);
  }

  async endWithoutChanges(summary: string | null): Promise<AttemptResult> {
    const outcome = await this.#deps.publisher.endWithoutChanges(summary, this.#context.workspace.base.commit);
    return this.#withCost(withSummary(outcome, summary));
  }

  /** Returns the verdict for finished work. The checks run if none is saved, or if this PC is to test moved work. */
  async #judge(
    commit: CommitId,
    getPublishable: () => Promise<CommitId>,
  ): Promise<{ readonly verdict: Verdict; readonly checked: CheckedMerge | null; readonly hasSavedVerdict: boolean }> {
    const saved = await loadVerdict(this.#context, commit);
    if (saved !== null && (this.#deps.job.retest === undefined || listUnjudged(saved).length === 0))
      return { verdict: saved, checked: null, hasSavedVerdict: true };
    const checked = await checkMerge(this.#context, await getPublishable());
    const verdict = saved === null ? checked.verdict : chooseVerdict(saved, checked.verdict);
    if (verdict === saved)
      this.#context.reportProgress('this PC has proven no more than the earlier one, whose result stays');
    return { verdict, checked, hasSavedVerdict: saved !== null };
  }

  /** Makes a checkpoint after which only publishing is left. Returns whether it has the verdict. */
  async #save(work: WorkToSave): Promise<boolean> {
    const { job, checkpointer } = this.#deps;
    const { outputDir } = this.#context.workspace;
    const hasVerdict = await saveVerdict(this.#context, work.commit, work.verdict);
    await saveStrandedWork(outputDir, work.strandedWork);
    await saveMessage(outputDir, job, work);
    await checkpointer.save(work.commit, true);
    return hasVerdict && checkpointer.latestCheckpoint?.finished === true;
  }

  /** `saved` is the verdict that another PC would find with the work. */
  #reportTests(own: Verdict, saved: Verdict | null): void {
    if (own.checks.length > 0) this.#deps.report({ type: 'tested', report: toTestReport(own, saved) });
  }

  /**
   * Recreates the commit with trailers for the test and review results. The new commit goes into a fresh git directory,
   * because the tests and the reviewer had write access to the old directory.
   */
  async #addResultTrailers({ commit, verdict }: Pick<FinishedWork, 'commit' | 'verdict'>): Promise<SnapshotCommit> {
    const { workspace, signal } = this.#context;
    if (verdict.checks.length === 0 && workspace.tree.reviewTrailer === null) return commit;
    return workspace.commits.recreateCommit(commit, toVerifiedFlag(verdict), signal);
  }

  async #publish(work: FinishedWork): Promise<AttemptResult> {
    const { task, workspace, signal, reportProgress } = this.#context;
    await confirmGrant(this.#context, this.#deps.forge, workspace.others);
    const outcome = await publishWork({ ...this.#deps, task, workspace, signal, reportProgress }, work);
    // The branch may have got another commit, such as that of a duplicate task. Without a base, it gets a recheck.
    const { base: _, ...withoutBase } = work.verdict;
    const isAsChecked = outcome.type === 'done' && outcome.result.commit === work.commit;
    return this.#toResult(outcome, { ...work, verdict: isAsChecked ? work.verdict : withoutBase });
  }

  async #toResult(
    outcome: PublishOutcome,
    { verdict, summary, strandedWork }: Pick<FinishedWork, 'verdict' | 'summary' | 'strandedWork'>,
  ): Promise<AttemptResult> {
    const { task, workspace } = this.#context;
    const result = withVerdict(markIfIncomplete(this.#withCost(outcome), strandedWork), verdict);
    if (result.type !== 'done') return result;
    // If no pull request shows the agent's description, the summary does.
    const { title, body } = result.result.pullRequest === null ? await readOutput(workspace.outputDir) : noOutput;
    const notice = strandedWork.length > 0 && formatStrandedWork(strandedWork, task.id);
    return withSummary(result, [notice, title && `# ${title}`, body, summary].filter(Boolean).join('\n\n') || null);
  }

  #withCost(outcome: PublishOutcome): AttemptResult {
    const isPaid = outcome.type === 'done' || outcome.type === 'failed';
    return isPaid ? { ...outcome, costUsd: this.#deps.getCostUsd() } : outcome;
  }
}

const markIfIncomplete = (outcome: AttemptResult, strandedWork: FinishedWork['strandedWork']): AttemptResult =>
  outcome.type === 'done' && strandedWork.length > 0
    ? { ...outcome, result: { ...outcome.result, incomplete: true } }
    : outcome;
