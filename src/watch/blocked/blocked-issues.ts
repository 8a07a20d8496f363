import { LimitError, orLimitError } from '../../base/evidence-limits.ts';
import { nullIfRefused } from '../../forge/errors.ts';
import { type IssueName, isSameRepository, type RepositoryName, referenceTo } from '../../forge/names.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import type { ClosingPull, Issue } from '../../forge/tracker.ts';
import { isBranchForIssue } from '../../protocol/task/branch-names.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import { canQuote } from '../comments.ts';
import { type IssueRound, latestOf } from '../tasks/rounds.ts';
import { DescribedDependencies } from './described-dependencies.ts';

interface Rounds {
  rounds(key: TaskKey): readonly IssueRound[];
}

export interface Blockage {
  /** Names such as `#5`, which may stand in a comment on the issue. */
  readonly blockers: readonly string[];
  /** Set if the issue waits for itself. Each of these issues waits for the next, and the last for the first. */
  readonly cycle?: readonly number[];
  /** Says which limit has kept the blockers from being read. */
  readonly exceededLimit?: string;
}

/** Asking for the pull requests that close an issue is expensive. */
const closingPullsTtlMs = 10 * 60_000;
const maxCachedIssues = 1_000;
const unreadBlockers = 'the work that its description lists';

/** Finds out which issues and pull requests must be closed before a labelled issue starts. */
export class Blockers {
  readonly #forge: ForgeRepository;
  readonly #mesh: Rounds;
  readonly #now: () => number;
  readonly #closingPulls = new Map<number, { readonly at: number; readonly pulls: readonly ClosingPull[] }>();
  readonly #described: DescribedDependencies;
  /** By waiting issue: its blockers. */
  readonly #waitsFor = new Map<number, readonly IssueName[]>();
  #lastMergeAt = 0;

  constructor(forge: ForgeRepository, mesh: Rounds, now: () => number) {
    this.#forge = forge;
    this.#mesh = mesh;
    this.#now = now;
    this.#described = new DescribedDependencies(forge, now);
  }

  /** A closing or a new label counts at once, and not only when the cache expires. */
  notice(events: readonly { readonly issue: number }[]): void {
    for (const { issue } of events) this.#described.invalidate(issue);
  }

