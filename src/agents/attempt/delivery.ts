import { initPublishRepository } from '../../git/commit/import.ts';
import type { SnapshotCommit } from '../../git/commit/snapshot.ts';
import { describeWorkProblem } from '../../git/commit/work-problem.ts';
import { createVerdict, toVerifiedFlag } from '../../project/judge/verdict.ts';
import type { Checkpoint } from '../../protocol/checkpoint.ts';
import { type AttemptResult, failedResult, withSummary } from '../attempt-result.ts';
import { noOutput, readOutput } from '../description/output.ts';
import { type FinishedWork, publishWork } from '../publish/publish-work.ts';
import type { PublishedWork, PublishOutcome } from '../publish/publisher.ts';
import { formatStrandedWork, loadStrandedWork } from '../publish/stranded-work.ts';
import { checkMerge } from '../testing/check-merge.ts';
import { loadVerdict } from '../testing/saved-verdict.ts';
import type { TestContext } from '../testing/verifier.ts';
import { withVerdict } from '../testing/with-verdict.ts';
import { confirmGrant } from './grant.ts';
import type { AttemptResources, JobDeps } from './job-deps.ts';

/** Turns finished work into the attempt's result, whether this attempt or an earlier one has finished it. */
export class Delivery {
  readonly #context: JobDeps & TestContext;
  readonly #resources: AttemptResources;
  readonly #getCostUsd: () => number | null;

  constructor(context: JobDeps & TestContext, resources: AttemptResources, getCostUsd: () => number | null) {
    this.#context = context;
    this.#resources = resources;
    this.#getCostUsd = getCostUsd;
  }

  /**
   * Recreates the commit with trailers for the test and review results. The new commit goes into a fresh git directory,
   * because the tests and the reviewer had write access to the old directory.
   */
  async addResultTrailers({ commit, verdict }: Pick<FinishedWork, 'commit' | 'verdict'>): Promise<SnapshotCommit> {
    const { workspace, signal } = this.#context;
    if (verdict.checks.length === 0 && workspace.tree.reviewTrailer === null) return commit;
    return workspace.commits.recreateCommit(commit, toVerifiedFlag(verdict), signal);
  }

  /**
   * Publishes work that an earlier attempt finished. The commit is recreated with the current attempt's number, because
   * that number is the fencing token for the push (see I3 in docs/internals/protocol.md).
   */
  async publishSavedWork({ attempt }: Checkpoint): Promise<AttemptResult> {
    const { workspace, signal, reportProgress } = this.#context;
    reportProgress(`publishing the work that attempt ${attempt} finished`);
    const snapshot = await workspace.commits.takeSnapshot(signal);
    if (snapshot.type === 'unchanged') return this.endWithoutChanges(null);
    if (snapshot.type === 'complaint') return failedResult(describeWorkProblem(snapshot.complaint), this.#getCostUsd());
    const fetchResult = await workspace.refreshMirror(signal);
    const verdict =
      (await loadVerdict(this.#context, snapshot.commit)) ??
      (await checkMerge(
        this.#context,
        (await workspace.commits.removeWorkflowChanges(snapshot.commit, signal)).commit ?? snapshot.commit,
      ));
    const commit = await this.addResultTrailers({ commit: snapshot.commit, verdict });
    const strandedWork = await loadStrandedWork(workspace.outputDir);
    return this.publish({
      commit,
      fetchResult,
      summary: null,
      verdict,
      review: workspace.tree.reviewTrailer,
      strandedWork,
    });
  }

  /** Completes the publication of a commit that an earlier attempt has pushed. */
  async adoptCommit(work: PublishedWork): Promise<AttemptResult> {
    const { commit, checks } = work;
    const { mirror, publishDir, outputDir } = this.#context.workspace;
    await initPublishRepository({ base: commit, mirrorDir: mirror.dir, publishDir });
    const verdict =
      checks === null
        ? createVerdict('not-run')
        : ((await loadVerdict(this.#context, commit)) ?? (await checkMerge(this.#context, commit)));
    const strandedWork = await loadStrandedWork(outputDir);
    const outcome = await this.#resources.publisher.adoptCommit(work, { verdict, strandedWork });
    return withVerdict(markIfIncomplete(this.#withCost(outcome), strandedWork), verdict);
  }

  async publish(work: FinishedWork): Promise<AttemptResult> {
    const { task, workspace, signal, reportProgress } = this.#context;
    await confirmGrant(this.#context, this.#resources.forge, workspace.others);
    const outcome = this.#withCost(
      await publishWork({ ...this.#resources, task, workspace, signal, reportProgress }, work),
    );
    // The branch may have got another commit, such as that of a duplicate task. Without a base, it gets a recheck.
    const { base: _, ...withoutBase } = work.verdict;
    const isAsChecked = outcome.type === 'done' && outcome.result.commit === work.commit;
    const result = withVerdict(markIfIncomplete(outcome, work.strandedWork), isAsChecked ? work.verdict : withoutBase);
    if (result.type !== 'done') return result;
    // If no pull request shows the agent's description, the summary does.
    const { title, body } = result.result.pullRequest === null ? await readOutput(workspace.outputDir) : noOutput;
    const notice = work.strandedWork.length > 0 && formatStrandedWork(work.strandedWork, task.id);
    return withSummary(
      result,
      [notice, title && `# ${title}`, body, work.summary].filter(Boolean).join('\n\n') || null,
    );
  }

  async endWithoutChanges(summary: string | null): Promise<AttemptResult> {
    const outcome = await this.#resources.publisher.endWithoutChanges(summary, this.#context.workspace.base.commit);
    return this.#withCost(withSummary(outcome, summary));
  }

  #withCost(outcome: PublishOutcome): AttemptResult {
    return outcome.type === 'done' || outcome.type === 'failed' ? { ...outcome, costUsd: this.#getCostUsd() } : outcome;
  }
}

const markIfIncomplete = (outcome: AttemptResult, strandedWork: FinishedWork['strandedWork']): AttemptResult =>
  outcome.type === 'done' && strandedWork.length > 0
    ? { ...outcome, result: { ...outcome.result, incomplete: true } }
    : outcome;
