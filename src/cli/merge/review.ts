/** The review of one result: what is shown, and what each answer does. */
import { showControls } from '../../base/console-text.ts';
import { failedError } from '../../base/exit.ts';
import { computeDiff } from '../../daemon/work/diff.ts';
import { transferTimeoutMs } from '../../daemon/work/saved-work.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { WatchJson } from '../../peer/control/watch-schemas.ts';
import type { WorkJson } from '../../peer/control/work-schemas.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { PullJson, TaskJson } from '../../view/task-json.ts';
import type { PeerNameLookup } from '../../view/text/task-text.ts';
import { findOpeningStep, piecesOfWork, type Work, workWithStep } from '../../view/work.ts';
import type { Context } from '../context.ts';
import { findWatch } from '../forge/is-watched.ts';
import { describeResult } from '../output/describe-task.ts';
import { withProgress } from '../output/progress.ts';
import { showInPager } from '../work/pager.ts';
import { Approver } from './approver.ts';
import { findPullObstacle, findWorkObstacle, type PullState } from './obstacles.ts';

/** About 25,000 lines. The source comes first, so what is left out is mostly generated. */
export const maxReviewedDiffBytes = 1024 ** 2;

interface ReviewFacts {
  readonly work: Work;
  readonly published: TaskJson;
  readonly pull: PullJson;
  readonly repository: WorkJson['repository'];
  readonly watch: WatchJson;
  readonly approver: Approver;
  /** The pull request as it was when the review began. */
  readonly shown: PullState;
}

/** The async methods throw CliError with the cause of a refusal, and ForgeError. */
export class Review {
  readonly #context: Context;
  readonly #client: ControlClient;
  readonly #facts: ReviewFacts;

  private constructor(context: Context, client: ControlClient, facts: ReviewFacts) {
    this.#context = context;
    this.#client = client;
    this.#facts = facts;
  }

  static async open(
    context: Context,
    client: ControlClient,
    work: Work,
    watches: readonly WatchJson[],
  ): Promise<Review> {
    const { published, pull, origin } = work;
    if (published === null) throw failedError('it has no result yet');
    if (pull === null)
      throw failedError(`it has no pull request: merge the branch ${published.result?.branch} with git`);
    if (pull.state !== 'open') throw failedError(`it is ${pull.state}`);
    const watch = findWatch(origin.repository, watches);
    if (watch === undefined)
      throw failedError(`the mesh merges only in a watched repository: run \`peer watch --repo ${origin.repository}\``);
    const { repository } = await client.call('work', { id: published.id, timeoutMs: transferTimeoutMs });
    const approver = await Approver.open(
      context.env,
      watch,
      repository.type === 'github' ? repository.server : undefined,
    );
    const isListed = watch.onlyFrom?.some((login) => login.toLowerCase() === approver.login.toLowerCase()) ?? true;
    if (!isListed && findOpeningStep(work) === null)
      throw failedError('the mesh has not opened it, and `--only-from` does not list your account');
    const shown = await approver.read(work, pull.number);
    return new Review(context, client, { work, published, pull, repository, watch, approver, shown });
  }

  get commit(): CommitId {
    return this.#facts.shown.pull.head;
  }

  /** What was known against the approval when the review began. */
  get obstacle(): string | null {
    return this.#findObstacle(this.#facts.work, this.#facts.shown);
  }

  #findObstacle(work: Work, state: PullState): string | null {
    const { shown, watch } = this.#facts;
    return findWorkObstacle(work) ?? findPullObstacle(work, state, shown, watch.label);
  }

  /** Shows the result, and the diff of the whole pull request. Returns false if the diff was too large. */
  async show(heading: string, nameOf: PeerNameLookup): Promise<boolean> {
    const context = this.#context;
    const { work, published, repository, approver, shown } = this.#facts;
    const { env, columns } = context;
    const style = { colours: !env.NO_COLOR && env.TERM !== 'dumb', maxBytes: maxReviewedDiffBytes };
    const range = { repository, base: await approver.findDiffBase(shown.pull), commit: this.commit };
    const { text, hasColours, isTruncated } = await withProgress(
      context,
      'fetching the diff',
      computeDiff(context, this.#client, published, style, range),
    );
    const diff = hasColours ? text : showControls(text);
    await showInPager(
      context,
      [heading, describeResult(work, nameOf, columns), diff || 'No file has changed.'].join('\n\n'),
    );
    return !isTruncated;
  }

  /** Reads the work and the pull request again, and approves only what `show` has shown. */
  async approve(): Promise<void> {
    const { work, pull, approver } = this.#facts;
    const current = workWithStep(piecesOfWork(await this.#client.tasks()), work.id) ?? work;
    const state = await approver.read(current, pull.number);
    const obstacle = this.#findObstacle(current, state);
    if (obstacle !== null) throw failedError(obstacle);
    await approver.approve(state.pull);
  }

  /** Sends the same request as `peer answer`. Returns what the peer says about it. */
  async requestChange(answer: string): Promise<readonly string[]> {
    const reply = await this.#client.call('retry', { id: this.#facts.work.current.id, body: { answer } });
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
