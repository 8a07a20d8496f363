import { MeshComments } from '../../forge/comments.ts';
import { nullIfNotFound } from '../../forge/errors.ts';
import { type IssueName, isSameRepository, type RepositoryName, referenceTo } from '../../forge/names.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { blockedMarker, isBlockedComment, progressMarker } from '../../forge/text/marker.ts';
import type { ClosingPull, Comment, Tracker } from '../../forge/tracker.ts';
import { isBranchForIssue } from '../../protocol/record.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import { canQuote } from '../comments.ts';
import type { IssueRound } from '../intake/triggers.ts';
import { listLabelledIssues } from '../labelled-issues.ts';

interface Rounds {
  rounds(key: TaskKey): readonly IssueRound[];
}

/** Asking for the pull requests that close an issue is expensive. */
const closingPullsTtlMs = 10 * 60_000;
const maxCachedIssues = 1_000;

/**
 * Tracks the labelled issues that are blocked until other issues close. Nothing is persisted: the mesh posts a
 * "blocked" comment on each issue, and every PC rebuilds the set from these comments. All async methods throw
 * ForgeError.
 */
export class BlockedIssues {
  readonly #forge: ForgeRepository;
  readonly #mesh: Rounds;
  readonly #now: () => number;
  readonly #comments: MeshComments;
  readonly #closingPulls = new Map<number, { readonly at: number; readonly pulls: readonly ClosingPull[] }>();
  /** Null until the first `sync`, which scans all labelled issues for older "blocked" comments. */
  #blockedIssues: Set<number> | null = null;

  constructor(forge: ForgeRepository, mesh: Rounds, now: () => number) {
    this.#forge = forge;
    this.#mesh = mesh;
    this.#now = now;
    this.#comments = new MeshComments(forge);
  }

  has(issue: number): boolean {
    return this.#blockedIssues?.has(issue) === true;
  }

