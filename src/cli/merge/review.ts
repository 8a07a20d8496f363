/** The review of one result: what is shown, and what each answer does. */

import { showControls } from '../../base/console-text.ts';
import { failedError } from '../../base/exit.ts';
import { computeDiff } from '../../daemon/work/diff.ts';
import { transferTimeoutMs } from '../../daemon/work/saved-work.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { WatchJson } from '../../peer/control/watch-schemas.ts';
import type { LineageJson, WorkJson } from '../../peer/control/work-schemas.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { describeMergeByHand } from '../../view/text/merge/by-hand.ts';
import type { PeerNameLookup } from '../../view/text/task-text.ts';
import { findOpeningStep, piecesOfWork, type Work, workWithStep } from '../../view/work.ts';
import type { Context } from '../context.ts';
import { findWatch } from '../forge/is-watched.ts';
import { describeMessages } from '../output/describe-task.ts';
import { withProgress } from '../output/progress.ts';
import { showInPager } from '../work/pager.ts';
import { Approver } from './approver.ts';
import type { ReviewState } from './findings.ts';
import { findObstacle, findUnseen } from './obstacles.ts';

/** About 25,000 lines. The source comes first, so what is left out is mostly generated. */
export const maxReviewedDiffBytes = 1024 ** 2;

interface ReviewFacts {
  readonly number: number;
  readonly repository: WorkJson['repository'];
  readonly received: LineageJson['received'];
  readonly watch: WatchJson;
  readonly approver: Approver;
}

/** The async methods throw CliError with the cause of a refusal, and ForgeError. */
export class Review {
  readonly #context: Context;
  readonly #client: ControlClient;
  readonly #facts: ReviewFacts;
  #state: ReviewState;

  private constructor(context: Context, client: ControlClient, facts: ReviewFacts, state: ReviewState) {
    this.#context = context;
    this.#client = client;
    this.#facts = facts;
    this.#state = state;
  }

  static async open(
    context: Context,
    client: ControlClient,
    work: Work,
    watches: readonly WatchJson[],
  ): Promise<Review> {
    const { published, pull, origin } = work;
    if (published === null) throw failedError('it has no result yet');
    if (pull === null) throw failedError(`it has no pull request. To merge it, ${describeMergeByHand(published)}`);
    if (pull.state !== 'open') throw failedError(`it is ${pull.state}`);
    const watch = findWatch(origin.repository, watches);
    if (watch === undefined)
      throw failedError(
        `the mesh merges only in a watched repository. Run \`peer watch --repo ${origin.repository}\`, or ${describeMergeByHand(published)}`,
      );
    const { repository, lineage } = await client.call('work', { id: published.id, timeoutMs: transferTimeoutMs });
    const approver = await Approver.open(
      context.env,
      watch,
      repository.type === 'github' ? repository.server : undefined,
    );
    const isListed = watch.onlyFrom?.some((login) => login.toLowerCase() === approver.login.toLowerCase()) ?? true;
    if (!isListed && findOpeningStep(work) === null)
      throw failedError('the mesh has not opened it, and `--only-from` does not list your account');
    const facts = { number: pull.number, repository, received: lineage?.received, watch, approver };
    return new Review(context, client, facts, await readState(facts, work));
  }

  /** The work and its pull request, as they were last read. */
  get state(): ReviewState {
    return this.#state;
  }

  get commit(): CommitId {
    return this.#state.pull.head;
  }

  /** Shows what the agents say, and the diff of the whole pull request. Returns false if the diff was too large. */
  async showDiff(heading: string, nameOf: PeerNameLookup): Promise<boolean> {
    const context = this.#context;
    const { repository, approver } = this.#facts;
    const { work, pull } = this.#state;
    const { env, columns } = context;
    const style = { colours: !env.NO_COLOR && env.TERM !== 'dumb', maxBytes: maxReviewedDiffBytes };
    const range = { repository, base: await approver.findDiffBase(pull), commit: pull.head };
    const { text, hasColours, isTruncated } = await withProgress(
      context,
      'fetching the diff',
      computeDiff(context, this.#client, work.published ?? work.current, style, range),
    );
    const diff = hasColours ? text : showControls(text);
    const sections = [heading, describeMessages(work, nameOf, columns), diff || 'No file has changed.'];
    await showInPager(context, sections.filter(Boolean).join('\n\n'));
    return !isTruncated;
  }

  async reload(): Promise<void> {
    const { work } = this.#state;
    this.#state = await readState(this.#facts, workWithStep(piecesOfWork(await this.#client.tasks()), work.id) ?? work);
  }

  /** Approves the state that was last read. */
  approve(): Promise<void> {
    return this.#facts.approver.approve(this.#state.work, this.#state);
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
    const reply = await this.#client.call('retry', { id: this.#state.work.current.id, body: { answer } });
    if (reply.type === 'refused') throw failedError(reply.reason);
    const isStored = reply.type !== 'pending' && reply.type !== 'note-pending';
    return [
      isStored
        ? `Asked for the change. To follow the agent, run \`peer logs ${reply.task.slice(0, 8)} --follow\`.`
        : 'The request waits for other PCs. Keep this peer running.',
      ...(('notes' in reply && reply.notes) || []),
    ];
  }
}

async function readState({ approver, number, watch }: ReviewFacts, known: Work): Promise<ReviewState> {
  const state = await approver.read(known, number);
  const { head } = state.pull;
  // The last poll may be from before a push.
  const withHead = (step: TaskJson): TaskJson => {
    const { result } = step;
    if (result?.pullRequest?.number !== number) return step;
    return { ...step, result: { ...result, pullRequest: { ...result.pullRequest, head } } };
  };
  const work = known.head?.commit === head ? known : workWithStep(piecesOfWork(known.steps.map(withHead)), known.id);
  return { ...state, work: work ?? known, label: watch.label, nowMs: Date.now() };
}
