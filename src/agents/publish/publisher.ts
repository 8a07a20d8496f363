import { pauseAfter, retrying } from '../../base/retry.ts';
import type { Checks } from '../../git/commit/commit.ts';
import { type ChangeSummary, repliesTo, splitReplies } from '../../github/text/replies.ts';
import { isVerified, verdictOf } from '../../project/testing/verdict.ts';
import type { AgentReport, Job, PublishStep } from '../../protocol/agent.ts';
import { branchesOf } from '../../protocol/record.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { addUsd } from '../../protocol/values/money.ts';
import { type Ending, failed } from '../ending.ts';
import type { Forge } from '../forge/forge.ts';
import type { Grant, Grants } from './grants.ts';
import { pullRequestText, type WorkDescription } from './pull-request.ts';
import { judgePullTip, judgeTip } from './tip.ts';

export interface PublisherParts {
  readonly job: Job;
  /** What the task answers: see `eventOf`. */
  readonly event: string;
  readonly forge: Forge;
  readonly grants: Grants;
  readonly report: (report: AgentReport) => void;
  /** Comments that came while the agent worked. They get an answer, like those that the task began with. */
  readonly comments: () => readonly number[];
  /** The cost of this attempt so far. */
  readonly costUsd: () => number | null;
  /** The models of all attempts. */
  readonly models?: () => readonly string[];
  readonly backoffMs: readonly number[];
  readonly signal: AbortSignal;
}

/** How publishing ended. The job adds what it cost. */
export type Published = { readonly type: 'done'; readonly result: TaskResult } | Ending;

/** After this many lost races, somebody else is using the branch. */
const MaxMoves = 5;

/** Publishes a commit. Each step needs a grant of its own. */
export class Publisher {
  readonly #parts: PublisherParts;
  readonly #branches: readonly [string, ...string[]];
  readonly #isFollowUp: boolean;
  #branch: string;

  constructor(parts: PublisherParts) {
    this.#parts = parts;
    this.#branches = branchesOf(parts.job.task, parts.event);
    this.#branch = this.#branches[0];
    this.#isFollowUp = parts.job.task.body.source.type === 'pull';
  }

  /** Where the result goes, unless the branch is taken. */
  get branch(): string {
    return this.#branch;
  }

