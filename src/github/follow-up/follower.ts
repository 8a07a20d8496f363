import { messageOf } from '../../base/exit.ts';
import { isTransient } from '../../base/retry.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { pullKeyPrefix } from '../../protocol/values/task-key.ts';
import type { PullFacts } from '../../protocol/watch.ts';
import { ForgeError } from '../api/errors.ts';
import type { RepositoryName } from '../api/github.ts';
import { factsOf, isEndedPull, type PullClient } from './client.ts';
import { type LineComment, type OpenPull, placeOf } from './open-pull.ts';
import { digestOf, type PullFingerprint } from './overview.ts';
import { carryOut } from './plan/loop.ts';
import { isNextToMerge } from './plan/plan.ts';
import { type ActionResult, noMemory, type PullAction, type PullCache, type PullSnapshot } from './plan/state.ts';
import { waitsOf } from './plan/waits.ts';
import { type FollowedRepository, type FollowUpTask, type OwnPull, type PullMesh, topicOf } from './pull-mesh.ts';

export interface FollowerParts {
  readonly client: PullClient;
  readonly mesh: PullMesh;
  readonly now: () => WallMs;
  readonly mayAsk: (login: string) => Promise<boolean>;
  /** Whether a comment in a conversation asks for a change. */
  readonly isRequest: (body: string) => boolean;
  /**
   * Whether a comment in a review is only an order such as `/peer stop`, and not a task for an agent. If its author may
   * give one, it then applies to this issue or pull request. As a reply, `/peer` asks for what the others have said.
   */
  readonly isOrder: (
    issue: number,
    comment: Pick<LineComment, 'by' | 'body' | 'at'>,
    isReply: boolean,
  ) => Promise<boolean>;
  /** Somebody else's pull requests that people have asked the mesh to look after. */
  readonly adopted: (repository: RepositoryName) => readonly OwnPull[];
  /** Whether a person has stopped the work on the issue since. */
  readonly isStopped: (issue: NonNullable<OwnPull['issue']>) => boolean;
  /** When a person last continued the issue's work after a stop. */
  readonly continuedAt: (issue: number) => WallMs | null;
}

/** How often to read a closed pull request again, because somebody may reopen it. */
const lookAgainMs = 5 * 60_000;
/** How often to repeat an unchanged state, for peers that have started since. */
const tellAgainMs = 5 * 60_000;

/** One pull request, as this poller knows it. */
interface Followed {
  memory: PullCache;
  readAt: number;
  /** What the mesh was last told, and when. */
  told: { readonly facts: PullFacts; readonly at: number } | null;
  /** Why it could not be looked after at the last poll. */
  problem: string | null;
  isNext: boolean;
}

/** Looks after the open pull requests of one repository: it reads, and does what `plan` decides. */
export class Follower {
  readonly #parts: FollowerParts;
  /** By number. */
  #followed = new Map<number, Followed>();
  /** Since when GitHub gives no overview. */
  #failingSince: number | null = null;
  /** Why the repository's pull requests are not merged automatically, although a person wants that. */
  mergeProblem: string | null = null;

  constructor(parts: FollowerParts) {
    this.#parts = parts;
  }

  /** A problem with one pull request does not stop the others. @throws ForgeError if GitHub does not answer. */
  async look(repository: FollowedRepository): Promise<void> {
    const { client, mesh, adopted, now } = this.#parts;
    const isMerging = repository.autoMerge === true;
    const problem = isMerging ? await client.autoMerge.problemIn(repository) : null;
    if (problem !== null && problem !== this.mergeProblem) mesh.warnOfMerging(repository, problem);
    this.mergeProblem = problem;
    const pulls = [...mesh.ownPulls(repository), ...adopted(repository)].map((own) => {
      const fresh = { memory: noMemory, readAt: 0, told: null, problem: null, isNext: false };
      return { own, followed: this.#followed.get(own.number) ?? fresh };
    });
    this.#followed = new Map(pulls.map(({ own, followed }) => [own.number, followed]));
    const unmerged = pulls.flatMap(({ own, followed }) =>
      lastFacts(own, followed)?.state === 'merged' ? [] : own.number,
    );
    const rows = await client.overview(repository, unmerged, isMerging);
    this.#failingSince = rows === null ? (this.#failingSince ?? now()) : null;
    // One failed query must not cause a thousand reads.
    const skipsResting = this.#failingSince !== null && now() - this.#failingSince < lookAgainMs;
    const news: PullFacts[] = [];
    try {
      for (const { own, followed } of pulls) {
        if (skipsResting && lastFacts(own, followed)?.digest !== undefined) continue;
        const facts = await this.#lookAt(repository, own, followed, rows?.get(own.number)).catch((error: unknown) =>
          this.#report(repository, own, followed, error),
        );
        if (facts !== null && this.#isNews(followed, facts)) news.push(facts);
      }
    } finally {
      if (news.length > 0) await mesh.tellPulls(news);
    }
  }

  #report(repository: RepositoryName, { number }: OwnPull, followed: Followed, error: unknown): null {
    if (isTransient(error) && error instanceof ForgeError && (error.status === null || error.waitMs > 0)) throw error;
    if (followed.problem !== messageOf(error)) this.#parts.mesh.warnOfPull(repository, number, messageOf(error));
    followed.problem = messageOf(error);
    return null;
  }

