import { isTransient } from '../../base/retry.ts';
import { ensureSection, type MeshComments } from '../../forge/comments.ts';
import { ForgeError } from '../../forge/errors.ts';
import { holdPull } from '../../forge/pulls/hold.ts';
import { updateHeadBranch } from '../../forge/pulls/long-lived.ts';
import { toMergeRefusal } from '../../forge/pulls/merge-refusal.ts';
import { formatResultComment } from '../../forge/text/description.ts';
import { resultMarker } from '../../forge/text/marker.ts';
import { findPostedSpelling, type PullMarker } from '../../forge/text/pull-marker.ts';
import { pullKeyPrefix } from '../../protocol/values/task-key.ts';
import { toStopRecord } from '../commands/answers.ts';
import { formatStop } from '../commands/stop-text.ts';
import type { OpenPull } from './open-pull.ts';
import type { PullSnapshot } from './plan/input.ts';
import type { ActionResult, PullAction } from './plan/steps.ts';
import type { PullPlanner } from './pull-planner.ts';
import type { ReaderDeps } from './pull-reader.ts';
import type { FollowedRepository } from './tracked-pull.ts';

const budgetSpentText =
  '**issue-mesh** has spent the budget for this pull request, so no agent can work on it. Make any further changes yourself.';

interface ActionTarget {
  readonly repository: FollowedRepository;
  readonly snapshot: PullSnapshot;
  readonly planner: PullPlanner;
  /** A merge needs a second reading of the pull request, which is the follower's job. */
  merge(): Promise<void>;
}

/** Carries out what the rules have planned for a pull request, on the forge and in the mesh. */
export class PullPerformer {
  readonly #deps: ReaderDeps;
  readonly #comments: MeshComments;

  constructor(deps: ReaderDeps, comments: MeshComments) {
    this.#deps = deps;
    this.#comments = comments;
  }

  async commentOnce({ number, conversation }: OpenPull, wanted: PullMarker, text: string): Promise<void> {
    const marker = findPostedSpelling(wanted, conversation);
    await this.#comments.ensure(number, { marker, body: `${text}\n\n${marker}`, isFinal: true }, conversation);
  }

  async perform(action: PullAction, target: ActionTarget): Promise<ActionResult> {
    try {
      return await this.#dispatch(action, target);
    } catch (error) {
      return this.#handleError(error, action, target);
    }
  }

  async #dispatch(action: PullAction, { repository, snapshot, merge }: ActionTarget): Promise<ActionResult> {
    const { pull, trackedPull, holds } = snapshot;
    const { forge, pullTasks } = this.#deps;
    const { number } = pull;
    switch (action.type) {
      case 'submit':
      case 'retry': {
        const outcome = await (action.type === 'submit'
          ? pullTasks.submitFollowUp(trackedPull.task, action.draft, repository)
          : pullTasks.retryFollowUp(trackedPull.task, action.key, action.post, repository, action.modelChoice));
        if (outcome === 'budget-spent') await this.commentOnce(pull, { type: 'budget-spent' }, budgetSpentText);
        return outcome === 'later' ? 'later' : 'changed';
      }
      case 'cancel':
      case 'withdraw':
        await (action.type === 'cancel'
          ? pullTasks.cancelFollowUps(action.key ?? pullKeyPrefix(repository, number), action.reason)
          : pullTasks.withdrawFollowUp(action.key, action.reason));
        // A task cannot be cancelled while it is publishing. Return `later`, so that the next poll cancels it if
        // needed.
        return 'later';
      case 'tell':
        if (!action.isEdit || !(await forge.tracker.hasUnseenEditors?.()))
          await pullTasks.tellAgent(action.key, action.note);
        return 'done';
      case 'warn':
        pullTasks.warnFollowUpProblem(repository, number, action.problem);
        return 'done';
      case 'comment':
        await this.commentOnce(pull, action.marker, action.text);
        return 'done';
      case 'record-stop':
        await this.#comments.ensure(
          action.stop.issue,
          toStopRecord(action.stop, formatStop(action.stop, `its work on #${number}`, action.savedWorkOf)),
        );
        return 'done';
      case 'rerun':
        return (await forge.reviews.rerunChecks?.(action.checks)) ? 'changed' : 'done';
      case 'retitle':
        await forge.reviews.retitle(number, action.title);
        return 'changed';
      case 'merge':
        await merge();
        return 'later';
      case 'dequeue':
      case 'disable-auto-merge':
        await (action.type === 'dequeue'
          ? forge.reviews.mergeQueue?.dequeue(number)
          : forge.reviews.disableAutoMerge(number));
        await this.commentOnce(pull, action.marker, action.text);
        return 'changed';
      case 'hold':
        await holdPull(forge.reviews, this.#comments, pull, action.hold);
        return 'changed';
      case 'ready':
        await forge.reviews.markReady(number, holds.draftedAt);
        return 'changed';
      case 'describe':
        await ensureSection(forge.reviews, number, action.section);
        return 'done';
      case 'show-result': {
        const comment = { marker: resultMarker, body: formatResultComment(action.section) };
        await this.#comments.ensure(number, comment, pull.conversation);
        return 'done';
      }
      case 'update-branch':
        await updateHeadBranch(forge, pull, repository.base);
        return 'changed';
    }
  }

  /** Reports an action that the forge has refused. Rethrows every other error. */
  #handleError(error: unknown, { type }: PullAction, { repository, snapshot, planner }: ActionTarget): ActionResult {
    const { number, head } = snapshot.pull;
    const { pullTasks, now } = this.#deps;
    if (!(error instanceof ForgeError) || error.code === 'unauthorized') throw error;
    const isMerging = type === 'merge' || type === 'update-branch';
    // On a merge or a branch update, HTTP 500 or an unknown GraphQL error may be permanent, so it counts as a refusal.
    const mayBePermanent = isMerging && (error.status === 500 || error.status === 200);
    if (isTransient(error) && !mayBePermanent) throw error;
    if (!isMerging) {
      // For example, the conversation is locked. The other actions can still succeed.
      pullTasks.warnFollowUpProblem(repository, number, error.message);
      return 'done';
    }
    const cause = toMergeRefusal(error);
    if (planner.memory.refusal?.cause?.reason !== cause.reason)
      pullTasks.warnAutoMergeProblem(repository, `#${number}: ${error.message}`);
    planner.recordRefusal({ action: type, head, cause, at: now() });
    return 'later';
  }
}
