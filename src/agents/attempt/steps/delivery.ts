import { clip } from '../../../base/lines.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import type { FetchResult } from '../../../git/workspace/workspace-context.ts';
import { toRecheckReport, toTestReport } from '../../../project/judge/retest.ts';
import {
  createVerdict,
  hasPassedChecks,
  isChangeAtFault,
  listWaitingChecks,
  toVerifiedFlag,
  type Verdict,
} from '../../../project/judge/verdict.ts';
import type { ResultDetails } from '../../../protocol/result-details.ts';
import { planQuestion } from '../../../protocol/stored/ends.ts';
import { leftUnfunded } from '../../../protocol/task/findings.ts';
import { existingBranchOf, isRetest } from '../../../protocol/task/source.ts';
import { shortPeerId } from '../../../protocol/values/short-ids.ts';
import { type AttemptResult, askedResult, failedResult, refusedResult, withSummary } from '../../attempt-result.ts';
import { restoreFindings } from '../../checkpoint/restore-progress.ts';
import { noOutput, readOutput } from '../../description/output.ts';
import { readTextChange } from '../../description/present-text.ts';
import type { At, Change, Work } from '../../progress/progress.ts';
import { toOmissionFindings } from '../../publish/omissions.ts';
import { publishWork } from '../../publish/publish-work.ts';
import type { Findings, PublishedWork, PublishOutcome } from '../../publish/publisher.ts';
import { refuseIfWeaker } from '../../recheck/recheck.ts';
import type { Review } from '../../review/review.ts';
import { checkMerge } from '../../testing/check-merge.ts';
import { buildFixTestsPrompt, describeVerdict } from '../../testing/verdict-text.ts';
import { withVerdict } from '../../testing/with-verdict.ts';
import type { AttemptPorts } from '../driver.ts';
import { confirmReadAccess } from '../read-access.ts';
import type { OpenAttempt } from './open-attempt.ts';

const maxLastWordsLength = 1_000;
const maxDescriptionLength = 6_000;

/** JSON would spell a control character with six, and the details of a result have little room. */
const toDetail = (text: string, maxLength: number): string =>
  clip(secrets.redact(text), maxLength).replaceAll(/[^\P{Cc}\n]|\p{Cs}/gu, ' ');

function withDetails(result: AttemptResult, details: ResultDetails): AttemptResult {
  if (result.type !== 'done' || Object.keys(details).length === 0) return result;
  return { ...result, resultDetails: { ...result.resultDetails, ...details } };
}

/** The summary is from before the repairs, and may claim that all is well. */
function withLastWords({ check: { verdict }, lastWords }: Work): Verdict {
  if (!isChangeAtFault(verdict) || lastWords === undefined) return verdict;
  return { ...verdict, lastWords: toDetail(lastWords, maxLastWordsLength) };
}

/** Turns work, or an ending without a commit, into the attempt's result. */
export class Delivery {
  readonly #attempt: OpenAttempt;

  constructor(attempt: OpenAttempt) {
    this.#attempt = attempt;
  }

  async addTrailers({ change, check: { verdict } }: Work, review: Review | null): Promise<Change> {
    const { workspace, signal } = this.#attempt.context;
    const results = { verified: toVerifiedFlag(verdict), review, hasRun: verdict.checks.length > 0 || review !== null };
    const { commit } = await workspace.commits.seal(workspace.commits.find(change), results, signal);
    return { ...change, commit };
  }

  async publish({ work, review }: At<'ready'>, fetchResult: FetchResult): Promise<AttemptResult> {
    const { context, forge, publisher, preflight } = this.#attempt;
    const { task, workspace, signal, reportProgress } = context;
    const { summary } = work;
    const verdict = withLastWords(work);
    const snapshot = workspace.commits.findSealed(work.change.commit);
    const unansweredReviewer = review?.isAnswered === false ? review.by : undefined;
    await confirmReadAccess(context, forge, workspace.others);
    const { outcome, omissions, isAsChecked } = await publishWork(
      { task, workspace, forge, publisher, preflight, signal, reportProgress },
      { snapshot, summary, omissions: { ...work.omissions, unansweredReviewer }, verdict, review, fetchResult },
    );
    // Without a base, the result gets a recheck.
    const { base: _, ...withoutBase } = verdict;
    return this.#toResult(outcome, { summary, omissions, verdict: isAsChecked ? verdict : withoutBase });
  }

