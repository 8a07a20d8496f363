import type { BranchTip } from '../../../src/forge/forge.ts';
import { type CommitId, type RunId, type TaskId, taskOfRun } from '../../../src/protocol/values/ids.ts';
import { attemptOfRun, type ObservationOf, type Observer } from '../observers/observation.ts';

export interface Pull {
  readonly number: number;
  readonly place: string;
  /** The branch's tip, as long as the branch exists. */
  head: CommitId;
  state: 'open' | 'closed' | 'merged';
  /** By reviewers and the mesh, oldest first. */
  readonly comments: Comment[];
}

export interface Comment {
  readonly id: number;
  /** The first comment of its thread, which may be this one. */
  readonly thread: number;
  readonly at: number;
  /** The event that the mesh answers. Null for people. */
  readonly by: string | null;
}

const repositoryOf = (place: string): string => place.slice(0, place.lastIndexOf(':'));

interface Commit {
  readonly task: TaskId | null;
  readonly attempt: number | null;
  /** What it answers, as `eventOf` names it. Null for people and other meshes. */
  readonly event: string | null;
  /** Null: it builds on the default branch. */
  readonly parent: CommitId | null;
}

export interface VirtualPush {
  readonly place: string;
  readonly commit: CommitId;
  readonly expectedTip: CommitId | null;
  readonly by: RunId;
}

/**
 * A git remote and its GitHub, for all repositories: branches that move by compare-and-swap, one open pull request per
 * branch, and a permanent list of all pull requests. A place is a branch in a repository.
 */
export class VirtualForge {
  readonly #nowMs: () => number;
  readonly #observer: Observer;
  readonly #tips = new Map<string, CommitId>();
  readonly #commits = new Map<CommitId, Commit>();
  /** Commits on the default branch, through a merge that kept them. */
  readonly #merged = new Set<CommitId>();
  /** Commits whose checks have failed. */
  readonly #red = new Set<CommitId>();
  readonly #pulls: Pull[] = [];
  /** Repositories with a rule that forbids the mesh's branches. */
  readonly #forbidding = new Set<string>();
  #comments = 0;

  constructor(nowMs: () => number, observer: Observer) {
    this.#nowMs = nowMs;
    this.#observer = observer;
  }

  /** Creates a commit that exists only on its author's PC. `by` is null for people. */
  commit(by: RunId | null, parent: CommitId | null = null, event: string | null = null): CommitId {
    const id = (this.#commits.size + 1).toString(16).padStart(40, '0') as CommitId;
    const [task, attempt] = by === null ? [null, null] : [taskOfRun(by), attemptOfRun(by)];
    this.#commits.set(id, { task, attempt, event, parent });
    return id;
  }

  tip(place: string): Omit<BranchTip, 'verified' | 'review'> | null {
    const commit = this.#tips.get(place);
    const known = commit === undefined ? undefined : this.#commits.get(commit);
    if (commit === undefined || known === undefined) return null;
    const { parent: _, ...trailers } = known;
    const below = this.#historyOf(commit).flatMap((one) => this.#commits.get(one) ?? []);
    const made = known.task === null ? below.find(({ task }) => task !== null) : undefined;
    return { commit, ...trailers, ...(made && { meshAncestor: { task: made.task, event: made.event } }) };
  }

  /** `--force-with-lease`: false if the branch is at another commit than expected. */
  push({ place, commit, expectedTip, by }: VirtualPush): boolean | 'refused' {
    if (this.#forbidding.has(repositoryOf(place))) return 'refused';
    const replaced = this.#tips.get(place) ?? null;
    const accepted = replaced === expectedTip;
    if (accepted) this.#moveTo(place, commit);
    this.#notePush({ place, by, commit, replaced, accepted });
    return accepted;
  }

  /** Every pull request from these branches, whether open, closed or merged, newest first. */
  pullsFrom(...places: readonly string[]): readonly Pull[] {
    return this.#pulls.filter((pull) => places.includes(pull.place)).reverse();
  }

  /** Whether a commit of the pull request is the work of this task, or of a duplicate of it. */
  hasWorkOf({ head }: Pull, task: TaskId, event: string): boolean {
    return this.#historyOf(head).some((commit) => {
      const at = this.#commits.get(commit);
      return at?.task === task || at?.event === event;
    });
  }

  /** The newest commit that answers the event, among these and the commits below them. */
  answerIn(head: CommitId, event: string): CommitId | null {
    return this.#historyOf(head).find((commit) => this.#commits.get(commit)?.event === event) ?? null;
  }

