import type { RepositoryInfo } from '../../forge/code-host.ts';
import { MeshComments } from '../../forge/comments.ts';
import { isFinalRefusal, nullIfFailed, nullIfRefused } from '../../forge/errors.ts';
import type { ForgeRepository, ForgeServer } from '../../forge/server.ts';
import { isBlockedComment, progressMarker } from '../../forge/text/marker.ts';
import type { Comment } from '../../forge/tracker.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { watchKeyOf } from '../../protocol/watching/watch.ts';
import { isEnded } from '../../view/text/task-text.ts';
import type { Clock } from '../clock.ts';
import { withOwnAccounts } from '../commands/access/restriction.ts';
import type { ReportedTask } from './progress-text.ts';
import { listWantedComments, type WantedComment, type WatchedRepository } from './wanted-comments.ts';

/** After a restart, the state of older tasks is stale until this PC has synced with the others. */
const catchUpMs = 20_000;
/** Minimum interval between two writes of the same comment. */
const minWriteIntervalMs = 5_000;
/** A comment that drops out of the cache is read again. */
const maxCachedComments = 5_000;
/** Above this number of issues, listing all comments of the repository is cheaper than one request per issue. */
const maxPerIssueRequests = 3;

interface RepositoryState {
  readonly forge: ForgeRepository;
  readonly comments: MeshComments;
  watch: WatchedRepository;
  /**
   * What this PC last made sure of, by issue and marker. A null `version` means that another PC may have written.
   * `at` is the time of this PC's last write.
   */
  readonly ensured: Map<string, { version: string | null; readonly at: number }>;
  wanted: readonly WantedComment[];
  info: (RepositoryInfo & { readonly at: number }) | null;
  /** Updates run one after another: a forge throttles clients that write many comments at once. */
  queue: Promise<void>;
  cancelTimer: () => void;
}

const keyOf = ({ issue, marker }: WantedComment): string => `${issue} ${marker}`;

/** Changes with the number of steps too, because another PC may have written about a step that was unknown here. */
const versionOf = (comment: WantedComment, info: RepositoryInfo): string =>
  `${comment.marker === progressMarker ? comment.work.steps.length : ''} ${comment.formatBody(info)}`;

/** Keeps the comments of `wanted-comments.ts` on the forge, and spends no request while they stay the same. */
export class ProgressComments {
  readonly #server: ForgeServer;
  readonly #clock: Clock;
  readonly #hasQuota: (now: number) => boolean;
  readonly #startedAt: WallMs;
  readonly #repositories = new Map<string, RepositoryState>();
  #isClosed = false;

  /**
   * `startedAt` is this peer's start time. While `hasQuota` is false, the rest of the API quota is reserved for the user.
   */
  constructor(server: ForgeServer, clock: Clock, startedAt: WallMs, hasQuota: (now: number) => boolean) {
    this.#server = server;
    this.#clock = clock;
    this.#hasQuota = hasQuota;
    this.#startedAt = startedAt;
  }