  /**
   * Updates the set of blocked issues from the comments that have not been processed yet. Returns the older comments
   * that it has read for this.
   */
  async sync(label: string, newComments: readonly Comment[]): Promise<readonly Comment[]> {
    const scanned: Comment[] = [];
    const blockedIssues = this.#blockedIssues ?? new Set();
    const syncedIssues = new Set<number>();
    for (const comment of await this.#comments.filter(newComments, progressMarker)) {
      syncedIssues.add(comment.issue);
      if (isBlockedComment(comment.body)) blockedIssues.add(comment.issue);
      else blockedIssues.delete(comment.issue);
    }
    const unscannedIssues = this.#blockedIssues === null ? await listLabelledIssues(this.#forge.tracker, label) : [];
    for (const { number, commentCount } of unscannedIssues) {
      if (commentCount === 0 || syncedIssues.has(number) || this.#hasOpenTask(number)) continue;
      const comments = await this.#forge.tracker.listComments(number);
      scanned.push(...comments);
      if (isBlockedComment((await this.#comments.filter(comments, progressMarker))[0]?.body)) blockedIssues.add(number);
    }
    this.#blockedIssues = blockedIssues;
    return scanned;
  }

  /** Returns what the issue waits for, such as `#5`. If it waits, posts or updates the comment that says so. */
  async reportBlockers(issue: number): Promise<readonly string[]> {
    const blockers = await this.#fetchBlockers(issue);
    if (blockers.length === 0) return [];
    const names = new Set<string>();
    for (const blocker of blockers) {
      const isQuotable = await canQuote(this.#forge, blocker.repository);
      names.add(isQuotable ? referenceTo(blocker, this.#forge.name) : 'work in a private repository');
    }
    await this.#write(
      issue,
      `${blockedMarker}\n**issue-mesh** ${formatBlockers([...names])}.\n\nTo start now, comment \`/peer\`.`,
    );
    this.#blockedIssues?.add(issue);
    return toReferences(blockers, this.#forge.name);
  }

  /** Stops waiting for the issue's blockers to close. Called when a user stopped the work or the work cannot start. */
  async stopWaiting(issue: number): Promise<void> {
    if (!this.has(issue)) return;
    await this.#write(
      issue,
      '**issue-mesh** is not working on this issue. To start, put the label on again or comment `/peer`.',
    );
    this.#blockedIssues?.delete(issue);
  }

  /** Returns the issues that are no longer blocked. Forgets those that have an open task, or were deleted or moved. */
  async recheckAll(): Promise<readonly number[]> {
    const unblocked: number[] = [];
    for (const issue of this.#blockedIssues ?? []) {
      const blockers = this.#hasOpenTask(issue) ? null : await nullIfNotFound(this.reportBlockers(issue));
      if (blockers !== null && blockers.length > 0) continue;
      const found = blockers && (await nullIfNotFound(this.#forge.tracker.fetchIssue(issue)));
      if (found !== null && isSameRepository(found.repository, this.#forge.name)) unblocked.push(issue);
      else this.#blockedIssues?.delete(issue);
    }
    return unblocked;
  }

  #roundsOf(number: number, repository = this.#forge.name): readonly IssueRound[] {
    return this.#mesh.rounds(issueKey(repository, number));
  }

  #hasOpenTask(issue: number): boolean {
    return this.#roundsOf(issue).some(({ endedAt }) => endedAt === null);
  }

  /** Returns the open issues that block this one, and other users' pull requests that close it. */
  async #fetchBlockers(issue: number): Promise<readonly IssueName[]> {
    const { tracker, name } = this.#forge;
    let cached = this.#closingPulls.get(issue);
    if (cached === undefined || this.#now() - cached.at >= closingPullsTtlMs) {
      cached = { at: this.#now(), pulls: await tracker.listClosingPulls(issue) };
      setBounded(this.#closingPulls, issue, cached, maxCachedIssues);
    }
    const isOwnPull = (pull: ClosingPull): boolean =>
      isMeshPullFor({ repository: name, number: issue }, this.#roundsOf(issue), pull);
    // A forge leaves an issue open if its pull request was merged into another branch than the default one.
    const isMerged = ({ number, repository }: IssueName): boolean =>
      this.#roundsOf(number, repository)
        .toSorted((a, b) => a.requestedAt - b.requestedAt)
        .at(-1)?.merged === 'named-base';
    const blockers = await listOpenBlockers(tracker, issue);
    return [...blockers.filter((blocker) => !isMerged(blocker)), ...cached.pulls.filter((pull) => !isOwnPull(pull))];
  }

  async #write(issue: number, text: string): Promise<void> {
    await this.#comments.ensure(issue, { marker: progressMarker, body: `${progressMarker}\n${text}` });
  }
}

/** Whether a mesh opened the pull request for the issue. `rounds` may lack a new one, so the branch counts too. */
export const isMeshPullFor = (issue: IssueName, rounds: readonly IssueRound[], pull: ClosingPull): boolean =>
  isSameRepository(pull.repository, issue.repository) &&
  (rounds.some((round) => round.pull === pull.number) || isBranchForIssue(issue.number, pull.branch ?? ''));

/** Returns the open issues that must be closed first: the issue's dependencies and sub-issues. */
export async function listOpenBlockers(tracker: Tracker, issue: number): Promise<readonly IssueName[]> {
  const lists = await Promise.all([tracker.listBlockers(issue), tracker.listSubIssues?.(issue) ?? []]);
  return lists.flat().filter(({ state }) => state === 'open');
}

export const toReferences = (issues: readonly IssueName[], from: RepositoryName): readonly string[] => [
  ...new Set(issues.map((issue) => referenceTo(issue, from))),
];

/** Formats blockers as `waits until #5 and #6 are closed`. */
export const formatBlockers = (blockers: readonly string[]): string =>
  `waits until ${blockers.join(', ').replace(/, ([^,]+)$/, ' and $1')} ${blockers.length === 1 ? 'is' : 'are'} closed`;
