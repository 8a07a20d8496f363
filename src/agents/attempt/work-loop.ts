import type { WorkSnapshot } from '../../git/commit/snapshot.ts';
import { describeWorkProblem, type WorkProblem, workProblemPrompt } from '../../git/commit/work-problem.ts';
import { onlyWorkflows } from '../../git/commit/workflows.ts';
import { hasFilledDisk, SpaceWatch } from '../../git/space.ts';
import { testMs } from '../../project/shell/shell.ts';
import type { Verdict } from '../../project/testing/verdict.ts';
import type { Job } from '../../protocol/agent.ts';
import { isHandover } from '../../protocol/agent.ts';
import type { Task } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { PcTrouble } from '../../sandbox/pc-trouble.ts';
import type { Checkpointer } from '../checkpoint/checkpointer.ts';
import type { Executor, ExecutorEvent, ExecutorOutcome } from '../executors/executor.ts';
import { remarksFor } from '../review/remarks.ts';
import { describeReview, type Review } from '../review/review.ts';
import { reviewChange } from '../review/second-look.ts';
import { afterFailure } from '../specialists/model.ts';
import type { Specialist } from '../specialists/specialist.ts';
import type { AttemptTests, ChangeUnderTest } from '../testing/attempt-tests.ts';
import { describeVerdict, fixText } from '../testing/verdict-text.ts';
import { AgentRuns } from './agent-runs.ts';
import type { JobParts, StepParts } from './job-parts.ts';
import type { Notes } from './notes.ts';
import { type About, goOnText, handoverText, moreText, promptFor, rulesFor, taskText } from './prompt.ts';
import { type PullTemplate, pullTemplateIn } from './pull-template.ts';
import { questionIn } from './questions.ts';

export interface WorkParts extends StepParts, Pick<JobParts, 'reviewer' | 'askForReview' | 'verify'> {
  readonly job: Job;
  readonly executor: Executor;
  readonly specialist: Specialist;
  readonly tests: AttemptTests;
  /** The organization's template for pull requests, for repositories without one. */
  readonly defaultTemplate: () => Promise<string | null>;
  readonly checkpointer: Checkpointer;
  readonly notes: Notes;
  /** What the forge demands of the commits, and why it has refused them. */
  readonly publishingNotes: readonly string[];
}

/** `commit` is in the workspace's `publishDir`. If there is a verdict, the tests could write to that repository. */
export interface Finished {
  readonly type: 'finished';
  readonly summary: string | null;
  readonly commit: CommitId;
  readonly verdict: Verdict;
}

export type WorkOutcome =
  | Finished
  | { readonly type: 'unchanged'; readonly summary: string | null }
  /** `isSaved`: the work was saved before the tests started. */
  | { readonly type: 'interrupted'; readonly isSaved: boolean }
  /** `isIgnored`: the agent did not fix its work although it was told as often as allowed. */
  | { readonly type: 'failed'; readonly reason: string; readonly isIgnored?: boolean }
  | Exclude<ExecutorOutcome, { type: 'finished' | 'interrupted' | 'failed' }>;

/** A result that can be published, a complaint about work that cannot, or the end of the attempt. */
type Judged = WorkOutcome | Extract<WorkSnapshot, { type: 'complaint' }>;

/** Whether the work was saved before the tests ran. What the tests have changed since then is not worth saving. */
export function isSaved(outcome: WorkOutcome): boolean {
  if (outcome.type === 'interrupted') return outcome.isSaved;
  return outcome.type === 'finished' && (outcome.verdict.type !== 'not-run' || outcome.verdict.tail !== undefined);
}

/**
 * The work in an attempt's clone, from the start of the agent to the last test.
 *
 *   agent ─→ commit ─→ verify ─→ review ─→ finished
 *     ├─── what fails ────┤        │       at most `verify.maxFixes` times
 *     ├─ what people say ─┘        │
 *     └───────── remarks ──────────┘       once
 *
 * All runs of the agent share the attempt's time and budget.
 */