  /**
   * Does only the remaining steps if an earlier attempt has already pushed its commit. Otherwise returns null. A
   * follow-up also accepts the commit of another task that answers the same event.
   */
  async finishEarlier(): Promise<Published | null> {
    const { job, event } = this.#parts;
    if (job.publication === null && !this.#isFollowUp) return null;
    for (const branch of this.#branches) {
      const tip = await this.#tip(branch);
      const isThere = this.#isFollowUp ? tip?.event === event : tip?.commit === job.publication?.commit;
      if (!tip || !isThere) continue;
      this.#branch = branch;
      return this.adopt(tip.commit, tip);
    }
    return null;
  }

  /** Takes a commit for the result that the mesh has already pushed. */
  adopt(commit: CommitId, checks: Checks | null, branch = this.#branch): Promise<Published> {
    this.#branch = branch;
    return this.#open(commit, { summary: null, ...known(checks) });
  }

  /**
   * Pushes the commit and opens the pull request. If the connection breaks or somebody else pushes first, it reads the
   * branch again to see what happened, and asks for a new grant. `isNewBranch`: the branch was missing a moment ago, so
   * it need not be read first. If that has changed, the server refuses the push. `describing` is needed after the push.
   */
  async publish(
    commit: CommitId,
    gitDir: string,
    describing: Promise<WorkDescription>,
    isNewBranch = false,
  ): Promise<Published> {
    const { job, event, forge, backoffMs, signal } = this.#parts;
    const own = { task: job.task.id, attempt: job.attempt, event, commit };
    let isMissing = isNewBranch;
    for (let moves = 0, failures = 0; moves < MaxMoves; ) {
      const tip = isMissing ? null : await this.#tip();
      isMissing = false;
      const found = judgeTip(tip, own, this.#branch);
      if (found.type === 'taken') {
        const next = this.#branches[this.#branches.indexOf(this.#branch) + 1];
        if (found.by === 'duplicate' || next === undefined) return failed(found.reason, null, true);
        this.#branch = next;
        continue;
      }
      if (found.type === 'there') {
        const isOwn = found.commit === commit;
        const description = await describing;
        return this.#open(found.commit, isOwn ? description : { ...description, ...known(tip) });
      }
      const { expectedTip } = found;
      await this.#granted('push', commit, expectedTip);
      try {
        const pushed = await forge.push({ gitDir, commit, branch: this.#branch, expectedTip });
        if (pushed.type === 'pushed') return this.#open(commit, await describing);
        moves += 1;
      } catch (error) {
        const pauseMs = backoffMs[failures];
        if (pauseMs === undefined) throw error;
        failures += 1;
        await pauseAfter(error, pauseMs, signal);
      }
    }
    return failed(`the branch \`${this.#branch}\` moved with every push`, null);
  }

  /**
   * Adds the commit to the branch of the task's pull request, on top of `start`. Never overwrites a commit: if somebody
   * else has pushed, the next attempt continues from there.
   */
  async addToPull(
    commit: CommitId,
    start: CommitId,
    gitDir: string,
    describing: Promise<WorkDescription>,
  ): Promise<Published> {
    const { event, forge, backoffMs, signal } = this.#parts;
    let added = commit;
    const push = async (): Promise<Published | null> => {
      const found = judgePullTip(await this.#tip(), { event, commit, start });
      if (found.type === 'gone') return failed(`the branch \`${this.#branch}\` was deleted`, null, true);
      if (found.type === 'there') {
        added = found.commit;
        return null;
      }
      if (found.type === 'push') {
        await this.#granted('push', commit, start);
        const pushed = await forge.push({ gitDir, commit, branch: this.#branch, expectedTip: start });
        if (pushed.type === 'pushed') return null;
      }
      return failed(`somebody pushed to \`${this.#branch}\` meanwhile: the next attempt continues from there`, null);
    };
    const ended = await retrying(push, backoffMs, signal);
    if (ended !== null) return ended;
    const description = await describing;
    if (added === commit) return this.#open(added, description);
    // Another task has answered the same event with a commit of its own.
    const { files: _, ...others } = description;
    return this.#open(added, others);
  }

  /** Answers the reviewers. `commit` is the tip of the pull request's branch. */
  async reply(commit: CommitId, description: WorkDescription): Promise<Published> {
    const { job, event, forge, backoffMs, signal } = this.#parts;
    const { source } = job.task.body;
    if (source.type !== 'pull') throw new Error('bug: a reply without a pull request');
    const verified = isVerified(description.verdict);
    const changes = { commit, files: description.files ?? null };
    const comments = [...(source.comments ?? []), ...this.#parts.comments()];
    const replies = repliesTo({ ...source, comments }, splitReplies(description.summary), event, changes);
    const isReady = verified === true && source.adopted !== true;
    const send = async (): Promise<void> => {
      await this.#granted('open', commit, commit);
      await forge.reply(source.number, replies);
      if (isReady) await forge.markReady(source.number);
    };
    if (replies.length > 0 || isReady) await retrying(send, backoffMs, signal);
    const { number, url } = source;
    const result = { branch: this.#branch, commit, pullRequest: { number, url, state: 'open' as const } };
    return { type: 'done', result: verified === null ? result : { ...result, verified } };
  }

  /** If the tests fail, the pull request is a draft. */
  async #open(commit: CommitId, description: WorkDescription): Promise<Published> {
    const { job, event, forge, costUsd, backoffMs, signal } = this.#parts;
    if (this.#isFollowUp) return this.reply(commit, description);
    const verified = isVerified(description.verdict);
    const { review } = description;
    const checks = {
      ...(verified !== null && { verified }),
      ...(review && { secondLook: { by: review.by, remarks: review.remarks } }),
    };
    const published = (result: TaskResult): Published => ({ type: 'done', result: { ...result, ...checks } });
    if (!forge.opensPullRequests) return published({ branch: this.#branch, commit, pullRequest: null });
    const total = addUsd(job.earlierCostUsd, costUsd() ?? 0);
    const said = splitReplies(description.summary);
    const { title, body } = pullRequestText(
      job.task,
      job.attempt,
      { ...description, summary: said.summary, models: this.#parts.models?.() ?? [] },
      total,
    );
    const draft = verified === false;
    const open = async (): Promise<TaskResult> => {
      await this.#granted('open', commit, commit);
      const opened = await forge.openPullRequest({
        branch: this.#branch,
        branches: this.#branches,
        task: job.task.id,
        event,
        base: job.task.body.base,
        title,
        body,
        draft,
        labels: job.task.body.labels ?? [],
        commit,
      });
      const replies = this.#repliesOnIssue(opened, said, { commit, files: description.files ?? null });
      if (opened.pullRequest !== null && replies.length > 0) await forge.reply(opened.pullRequest.number, replies);
      return opened;
    };
    return published(await retrying(open, backoffMs, signal));
  }

  /** People have commented on the issue while the agent worked. The answers are on the pull request. */
  #repliesOnIssue({ pullRequest }: TaskResult, said: ReturnType<typeof splitReplies>, changes: ChangeSummary) {
    const { source } = this.#parts.job.task.body;
    const comments = [...this.#parts.comments()];
    if (source.type !== 'issue' || pullRequest === null || comments.length === 0) return [];
    const asked = { threads: [], comments, onIssue: { number: source.number, comments }, url: pullRequest.url };
    return repliesTo(asked, said, this.#parts.event, changes);
  }

  /** Asks for a grant until one arrives in time. */
  async #granted(step: PublishStep, commit: CommitId, expectedTip: CommitId | null): Promise<void> {
    const { grants, report, signal } = this.#parts;
    for (let grant: Grant | null = null; grant === null || !grant.isValid(); ) {
      const next = grants.next(step, signal);
      report({ type: 'ready', step, commit, expectedTip });
      grant = await next;
    }
  }

  #tip(branch = this.#branch): ReturnType<Forge['tip']> {
    const { forge, backoffMs, signal } = this.#parts;
    return retrying(() => forge.tip(branch), backoffMs, signal);
  }
}

/** What the trailers of a published commit say about it. */
const known = (checks: Checks | null): Pick<WorkDescription, 'verdict' | 'review'> => ({
  verdict: verdictOf(checks?.verified ?? null),
  review: checks?.review ?? null,
});