  /** Updates a repository's comments, given all of its tasks. A forge error only delays a comment. */
  report(
    repository: WatchedRepository,
    tasks: readonly ReportedTask[],
    nameOf: (peer: string) => string,
    isClaimedElsewhere: (comment: WantedComment) => boolean = () => false,
  ) {
    const state = this.#repositories.get(watchKeyOf(repository)) ?? this.#createState(repository);
    const now = this.#clock.now();
    state.watch = repository;
    const isCatchingUp = now < this.#startedAt + catchUpMs;
    const unclaimed = listWantedComments(repository, tasks, nameOf, now).filter((one) => !isClaimedElsewhere(one));
    state.wanted = unclaimed.filter(
      ({ work: { current } }) =>
        !(isCatchingUp && Date.parse(current.createdAt) < this.#startedAt) &&
        // A result is a single write, and a person waits for it.
        (isEnded(current) || this.#hasQuota(now)),
    );
    return this.#enqueueUpdate(state);
  }

  /** Makes the next report read the progress comments again, because another PC may have changed them. */
  invalidateCache(): void {
    for (const { ensured } of this.#repositories.values())
      for (const [key, entry] of ensured) if (key.endsWith(progressMarker)) entry.version = null;
  }

  close(): void {
    this.#isClosed = true;
    for (const { cancelTimer } of this.#repositories.values()) cancelTimer();
  }

  #createState(repository: WatchedRepository): RepositoryState {
    const forge = this.#server.repository(repository);
    const state: RepositoryState = {
      forge,
      comments: new MeshComments(withOwnAccounts(forge, () => state.watch)),
      watch: repository,
      ensured: new Map(),
      wanted: [],
      info: null,
      queue: Promise.resolve(),
      cancelTimer() {},
    };
    this.#repositories.set(watchKeyOf(repository), state);
    return state;
  }

  #enqueueUpdate(state: RepositoryState): Promise<void> {
    const update = state.queue.then(async () => void (await nullIfFailed(this.#update(state))));
    state.queue = update.catch(() => {});
    return update;
  }

  async #update(state: RepositoryState): Promise<void> {
    state.cancelTimer();
    if (state.wanted.length === 0 || this.#isClosed) return;
    const info = state.info ?? (await this.#fetchInfo(state));
    const changed = state.wanted.filter((one) => state.ensured.get(keyOf(one))?.version !== versionOf(one, info));
    const dueAt = (one: WantedComment): number => (state.ensured.get(keyOf(one))?.at ?? -Infinity) + minWriteIntervalMs;
    const due = changed.filter((one) => dueAt(one) <= this.#clock.now());
    if (due.length < changed.length) {
      const nextAt = Math.min(...changed.filter((one) => !due.includes(one)).map(dueAt));
      state.cancelTimer = this.#clock.after(nextAt - this.#clock.now(), () => this.#enqueueUpdate(state));
    }
    const listed = await this.#listInBulk(state, due);
    for (const one of due) if (!this.#isClosed) await nullIfFailed(this.#ensure(state, one, listed.get(one.issue)));
  }

  async #fetchInfo(state: RepositoryState): Promise<RepositoryInfo> {
    state.info = { ...(await state.forge.host.fetchInfo()), at: this.#clock.now() };
    return state.info;
  }

  async #listInBulk({ forge }: RepositoryState, due: readonly WantedComment[]) {
    if (due.length <= maxPerIssueRequests) return new Map<number, Comment[]>();
    const since = Math.min(...due.flatMap(({ work }) => work.steps.map(({ createdAt }) => Date.parse(createdAt))));
    const comments = await nullIfRefused(forge.tracker.listCommentsSince(wallMs(since), due.length));
    return Map.groupBy(comments ?? [], ({ issue }) => issue);
  }

  /** `recent` may lack the comment although it exists. */
  async #ensure(state: RepositoryState, wanted: WantedComment, recent: readonly Comment[] = []): Promise<void> {
    const { issue, marker, work, isOptional } = wanted;
    // Only a private repository gets the names of PCs, and it may have become public.
    const isStale = state.info?.isPrivate && this.#clock.now() - state.info.at > minWriteIntervalMs;
    const info = (!isStale && state.info) || (await this.#fetchInfo(state));
    let writtenAt = state.ensured.get(keyOf(wanted))?.at ?? -Infinity;
    try {
      const known = await state.comments.filter(recent, marker);
      const posted = known.length > 0 ? known : await state.comments.list(issue, marker);
      const [comment] = posted;
      // A newer request waits for other issues, and its comment stays until the work starts.
      const isBlocked =
        isEnded(work.current) &&
        isBlockedComment(comment?.body) &&
        Date.parse(work.changedAt) < (comment?.editedAt ?? 0);
      const isWanted = !isBlocked && (comment === undefined ? !isOptional : !wanted.mustStay?.(comment));
      if (isWanted && (await state.comments.ensure(issue, { marker, body: wanted.formatBody(info) }, posted)))
        writtenAt = this.#clock.now();
    } catch (error) {
      // After a refusal, as in a locked conversation, only a new text is tried.
      if (!isFinalRefusal(error)) throw error;
    }
    const entry = { version: versionOf(wanted, info), at: writtenAt };
    setBounded(state.ensured, keyOf(wanted), entry, maxCachedComments);
  }
}
