/** The review of one result: what is shown, and what each answer does. */

import { sanitizeLine, showControls } from '../../base/console-text.ts';
import { failedError } from '../../base/exit.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import type { TaskJson } from '../../view/task-json.ts';
import type { PeerNameLookup } from '../../view/text/task-text.ts';
import { piecesOfWork, type Work, workWithStep } from '../../view/work.ts';
import { describeMessages } from '../output/describe-task.ts';
import { withProgress } from '../output/progress.ts';
import { showInPager } from '../work/pager.ts';
import type { ReviewState } from './findings.ts';
import { findObstacle, findUnseen, isApproved } from './obstacles.ts';
import { listOverlaps } from './overlaps.ts';
import type { FoundWork, ReviewFacts, ReviewSession } from './session.ts';
import { formatIssueStart } from './summary.ts';

/** The async methods throw CliError with the cause of a refusal, and ForgeError. */
export class Review {
  readonly #session: ReviewSession;
  readonly #facts: ReviewFacts;
  #state: ReviewState;

  private constructor(session: ReviewSession, facts: ReviewFacts, state: ReviewState) {
    this.#session = session;
    this.#facts = facts;
    this.#state = state;
  }

  static async open(session: ReviewSession, found: FoundWork): Promise<Review> {
    const facts = await session.readFacts(found);
    return new Review(session, facts, await readState(facts, found.work, found.pieces));
  }

  /** The work and its pull request, as they were last read. */
  get state(): ReviewState {
    return this.#state;
  }

  get commit(): CommitId {
    return this.#state.pull.head;
  }

  /** Shows the issue, what the agents say, and the diff of the whole pull request. Returns the files that had no room. */
  async showDiff(heading: string, nameOf: PeerNameLookup): Promise<readonly string[]> {
    const { context } = this.#session;
    const { work, pull, mergeBase, issue } = this.#state;
    if (mergeBase === null) throw failedError('it shares no commit with its base branch');
    const range = { repository: this.#facts.repository, base: mergeBase, commit: pull.head };
    const { text, hasColours, omittedPaths } = await withProgress(
      context,
      'fetching the diff',
      this.#session.loadDiff(work, range),
    );
    const sections = [
      heading,
      issue && formatIssueStart(issue, context.columns),
      describeMessages(work, nameOf, context.columns),
      (hasColours ? text : showControls(text)) || 'No file has changed.',
      omittedPaths.length > 0 &&
        ['These files are cut off or not shown:', ...omittedPaths.map((path) => `  ${sanitizeLine(path)}`)].join('\n'),
    ];
    await showInPager(context, sections.filter(Boolean).join('\n\n'));
    return omittedPaths;
  }

  async reload(): Promise<void> {
    const { work } = this.#state;
    const pieces = piecesOfWork(await this.#session.client.tasks());
    this.#state = await readState(this.#facts, workWithStep(pieces, work.id) ?? work, pieces);
  }

  /** Approves the state that was last read, unless it is approved already. */
  async approve(): Promise<void> {
    if (!isApproved(this.#state)) await this.#facts.approver.approve(this.#state.work, this.#state);
  }

  /** Approves for a caller who has seen nothing but the commit's id. */
  async approveUnseen(): Promise<void> {
    const { number, received = [] } = this.#facts;
    const obstacle = findObstacle(this.#state);
    if (obstacle !== null) throw failedError(obstacle);
    const unseen = findUnseen(this.#state, received);
    if (unseen !== null) throw failedError(`${unseen}. To read it and decide, run \`peer merge ${number}\``);
    await this.approve();
  }

  /** Sends the same request as `peer answer`. Returns what the peer says about it. */
  async requestChange(answer: string): Promise<readonly string[]> {
    const reply = await this.#session.client.call('retry', { id: this.#state.work.current.id, body: { answer } });
    if (reply.type === 'refused') throw failedError(reply.reason);
    const isStored = reply.type !== 'pending' && reply.type !== 'note-pending';
    return [
      isStored
        ? `Asked for the change. To follow the agent, run \`peer logs ${shortTaskId(reply.task)} --follow\`.`
        : 'The request waits for other PCs. Keep this peer running.',
      ...(('notes' in reply && reply.notes) || []),
    ];
  }
}

async function readState(
  { approver, number, watch }: ReviewFacts,
  known: Work,
  pieces: readonly Work[],
): Promise<ReviewState> {
  const state = await approver.read(known, number);
  const { head } = state.pull;
  // The last poll may be from before a push.
  const withHead = (step: TaskJson): TaskJson => {
    const { result } = step;
    if (result?.pullRequest?.number !== number) return step;
    return { ...step, result: { ...result, pullRequest: { ...result.pullRequest, head } } };
  };
  const work = known.head?.commit === head ? known : workWithStep(piecesOfWork(known.steps.map(withHead)), known.id);
  return {
    ...state,
    work: work ?? known,
    overlaps: listOverlaps(known, pieces),
    login: approver.login,
    label: watch.label,
    nowMs: Date.now(),
  };
}