  #isNews(followed: Followed, facts: PullFacts): boolean {
    const { told } = followed;
    const now = this.#parts.now();
    followed.problem = null;
    const isSame = told !== null && JSON.stringify({ ...told.facts, at: 0 }) === JSON.stringify({ ...facts, at: 0 });
    if (isSame && now - told.at < tellAgainMs) return false;
    followed.told = { facts, at: now };
    return true;
  }

  async #lookAt(
    repository: FollowedRepository,
    own: OwnPull,
    followed: Followed,
    row?: PullFingerprint,
  ): Promise<PullFacts> {
    const { client, mesh, isRequest, isStopped, continuedAt, now } = this.#parts;
    const prefix = pullKeyPrefix(repository, own.number);
    const tasks = mesh.followUps(prefix);
    const last = lastFacts(own, followed);
    const digest = (): string | undefined => {
      const progress = tasks.map(({ key, hasEnded, commit }) => `${key} ${hasEnded} ${commit}`).sort();
      const orders = [isStopped(topicOf(own)), continuedAt(topicOf(own).number), own.askedAt];
      return row && digestOf(own.number, row, [progress, orders, this.#mayMerge(repository, own)], now());
    };
    if (last?.digest !== undefined && last.digest === digest()) return { ...last, at: now() };
    const isClosed = last?.state === 'closed' && now() - followed.readAt < lookAgainMs;
    const state = last?.state === 'merged' ? 'merged' : (row?.state ?? (isClosed ? 'closed' : 'open'));
    if (state === 'open') followed.readAt = now();
    // Only the pull request itself says when it ended, so that is read once.
    const isKnown = state !== 'open' && last?.state === state;
    const found = isKnown ? { end: { state } } : await client.read(repository, own.number, isRequest, own.issue);
    if (isEndedPull(found)) {
      followed.isNext = false;
      if (tasks.some(({ hasEnded }) => !hasEnded))
        await mesh.cancelFollowUps(prefix, `the pull request was ${found.end.state}`);
      return last?.state === found.end.state ? last : factsOf(repository, own.number, found, [], now());
    }
    const snapshot = await this.#snapshot(repository, own, await this.#withoutOrders(found, own), tasks, row);
    followed.isNext = isNextToMerge(found);
    const isResting = await carryOut(snapshot, followed, now(), {
      answer: (question) => client.answer(found, question),
      perform: (action) => this.#perform(repository, snapshot, followed, action),
    });
    const waits = waitsOf({ ...snapshot, memory: followed.memory, now: now() });
    const facts = { ...factsOf(repository, own.number, found, waits, now()), isStopped: snapshot.isStopped };
    // The REST API may lag behind the overview.
    return isResting && row?.headRefOid === found.head ? { ...facts, digest: digest() } : facts;
  }

  #mayMerge({ autoMerge }: FollowedRepository, { task }: OwnPull): boolean {
    return autoMerge === true && task !== null && this.mergeProblem === null;
  }

  async #withoutOrders(pull: OpenPull, own: OwnPull): Promise<OpenPull> {
    const orders = new Set<unknown>();
    for (const one of [...pull.comments, ...pull.reviews]) {
      const isReply = 'thread' in one && one.thread !== one.id;
      if (await this.#parts.isOrder(topicOf(own).number, one, isReply)) orders.add(one);
    }
    const isOther = (one: unknown): boolean => !orders.has(one);
    return { ...pull, comments: pull.comments.filter(isOther), reviews: pull.reviews.filter(isOther) };
  }

  async #snapshot(
    repository: FollowedRepository,
    own: OwnPull,
    pull: OpenPull,
    tasks: readonly FollowUpTask[],
    row?: PullFingerprint,
  ): Promise<PullSnapshot> {
    const { client, mesh, mayAsk, isStopped, continuedAt } = this.#parts;
    const people = [...pull.comments, ...pull.reviews].map(({ by }) => by);
    const writers = new Set<string>();
    for (const login of new Set(pull.fork === null ? people : [...people, pull.author]))
      if (await mayAsk(login)) writers.add(login);
    return {
      pull,
      own,
      tasks,
      writers,
      rules: await client.checks.rulesOf(placeOf(pull), pull.base),
      queue: await client.queueStateOf(pull),
      seesAllChecks: client.checks.seesAll(placeOf(pull)),
      areChecksTracked: row?.checks != null,
      isStopped: isStopped(topicOf(own)),
      continuedAt: continuedAt(topicOf(own).number),
      isFull: mesh.isFull(),
      mayMerge: this.#mayMerge(repository, own),
      isOtherNext: [...this.#followed].some(([number, { isNext }]) => isNext && number !== own.number),
    };
  }

  async #perform(
    repository: FollowedRepository,
    snapshot: PullSnapshot,
    followed: Followed,
    action: PullAction,
  ): Promise<ActionResult> {
    const { client, mesh } = this.#parts;
    const { pull, own, rules } = snapshot;
    switch (action.type) {
      case 'submit':
        return (await mesh.followUp(own.task, action.draft, repository)) ? 'changed' : 'later';
      case 'cancel':
        await mesh.cancelFollowUps(pullKeyPrefix(repository, own.number), action.reason);
        // A task that is being published cannot be cancelled.
        return 'later';
      case 'warn':
        mesh.warnOfPull(repository, own.number, action.problem);
        return 'done';
    }
    try {
      const hasChanged = await client.write(pull, action, rules);
      followed.isNext ||= action.type === 'update-branch';
      return hasChanged ? 'changed' : 'done';
    } catch (error) {
      if (!(error instanceof ForgeError) || isTransient(error) || error.code === 'unauthorized') throw error;
      // For example, the conversation is locked. The other steps go on without this one.
      const isMerging = action.type === 'auto-merge' || action.type === 'update-branch';
      if (isMerging) mesh.warnOfMerging(repository, `#${own.number}: ${error.message}`);
      else mesh.warnOfPull(repository, own.number, error.message);
      return 'done';
    }
  }
}

/** The newest state that this poller or another one has found. */
function lastFacts({ told: others = null }: OwnPull, { told }: Followed): PullFacts | null {
  return told === null || (others !== null && others.at > told.facts.at) ? others : told.facts;
}