export class WorkLoop {
  readonly #parts: WorkParts;
  readonly #runs: AgentRuns;
  /** Whether the last checkpoint contains all work that is worth saving. */
  #isSaved = false;
  /** Whether the agent has reported something or has ended. From then on, it may have caused any error. */
  hasBegun = false;
  /**
   * The fetch that has begun after the agent's last run, if nothing else runs before the work is published. Resolves
   * with whether it was possible.
   */
  fetched: Promise<boolean> | null = null;
  /** Whether everything was stopped because the agent has filled the disk. */
  hasFilledDisk = false;
  review: Review | null;
  #lastTested: { readonly content: string; readonly verdict: Verdict } | null = null;
  /** Whether the agent's last run has changed nothing. Another would cost as much, and do the same. */
  #isStuck = false;
  #template: PullTemplate | null = null;
  /** Whether the agent had to be told that its work is wrong. */
  #hasFailed = false;
  readonly #space: SpaceWatch;
  readonly #signal: AbortSignal;

  constructor(parts: WorkParts) {
    this.#parts = parts;
    this.review = parts.workspace.reviewTrailer;
    this.#space = new SpaceWatch(parts.workspace.folder, parts.freeBytes);
    this.#signal = AbortSignal.any([parts.signal, this.#space.signal]);
    const onEvent = (event: ExecutorEvent): void => {
      this.hasBegun = true;
      parts.onEvent(event);
    };
    this.#runs = new AgentRuns({ ...parts, signal: this.#signal, onEvent });
  }

