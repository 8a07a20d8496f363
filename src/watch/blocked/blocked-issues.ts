import { nullIfRefused } from '../../forge/errors.ts';
import { type IssueName, isSameRepository, type RepositoryName, referenceTo } from '../../forge/names.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import type { ClosingPull, Tracker } from '../../forge/tracker.ts';
import { isBranchForIssue } from '../../protocol/task/branch-names.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import { canQuote } from '../comments.ts';
import { type IssueRound, latestOf } from '../tasks/rounds.ts';

interface Rounds {
  rounds(key: TaskKey): readonly IssueRound[];
}

/** Asking for the pull requests that close an issue is expensive. */
const closingPullsTtlMs = 10 * 60_000;
const maxCachedIssues = 1_000;

/** Finds out which issues and pull requests must be closed before a labelled issue starts. */
export class Blockers {
  readonly #forge: ForgeRepository;
  readonly #mesh: Rounds;
  readonly #now: () => number;
  readonly #closingPulls = new Map<number, { readonly at: number; readonly pulls: readonly ClosingPull[] }>();

  constructor(forge: ForgeRepository, mesh: Rounds, now: () => number) {
    this.#forge = forge;
    this.#mesh = mesh;
    this.#now = now;
  }

  /** Returns names such as `#5`, which may stand in a comment on the issue. @throws ForgeError */
  async list(issue: number): Promise<readonly string[]> {
    const names = new Set<string>();
    for (const blocker of await this.#fetch(issue)) {
      const isQuotable = await canQuote(this.#forge, blocker.repository);
      names.add(isQuotable ? referenceTo(blocker, this.#forge.name) : 'work in a private repository');
    }
    return [...names];
  }

  #roundsOf(number: number, repository = this.#forge.name): readonly IssueRound[] {
    return this.#mesh.rounds(issueKey(repository, number));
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
    // A forge leaves an issue open if its pull request was merged into another branch than the default one.
    const isMerged = ({ number, repository }: IssueName): boolean =>
      latestOf(this.#roundsOf(number, repository))?.merged === 'named-base';
    const blockers = await listOpenBlockers(tracker, issue);
    return [...blockers.filter((blocker) => !isMerged(blocker)), ...cached.pulls.filter((pull) => !isOwnPull(pull))];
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

/** Returns the open issues that must be closed first: the issue's dependencies and sub-issues. */
export async function listOpenBlockers(tracker: Tracker, issue: number): Promise<readonly IssueName[]> {
  const lists = await Promise.all([tracker.listBlockers(issue), tracker.listSubIssues?.(issue) ?? []]);
  return lists.flat().filter(({ state }) => state === 'open');
}

export const toReferences = (issues: readonly IssueName[], from: RepositoryName): readonly string[] => [
  ...new Set(issues.map((issue) => referenceTo(issue, from))),
];