  /** Called before the waiting issues are read. `lastMergeAt` covers the mesh's pull requests in all repositories. */
  refresh(isWaiting: (issue: number) => boolean, lastMergeAt: number): void {
    for (const issue of this.#waitsFor.keys()) if (!isWaiting(issue)) this.#waitsFor.delete(issue);
    if (lastMergeAt !== this.#lastMergeAt) this.#described.clear();
    this.#lastMergeAt = lastMergeAt;
  }

  /** Without `current`, the description may come from the cache. @throws ForgeError */
  async read(issue: number, current?: Issue): Promise<Blockage> {
    if (current !== undefined) this.#described.update(issue, current);
    const blockers = await orLimitError(this.#fetch(issue));
    if (blockers instanceof LimitError) return { blockers: [unreadBlockers], exceededLimit: blockers.message };
    const names = await this.#toQuotableNames(blockers);
    this.#waitsFor.set(issue, blockers);
    const cycle = this.#findCycle(issue);
    return { blockers: names, ...(cycle && { cycle }) };
  }

  /** Returns the blockers that `read` has last found. It costs no request. */
  listKnown(issue: number): readonly IssueName[] {
    return this.#waitsFor.get(issue) ?? [];
  }

  /** Names the open issues that an issue depends on, whether or not it waits for them. @throws ForgeError */
  async readDependencies(issue: number): Promise<readonly string[]> {
    this.#described.invalidate(issue);
    const dependencies = await orLimitError(this.#fetchDependencies(issue));
    return dependencies instanceof LimitError ? [unreadBlockers] : this.#toQuotableNames(dependencies);
  }

  async #toQuotableNames(issues: readonly IssueName[]): Promise<readonly string[]> {
    const names = new Set<string>();
    for (const issue of issues) {
      const isQuotable = await canQuote(this.#forge, issue.repository);
      names.add(isQuotable ? referenceTo(issue, this.#forge.name) : 'work in a private repository');
    }
    return [...names];
  }

  /** Returns the shortest cycle that starts at the issue, by a breadth-first search. */
  #findCycle(issue: number): readonly number[] | null {
    const reachedFrom = new Map<number, number | undefined>([[issue, undefined]]);
    for (const waiting of reachedFrom.keys()) {
      const blockers = this.listKnown(waiting).flatMap(({ repository, number }) =>
        isSameRepository(repository, this.#forge.name) ? number : [],
      );
      for (const blocker of blockers) if (!reachedFrom.has(blocker)) reachedFrom.set(blocker, waiting);
      if (!blockers.includes(issue)) continue;
      const cycle: number[] = [];
      for (let last: number | undefined = waiting; last !== undefined; last = reachedFrom.get(last)) cycle.push(last);
      return cycle.reverse();
    }
    return null;
  }

  #roundsOf(number: number, repository = this.#forge.name): readonly IssueRound[] {
    return this.#mesh.rounds(issueKey(repository, number));
  }

  async #fetchDependencies(issue: number): Promise<readonly IssueName[]> {
    // A forge leaves an issue open if its pull request was merged into another branch than the default one.
    const isMerged = ({ number, repository }: IssueName): boolean =>
      latestOf(this.#roundsOf(number, repository))?.merged === 'named-base';
    return (await listOpenBlockers(this.#forge, issue, this.#described)).filter((blocker) => !isMerged(blocker));
  }

  /** Returns the open issues that block this one, and other users' pull requests that close it. */
  async #fetch(issue: number): Promise<readonly IssueName[]> {
    const { tracker, name } = this.#forge;
    let cached = this.#closingPulls.get(issue);
    if (cached === undefined || this.#now() - cached.at >= closingPullsTtlMs) {
      cached = { at: this.#now(), pulls: await tracker.listClosingPulls(issue) };
      setBounded(this.#closingPulls, issue, cached, maxCachedIssues);
    }
    const isOwnPull = (pull: ClosingPull): boolean =>
      isMeshPullFor({ repository: name, number: issue }, this.#roundsOf(issue), pull);
    return [...(await this.#fetchDependencies(issue)), ...cached.pulls.filter((pull) => !isOwnPull(pull))];
  }
}

/** Whether a mesh opened the pull request for the issue. `rounds` may lack a new one, so the branch counts too. */
const isMeshPullFor = (issue: IssueName, rounds: readonly IssueRound[], pull: ClosingPull): boolean =>
  isSameRepository(pull.repository, issue.repository) &&
  (rounds.some((round) => round.pull === pull.number) || isBranchForIssue(issue.number, pull.branch ?? ''));

/** Whether the merge of this mesh's pull request for the issue has closed it last. @throws ForgeError */
export async function isClosedByOwnMerge(forge: ForgeRepository, number: number, rounds: readonly IssueRound[]) {
  const closer = await nullIfRefused(forge.tracker.findCloser(number));
  if (closer === null || !isMeshPullFor({ repository: forge.name, number }, rounds, closer)) return false;
  if (forge.isOwnAccount === undefined || rounds.some((round) => round.pull === closer.number)) return true;
  // A colleague's mesh uses the same branch names.
  const pull = await nullIfRefused(forge.reviews.fetchPull(closer.number));
  return pull === null || forge.isOwnAccount(pull.author, pull.openedAt);
}

/** Returns the open issues that must be closed first: the linked and the described dependencies, and the sub-issues. */
export async function listOpenBlockers(
  forge: ForgeRepository,
  issue: number,
  described: DescribedDependencies,
): Promise<readonly IssueName[]> {
  const { tracker } = forge;
  const [linked, subIssues, inDescription] = await Promise.all([
    tracker.listBlockers(issue),
    tracker.listSubIssues?.(issue) ?? [],
    described.listOpen(issue),
  ]);
  return [...[...linked, ...subIssues].filter(({ state }) => state === 'open'), ...inDescription];
}

export const toReferences = (issues: readonly IssueName[], from: RepositoryName): readonly string[] => [
  ...new Set(issues.map((issue) => referenceTo(issue, from))),
];