  async run(): Promise<WorkOutcome> {
    const outcome = await this.#run().finally(() => {
      this.#space.close();
      this.#parts.notes.close();
    });
    const { reason } = this.#space;
    if (reason === null || outcome.type === 'finished' || this.#parts.signal.aborted) return outcome;
    this.hasFilledDisk = hasFilledDisk(await this.#parts.workspace.size());
    if (!this.hasFilledDisk) throw new PcTrouble({ code: 'disk-full', said: reason }, reason);
    return { type: 'failed', reason };
  }

  async #run(): Promise<WorkOutcome> {
    try {
      this.#template = await this.#templateFor(this.#parts.job.task);
      const outcome = await this.#begin();
      return outcome.type === 'finished' ? await this.#finish(outcome.summary) : this.#unfinished(outcome);
    } catch (error) {
      if (!this.#signal.aborted) throw error;
      return { type: 'interrupted', isSaved: this.#isSaved };
    }
  }

  /** Lets the agent fix its work, within the limits, until it can be published and its tests pass. */
  async #finish(summary: string | null): Promise<WorkOutcome> {
    const { workspace, verify, notes, say } = this.#parts;
    let finished: Finished | null = null;
    let isIgnored = false;
    let [result, said] = [await this.#judge(summary), summary];
    for (let fixes = 1; ; fixes += 1) {
      if (result.type === 'finished') finished = result;
      const problem = problemIn(result);
      const isOver =
        problem !== null &&
        !notes.isWaiting &&
        (fixes > verify.maxFixes || (result.type === 'finished' && this.#isStuck));
      isIgnored = isOver && fixes > 1;
      if (isOver) break;
      const review = problem === null && !notes.isWaiting ? await this.#reviewOnce(result) : null;
      const told = problem ?? (review !== null ? remarksFor(review.said ?? '') : notes.isWaiting ? '' : null);
      if (told === null || !this.#runs.canGoOn) {
        if (review !== null) this.#keep({ ...review, isAnswered: false });
        break;
      }
      if (result.type === 'finished') await workspace.leaveOutSince(result.commit, this.#signal);
      this.#hasFailed ||= problem !== null;
      if (problem === null) fixes -= 1;
      else say(`the agent is told what is wrong (${fixes} of ${verify.maxFixes})`);
      const next = await this.#runAgent(told);
      // Until now, the remarks would be lost with this PC, so the next attempt would have to ask for them again.
      if (review !== null && (next.type === 'finished' || next.type === 'failed'))
        this.#keep({ ...review, isAnswered: next.type === 'finished' });
      if (next.type === 'failed') return this.#fallBack(result, finished, next.reason);
      if (next.type !== 'finished') return this.#unfinished(next);
      said = joined(said, next.summary);
      result = await this.#judge(said);
    }
    if (result.type !== 'complaint') return result;
    const outcome = this.#fallBack(result, finished, null);
    return outcome.type === 'failed' ? { ...outcome, isIgnored } : outcome;
  }

  /**
   * Returns the review if there are remarks for the agent. Nothing is reviewed twice, unless people ask for more during
   * the review. What is added to a pull request is read by people already.
   */
  async #reviewOnce(result: Judged): Promise<Review | null> {
    const { job, reviewer, checkpointer, notes, say } = this.#parts;
    const isOpen = job.task.body.source.type === 'pull';
    if (reviewer === null || isOpen || this.review !== null || result.type !== 'finished') return null;
    if (!this.#isSaved) await checkpointer.make(result.commit);
    this.#isSaved = true;
    say(`${reviewer.name} reviews the change`);
    const wanted = withMore(taskText(job.task), notes.text);
    const own = { runs: this.#runs, work: checkpointer.latest, wanted, signal: this.#signal };
    const parts = { ...this.#parts, reviewer, ...own };
    const review = await reviewChange(parts, result.commit);
    say(describeReview(review));
    if (review.remarks) return review;
    if (!notes.isWaiting || !this.#runs.canGoOn) this.#keep(review);
    return null;
  }

  #keep(review: Review): void {
    this.review = review;
    this.#parts.workspace.reviewTrailer = review;
  }

  /** Falls back to the result of an earlier run of the agent. Fails if none could be published. */
  #fallBack(last: Judged, finished: Finished | null, why: string | null): WorkOutcome {
    const reasons = [
      ...(last.type === 'complaint' ? [describeWorkProblem(last.complaint)] : []),
      ...(why ? [why] : []),
    ];
    const reason = reasons.join('; after it was told: ');
    if (finished === null) return { type: 'failed', reason };
    this.#parts.say(`the agent did not fix what is wrong: ${reason}`);
    return finished;
  }

  #unfinished(outcome: Exclude<ExecutorOutcome, { type: 'finished' }>): WorkOutcome {
    return outcome.type === 'interrupted' ? { ...outcome, isSaved: this.#isSaved } : outcome;
  }

  /** Commits before the tests run, because files that the tests create are not part of the work. */
  async #judge(summary: string | null): Promise<Judged> {
    const { workspace, reviewer, tests, say } = this.#parts;
    say('the agent has finished; committing its work');
    // Without tests and a review, the work is published next.
    if (tests.line === null && reviewer === null) this.fetched = workspace.fetch(this.#signal);
    const snapshot = await workspace.snapshot(this.#signal);
    if (snapshot.type === 'unchanged') return this.#unchanged(summary);
    if (snapshot.type === 'complaint') {
      say(describeWorkProblem(snapshot.complaint));
      return snapshot;
    }
    const { commit } = snapshot;
    await this.#leaveOut(commit);
    const verdict = await this.#verify(await tests.changeOf(commit, this.#signal));
    say(describeVerdict(verdict));
    return { type: 'finished', summary, commit, verdict };
  }

  async #unchanged(summary: string | null): Promise<Judged> {
    const { job, workspace, say } = this.#parts;
    // Not every comment on a pull request needs a change.
    const isAnswer = job.task.body.source.type === 'pull';
    const files = isAnswer ? [] : await workspace.unpublished(workspace.base.commit, this.#signal);
    if (files.length === 0) return { type: 'unchanged', summary };
    const complaint: WorkProblem = { code: 'only-ignored', files };
    say(describeWorkProblem(complaint));
    return { type: 'complaint', complaint };
  }

  /** Takes out workflow changes before the tests run, so that the tests see what is published. */
  async #leaveOut(work: CommitId): Promise<void> {
    const { job, workspace, checkpointer, say, onEvent } = this.#parts;
    const { commit, leftOut } = await workspace.publishable(work, this.#signal);
    if (leftOut === null) return;
    say(`changes to workflows are not published without --allow-workflows: ${leftOut.files.join(', ')}`);
    for (const line of leftOut.patch.split('\n')) onEvent({ type: 'output', line, stream: 'stdout' });
    if (commit !== null) return;
    // Saves the work with its workflow changes, so that a retry with `--allow-workflows` can publish it.
    await checkpointer.make(work, true);
    throw onlyWorkflows(job.task.id);
  }

  /** Work that is as it was at the last test has the same verdict. */
  async #verify(change: ChangeUnderTest): Promise<Verdict> {
    const { job, tests, checkpointer } = this.#parts;
    const last = this.#lastTested;
    this.#isStuck = last?.content === change.content;
    if (change.plan?.suites.length) {
      await checkpointer.make(change.commit);
      this.#isSaved = true;
      await this.#forgetFetched();
    }
    if (last !== null && this.#isStuck) return last.verdict;
    const limits = () => ({ wallMs: Math.min(testMs, this.#runs.leftMs), idleMs: job.task.body.limits.idleMs });
    const verdict = await tests.verify(change, { limits, signal: this.#signal });
    this.#lastTested = { content: change.content, verdict };
    return verdict;
  }

  /** The first run of the agent, which may continue an earlier session. */
  #begin(): Promise<ExecutorOutcome> {
    const { job, workspace, executor, notes } = this.#parts;
    const { isContinued, changedSince } = workspace;
    const { session = null, heard = [] } = job.saved?.checkpoint ?? {};
    notes.open(isContinued && session !== null && session === executor.session ? heard : []);
    const opening = isHandover(job) ? handoverText(job.task, this.#about()) : goOnText(job.task);
    const goOn = [opening, ...this.#cloneNotes.map((note) => `- ${note}\n`)].join('');
    if (isContinued || changedSince === null) return this.#runAgent(isContinued ? goOn : null);
    return this.#runAgent(moreText(job.task, changedSince), rulesFor(job.task, this.#about()));
  }

  /** Null if the task opens no pull request. */
  async #templateFor({ body: { repository, source } }: Task): Promise<PullTemplate | null> {
    if (repository.type !== 'github' || source.type === 'pull') return null;
    const { workspace, defaultTemplate } = this.#parts;
    const own = await pullTemplateIn(workspace.clone);
    const text = own === null ? await defaultTemplate() : null;
    return text === null ? own : { text };
  }

  get #cloneNotes(): readonly string[] {
    return [...this.#parts.tests.notes, ...this.#parts.publishingNotes];
  }

  #about(): About {
    const { workspace } = this.#parts;
    return {
      verify: this.#parts.tests.line,
      template: this.#template,
      notes: [...workspace.notes, ...(workspace.isContinued ? [] : this.#cloneNotes)],
    };
  }

  /** Runs the agent until it has heard everything that people have said. */
  async #runAgent(
    followUp: string | null,
    prompt = promptFor(this.#parts.job.task, this.#about()),
  ): Promise<ExecutorOutcome> {
    let outcome = await this.#runOnce(followUp, prompt);
    while ((outcome.type === 'finished' || outcome.type === 'asked') && this.#parts.notes.isWaiting) {
      if (!this.#runs.canGoOn) break;
      const before = outcome.type === 'finished' ? outcome.summary : null;
      const next = await this.#runOnce('', prompt);
      outcome = next.type === 'finished' ? { ...next, summary: joined(before, next.summary) } : next;
    }
    return outcome;
  }

  /** The agent first hears what people have said since its last run. */
  async #runOnce(followUp: string | null, prompt: string): Promise<ExecutorOutcome> {
    const { workspace, executor, specialist, checkpointer, tests, notes, say } = this.#parts;
    await this.#forgetFetched();
    if (notes.isWaiting) say('the agent is told what people have said');
    const { known, news } = notes.take();
    this.#isSaved = false;
    const run = (): Promise<ExecutorOutcome> =>
      this.#runs.run(executor, {
        specialist: this.#hasFailed ? afterFailure(specialist) : specialist,
        prompt: withMore(prompt, followUp === null ? known + news : known),
        followUp: followUp === null ? null : withMore(followUp, news),
        words: {
          listen: (tell) => notes.listen(tell),
          heard: (key) => {
            notes.heard(key);
            say('the agent has heard what people say');
          },
        },
        places: workspace.places,
        cwd: workspace.cwd,
        folder: workspace.folder,
        sessionDir: workspace.sessionDir,
      });
    try {
      const outcome = await tests.checkout.shell.withServers(() => {
        checkpointer.start();
        // A checkpoint under way would continue the setup's servers at its end.
        return run().finally(() => checkpointer.stop());
      });
      this.hasBegun = true;
      const question = outcome.type === 'finished' ? questionIn(outcome.summary) : null;
      return question === null ? outcome : { type: 'asked', question };
    } finally {
      await workspace.makeReadable();
    }
  }

  /** Something runs next, and others may push meanwhile. */
  async #forgetFetched(): Promise<void> {
    await this.fetched;
    this.fetched = null;
  }
}

/** What to tell the agent; null if there is nothing that it could fix. */
function problemIn(result: Judged): string | null {
  if (result.type === 'complaint') return workProblemPrompt(result.complaint);
  const verdict = result.type === 'finished' ? result.verdict : null;
  return verdict?.type === 'failed' && verdict.onBase === undefined ? fixText(verdict) : null;
}

const withMore = (text: string, more: string): string => [text, more].filter((one) => one !== '').join('\n');

const joined = (first: string | null, then: string | null): string | null =>
  first === null || then === null ? (first ?? then) : `${first}\n\n${then}`;