  /** The newest first. */
  #historyOf(head: CommitId): readonly CommitId[] {
    const parent = this.#commits.get(head)?.parent ?? null;
    return parent === null ? [head] : [head, ...this.#historyOf(parent)];
  }

  pull(number: number): Pull | undefined {
    return this.#pulls[number - 1];
  }

  /** Null = refused (422): the branch does not exist, has nothing new, or already has an open pull request. */
  openPull(place: string, by: RunId): Pull | null {
    const head = this.#tips.get(place);
    const isOpen = this.pullsFrom(place).some(({ state }) => state === 'open');
    if (head === undefined || isOpen || this.#merged.has(head)) return null;
    const pull: Pull = { number: this.#pulls.length + 1, place, head, state: 'open', comments: [] };
    this.#pulls.push(pull);
    this.#observer.see({ at: this.#nowMs(), type: 'pull-opened', place, number: pull.number, by });
    return pull;
  }

  /** A push that deletes the branch, also by compare-and-swap. */
  remove(place: string, commit: CommitId, by: RunId | null): boolean {
    if (this.#tips.get(place) !== commit) return false;
    this.#tips.delete(place);
    for (const pull of this.pullsFrom(place)) if (pull.state === 'open') this.#end(pull, 'closed');
    this.#observer.see({ at: this.#nowMs(), type: 'branch-removed', place, by });
    return true;
  }

  /** The mesh answers in these threads, once for each event. */
  reply(number: number, threads: readonly number[], by: string): void {
    const pull = this.pull(number);
    for (const thread of threads)
      if (pull?.comments.every((comment) => comment.thread !== thread || comment.by !== by) === true)
        this.#write(pull, by, thread);
  }

  isRed(commit: CommitId): boolean {
    return this.#red.has(commit);
  }

  // ── people ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  /** `squashed`: the branch's own commits do not become part of the default branch. */
  merge(pull: Pull, squashed: boolean): void {
    if (pull.state !== 'open') return;
    if (!squashed) this.#merged.add(pull.head);
    this.#end(pull, 'merged');
  }

  close(pull: Pull): void {
    if (pull.state === 'open') this.#end(pull, 'closed');
  }

  removeByHand(place: string): void {
    const commit = this.#tips.get(place);
    if (commit !== undefined) this.remove(place, commit, null);
  }

  /** Refuses every push until the rule is removed. */
  forbid(place: string): void {
    this.#forbidding.add(repositoryOf(place));
  }

  allow(place: string): void {
    this.#forbidding.delete(repositoryOf(place));
  }

  allowAll(): void {
    this.#forbidding.clear();
  }

  failChecks(commit: CommitId): void {
    this.#red.add(commit);
  }

  /** A reviewer comments on a line. */
  comment(pull: Pull): void {
    if (pull.state === 'open') this.#write(pull, null, null);
  }

  /** Other work from long ago, which was merged. Its branch had the name that the mesh uses now, and may remain. */
  addOldPull(place: string, isBranchKept: boolean): void {
    const head = this.commit(null);
    const pull: Pull = { number: this.#pulls.length + 1, place, head, state: 'merged', comments: [] };
    this.#pulls.push(pull);
    this.#observer.see({ at: this.#nowMs(), type: 'pull-opened', place, number: pull.number, by: null });
    if (!isBranchKept) return;
    this.#moveTo(place, head);
    this.#notePush({ place, by: null, commit: head, replaced: null, accepted: true });
  }

  /** A person's own commit on top of the branch. */
  pushByHand(place: string): void {
    const replaced = this.#tips.get(place) ?? null;
    const commit = this.commit(null, replaced);
    this.#moveTo(place, commit);
    this.#notePush({ place, by: null, commit, replaced, accepted: true });
  }

  #notePush(push: Omit<ObservationOf<'pushed'>, 'at' | 'type' | 'parent'>): void {
    const parent = this.#commits.get(push.commit)?.parent ?? null;
    this.#observer.see({ at: this.#nowMs(), type: 'pushed', parent, ...push });
  }

  #write({ comments }: Pull, by: string | null, thread: number | null): void {
    this.#comments += 1;
    comments.push({ id: this.#comments, thread: thread ?? this.#comments, at: this.#nowMs(), by });
  }

  #moveTo(place: string, commit: CommitId): void {
    this.#tips.set(place, commit);
    for (const pull of this.#pulls) if (pull.place === place && pull.state === 'open') pull.head = commit;
  }

  #end(pull: Pull, how: 'merged' | 'closed'): void {
    pull.state = how;
    this.#observer.see({ at: this.#nowMs(), type: 'pull-ended', place: pull.place, number: pull.number, how });
  }
}