  async end(ending: Parameters<AttemptPorts['end']>[0]): Promise<AttemptResult> {
    const { context, forge, publisher, reporter } = this.#attempt;
    const { costUsd } = reporter.usage;
    context.signal.throwIfAborted();
    // A question, a plan or a reply is published too.
    await confirmReadAccess(context, forge, context.others);
    switch (ending.type) {
      case 'no-change':
        return this.#withCost(
          withSummary(await publisher.endWithoutChanges(ending.summary, context.workspace.base.commit), ending.summary),
        );
      case 'overtaken': {
        const branch = existingBranchOf(context.task.body)?.branch ?? '';
        const result = { branch, commit: null, pullRequest: null, nothingToDo: true } as const;
        return withSummary(
          { type: 'done', result, costUsd },
          'Somebody has pushed a newer commit, so this repair has ended.',
        );
      }
      case 'question':
        return askedResult(ending, costUsd);
      case 'plan':
        return { ...failedResult('the agent has a plan', costUsd, true), question: planQuestion, plan: ending.plan };
      case 'failure':
        return failedResult(ending.reason, costUsd, ending.isFinal);
      case 'quota':
        return { ...ending, costUsd };
      case 'wait-for-funds':
        return refusedResult(leftUnfunded);
    }
  }

  /**
   * A retry first tests a draft that an earlier PC could not judge. If the checks blame the change, the agent gets their
   * `failures`. No agent can help if the checks pass or wait. A retest starts none for anything but a failure (W7).
   */
  async testDraft(): Promise<AttemptResult | { readonly type: 'needs-agent'; readonly failures?: string }> {
    const { context, job, publisher } = this.#attempt;
    const { source, answers } = job.task.body;
    const draft = source.type === 'pull' ? undefined : source.continues;
    if (!draft?.testsFirst || job.saved !== null || answers !== undefined || job.notes?.length)
      return { type: 'needs-agent' };
    const commit = context.workspace.tipAtStart;
    const verdict = await checkMerge(context, commit);
    if (isChangeAtFault(verdict)) return { type: 'needs-agent', failures: buildFixTestsPrompt(verdict) };
    const movesLikeRecheck = isRetest(job.task.body);
    const isSettled = hasPassedChecks(verdict) || movesLikeRecheck || listWaitingChecks(verdict).length > 0;
    if (!isSettled) return { type: 'needs-agent' };
    const refusal = refuseIfWeaker(verdict, job);
    if (refusal !== null) return refusal;
    this.#attempt.reporter.usage.reportDetails({ noTurn: true });
    if (movesLikeRecheck) this.#attempt.report({ type: 'tested', report: toRecheckReport(verdict) });
    else this.reportTests(verdict, null);
    const summary =
      verdict.type === 'passed'
        ? 'The checks pass now, so no change was needed.'
        : `Tested again, and ${describeVerdict(verdict)}.`;
    const findings = { verdict, summary, isRetest: true };
    const checks = { verified: toVerifiedFlag(verdict), review: null };
    // The pull request has another objection, or removes tests that this PC does not run.
    const pushed = { branch: draft.branch, commit, checks: draft.author?.isPartial ? null : checks };
    return this.#toResult(await publisher.adoptCommit(pushed, findings), findings);
  }

  /** Completes the publication of a commit that an earlier attempt has pushed. */
  async adoptCommit(pushed: PublishedWork): Promise<AttemptResult> {
    const { context, job, publisher } = this.#attempt;
    const { workspace, meshSecret, signal } = context;
    this.#attempt.reporter.usage.reportDetails({ noTurn: true });
    const saved = await restoreFindings({ job, workspace, meshSecret }, pushed.commit, signal);
    const verdict =
      pushed.checks === null ? createVerdict('not-run') : (saved.verdict ?? (await checkMerge(context, pushed.commit)));
    const findings = { ...saved, verdict };
    return this.#toResult(await publisher.adoptCommit(pushed, findings), findings);
  }

  /** `saved` is the verdict that another PC would find with the work. */
  reportTests(own: Verdict | null, saved: Verdict | null): void {
    if (own?.checks.length) this.#attempt.report({ type: 'tested', report: toTestReport(own, saved) });
  }

  async #toResult(outcome: PublishOutcome, { verdict, summary, omissions }: Findings): Promise<AttemptResult> {
    const { workspace } = this.#attempt.context;
    if (outcome.type !== 'done') return this.#withCost(outcome);
    const { incomplete, details } = toOmissionFindings(omissions);
    const { tester } = verdict;
    const isOthersVerdict = tester !== undefined && tester !== this.#attempt.context.pcId;
    const result = {
      ...outcome.result,
      ...(incomplete && { incomplete }),
      ...(isOthersVerdict && { tester: shortPeerId(tester) }),
    };
    const output = await readOutput(workspace.outputDir);
    // If no pull request shows the agent's description, the summary does.
    const { title, body } = result.pullRequest === null ? output : noOutput;
    const heading = title && `# ${title}`;
    const text = [heading, body, summary].filter(Boolean).join('\n\n');
    const isNew = this.#attempt.publisher.isNewWork || (await readTextChange(workspace.outputDir))?.body;
    const description =
      isNew && output.body && toDetail([heading, output.body].filter(Boolean).join('\n\n'), maxDescriptionLength);
    const checked = withVerdict(this.#withCost({ ...outcome, result }), verdict);
    return withSummary(withDetails(checked, { ...details, ...(description && { description }) }), text || null);
  }

  #withCost(outcome: PublishOutcome): AttemptResult {
    const isPaid = outcome.type === 'done' || outcome.type === 'failed';
    return isPaid ? { ...outcome, costUsd: this.#attempt.reporter.usage.costUsd } : outcome;
  }
}
