/** The review of one result: what is shown, and what each answer does. */

import { sanitizeLine, showControls } from '../../base/console-text.ts';
import { CliError, failedError } from '../../base/exit.ts';
import type { Diff } from '../../daemon/work/diff.ts';
import { nullIfFailed } from '../../forge/errors.ts';
import { ControlError } from '../../peer/control/errors.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { MergePreview } from '../../view/merge-preview.ts';
import { workTitleOf } from '../../view/task/follow-ups.ts';
import type { TaskJson } from '../../view/task-json.ts';
import type { PeerNameLookup } from '../../view/text/task-text.ts';
import { isRequested, piecesOfWork, type Work, workWithStep } from '../../view/work.ts';
import { describeMessages, planLines } from '../output/describe-task.ts';
import { withProgress } from '../output/progress.ts';
import { showInPager } from '../work/pager.ts';
import type { ReviewState } from './findings.ts';
import { findObstacle, findUnseen, orLastPoll } from './obstacles.ts';
import { listOverlaps } from './overlaps.ts';
import { findSeenCommit } from './seen-commit.ts';
import type { FoundWork, ReviewFacts, ReviewSession } from './session.ts';
import { formatIssueStart } from './summary.ts';

type ReadState = Omit<ReviewState, 'preview'>;

export interface ShownDiff {
  /** The files that had no room. */
  readonly omittedPaths: readonly string[];
  /** Set if the diff had only what has changed since this commit. */
  readonly since?: CommitId;
}

/** The async methods throw CliError with the cause of a refusal, and ForgeError. */
export class Review {
  readonly #session: ReviewSession;
  readonly #facts: ReviewFacts;
  #read: ReadState;
  /** The peer needs many requests for it, so it loads while the person reads the diff. */
  #preview: Promise<MergePreview | null>;

  private constructor(session: ReviewSession, facts: ReviewFacts, read: ReadState) {
    this.#session = session;
    this.#facts = facts;
    this.#read = read;
    this.#preview = this.#askPeer();
  }

  static async open(session: ReviewSession, found: FoundWork): Promise<Review> {
    const facts = await session.readFacts(found);
    return new Review(session, facts, await readState(facts, found.work, found.pieces));
  }

  /** The work and its pull request, as they were last read. */
  get state(): Promise<ReviewState> {
    const read = this.#read;
    return this.#preview.then((preview) => ({ ...read, preview: orLastPoll(preview, read) }));
  }

  get commit(): CommitId {
    return this.#read.pull.head;
  }

  get heading(): string {
    const { work, pull } = this.#read;
    return `${work.origin.repository} PR #${pull.number} at ${pull.head.slice(0, 7)}: ${workTitleOf(work.origin)}`;
  }

  /** Shows the issue, what the agents say, and the diff. Unless `isWhole`, it omits what the person has judged before. */
  async showDiff(heading: string, nameOf: PeerNameLookup, isWhole: boolean): Promise<ShownDiff> {
    const { context } = this.#session;
    const { work, issue } = this.#read;
    const loading = this.#loadDiff(isWhole ? null : findSeenCommit(this.#read, this.#read.pushes));
    const [{ text, hasColours, omittedPaths, since }, request] = await withProgress(
      context,
      'fetching the diff',
      Promise.all([loading, this.#readLastRequest()]),
    );
    const sections = [
      heading,
      issue && formatIssueStart(issue, context.columns),
      request && ['Last typed for the agent:', ...planLines(request, context.columns)].join('\n'),
      describeMessages(work, nameOf, context.columns),
      since && `Changes since commit ${since.slice(0, 7)}, on which you last reviewed, approved or asked for a change:`,
      (hasColours ? text : showControls(text)) ||
        (since ? 'None, apart from the base branch.' : 'No file has changed.'),
      omittedPaths.length > 0 &&
        ['These files are cut off or not shown:', ...omittedPaths.map((path) => `  ${sanitizeLine(path)}`)].join('\n'),
    ];
    await showInPager(context, sections.filter(Boolean).join('\n\n'));
    return { omittedPaths, ...(since && { since }) };
  }

  /** The owner may have typed it days ago, and must judge the diff by it. */
  async #readLastRequest(): Promise<string | undefined> {
    const { steps, origin } = this.#read.work;
    const request = await this.#session.client
      .call('request', { id: (steps.findLast(isRequested) ?? origin).id })
      .catch(nullIfPeerFails);
    return request?.replies.findLast(({ by }) => by === undefined)?.text;
  }

  /** Returns the whole diff if `seen` is null, or if the forge has dropped that commit after a force push. */
  async #loadDiff(seen: CommitId | null): Promise<Diff & Pick<ShownDiff, 'since'>> {
    const { work, pull, mergeBase } = this.#read;
    const { approver, repository } = this.#facts;
    if (mergeBase === null) throw failedError('it shares no commit with its base branch');
    const range = { repository, base: mergeBase, commit: pull.head };
    const base = seen && (await nullIfFailed(approver.findMergeBase(pull.base, seen)));
    if (seen === null || base === null) return this.#session.loadDiff(work, range);
    return this.#session.loadDiff(work, { ...range, since: { base, commit: seen } }).then(
      (diff) => ({ ...diff, since: seen }),
      (error) => (error instanceof CliError ? this.#loadDiff(null) : Promise.reject(error)),
    );
  }

  /** Null if the peer cannot tell. The next request to the peer reports a peer that has stopped. */
  #askPeer(): Promise<MergePreview | null> {
    const body = { ...this.#pullName, login: this.#read.login };
    return this.#session.client.call('forgeDecision', { body }).catch(nullIfPeerFails);
  }

  get #pullName() {
    const { repository, number } = this.#read.pull;
    return { owner: repository.owner, name: repository.name, number };
  }

  async reload(): Promise<ReviewState> {
    const shown = this.#read;
    const pieces = piecesOfWork(await this.#session.client.tasks());
    this.#read = await readState(this.#facts, workWithStep(pieces, shown.work.id) ?? shown.work, pieces);
    if (versionOf(this.#read) !== versionOf(shown)) this.#preview = this.#askPeer();
    return this.state;
  }

  /** Approves the state that was last read, unless it is approved already. */
  async approve(): Promise<void> {
    const state = await this.state;
    if (state.preview.isApproved) return;
    await this.#facts.approver.approve(state.work, state);
    await this.#session.client.call('forgePoll', { body: this.#pullName }).catch(nullIfPeerFails);
  }

  /** Approves for a caller who has seen nothing but the commit's id. */
  async approveUnseen(): Promise<void> {
    const { number, received = [] } = this.#facts;
    const state = await this.state;
    const obstacle = findObstacle(state);
    if (obstacle !== null) throw failedError(obstacle);
    const unseen = findUnseen(state, received);
    if (unseen !== null) throw failedError(`${unseen}. To read it and decide, run \`peer merge ${number}\``);
    await this.approve();
  }
}

const nullIfPeerFails = (error: unknown) => (error instanceof ControlError ? null : Promise.reject(error));

/** Changes with everything that a preview depends on. */
const versionOf = ({ pull, baseTip, events, askedReviewers, work }: ReadState): string =>
  JSON.stringify([pull, baseTip, events, askedReviewers, work.steps.map(({ id, state }) => [id, state])]);

async function readState(
  { approver, number, watch }: ReviewFacts,
  known: Work,
  pieces: readonly Work[],
): Promise<ReadState> {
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
