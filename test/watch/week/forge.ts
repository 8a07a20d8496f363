import type { LineComment, Pull, PullCheck, Review } from '../../../src/forge/reviews.ts';
import type { Account, Comment, IssueEvent } from '../../../src/forge/tracker.ts';
import { type CommitId, type TaskId, type WallMs, wallMs } from '../../../src/protocol/values/ids.ts';
import type { Head } from '../../../src/view/work.ts';
import type { Random } from '../../sim/random.ts';

export const repository = { owner: 'acme', name: 'widgets' } as const;
export const anna: Account = { login: 'anna', id: 1, isBot: false };
export const meshAccount: Account = { login: 'mesh', id: 2, isBot: false };

export interface Commit {
  readonly id: CommitId;
  readonly parent: Commit | null;
  /** What the mesh has seen, whatever it says later. */
  readonly verdict: Head['verdict'];
  /** Null for a person's commit. */
  readonly trailers: { readonly task: TaskId; readonly attempt: number; readonly event: string } | null;
  ci: PullCheck['state'];
}

export interface StoredIssue {
  readonly number: number;
  state: 'open' | 'closed';
  isLabelled: boolean;
  readonly label: string;
  closer: StoredPull | null;
}

type MutablePullFields = 'title' | 'body' | 'state' | 'endedAt' | 'mergedBy' | 'isDraft' | 'isAutoMergeEnabled';
export type StoredPull = { -readonly [Field in MutablePullFields]: Pull[Field] } & {
  readonly number: number;
  readonly issue: number;
  readonly branch: string;
  readonly openedAt: WallMs;
  readonly reviews: Review[];
  readonly lineComments: LineComment[];
  head: Commit;
  hasConflict: boolean;
  isDeleted: boolean;
  /** When somebody last made it a draft, and last turned auto-merge off. */
  draftedAt: WallMs | null;
  disabledAt: WallMs | null;
};

export const historyOf = (commit: Commit | null): readonly Commit[] =>
  commit === null ? [] : [commit, ...historyOf(commit.parent)];

/** One repository in memory, with its CI and auto-merge. `forge-client.ts` is its API. */
export class MemoryForge {
  readonly issues = new Map<number, StoredIssue>();
  readonly pulls = new Map<number, StoredPull>();
  readonly branches = new Map<string, Commit>();
  readonly commits = new Map<CommitId, Commit>();
  readonly events: IssueEvent[] = [];
  readonly comments = new Map<number, Comment>();
  readonly reactions = new Set<string>();
  /** Every write of the mesh, in words. */
  readonly writes: string[] = [];
  readonly #random: Random;
  readonly #tell: (line: string) => void;
  readonly #needsApproval: boolean;
  #lastId = 100;

  constructor(random: Random, tell: (line: string) => void) {
    this.#random = random;
    this.#tell = tell;
    this.#needsApproval = random.chance(0.7);
  }

  /** A forge tells the time in whole seconds. */
  now = (): WallMs => wallMs(Date.now() - (Date.now() % 1_000));

  nextId(): number {
    this.#lastId += 1;
    return this.#lastId;
  }

  nextNumber = (): number => this.issues.size + this.pulls.size + 1;

  openPulls = (): StoredPull[] => [...this.pulls.values()].filter(({ state }) => state === 'open');

  commentsOn = (issue: number): Comment[] => [...this.comments.values()].filter((one) => one.issue === issue);

  noteWrite(line: string): void {
    this.writes.push(line);
    this.#tell(`the mesh ${line}`);
  }

  comment(issue: number, by: Account, body: string): number {
    const [id, at] = [this.nextId(), this.now()];
    this.comments.set(id, { id, issue, by, body, at, editedAt: at, ...(this.pulls.has(issue) && { isPull: true }) });
    return id;
  }

  setLabel(issue: StoredIssue, isLabelled: boolean): void {
    issue.isLabelled = isLabelled;
    this.events.push({ ...this.#event(issue), type: isLabelled ? 'labeled' : 'unlabeled', label: issue.label });
  }

  closeIssue(issue: StoredIssue, closer: StoredPull | null): void {
    if (issue.state === 'closed') return;
    Object.assign(issue, { state: 'closed', closer });
    this.events.push({ ...this.#event(issue), type: 'closed' });
  }

  #event({ number }: StoredIssue) {
    return { id: `${this.nextId()}`, issue: number, by: anna, at: this.now() };
  }

  /** Creates a commit that is on no branch yet. */
  commit(parent: Commit | null, verdict: Commit['verdict'], trailers: Commit['trailers'] = null): Commit {
    const id = `${this.nextId()}`.padEnd(40, 'c') as CommitId;
    const commit: Commit = { id, parent, verdict, trailers, ci: 'running' };
    this.commits.set(id, commit);
    return commit;
  }

  /** CI does not always agree with the mesh's checks. A push ends a conflict more often than not. */
  push(branch: string, commit: Commit): void {
    this.branches.set(branch, commit);
    for (const pull of this.openPulls().filter((one) => one.branch === branch)) {
      pull.head = commit;
      pull.hasConflict &&= this.#random.chance(0.2);
    }
    setTimeout(
      () => {
        commit.ci = this.#random.chance(0.75) ? 'passed' : 'failed';
        this.#tell(`CI has ${commit.ci} on ${commit.id.slice(0, 7)}`);
        for (const pull of this.openPulls()) this.mergeIfDue(pull);
      },
      this.#random.whole(1_000, 90_000),
    );
  }

  mergeIfDue(pull: StoredPull): boolean {
    const decision = pull.reviews.findLast(({ verdict }) => verdict !== 'commented')?.verdict;
    const isAllowed = decision === 'approved' || !this.#needsApproval;
    const isDue = pull.isAutoMergeEnabled && isAllowed && pull.head.ci === 'passed' && this.canMerge(pull);
    if (isDue) {
      this.#tell(`auto-merge takes #${pull.number} at ${pull.head.id.slice(0, 7)}`);
      this.end(pull, meshAccount);
    }
    return isDue;
  }

  canMerge = ({ state, isDraft, hasConflict }: StoredPull): boolean => state === 'open' && !isDraft && !hasConflict;

  /** Merges the pull request, or closes it if `mergedBy` is null. A merge may give the others a conflict. */
  end(pull: StoredPull, mergedBy: Account | null): void {
    pull.state = mergedBy === null ? 'closed' : 'merged';
    Object.assign(pull, { endedAt: this.now(), mergedBy: mergedBy?.login ?? null, isAutoMergeEnabled: false });
    const issue = this.issues.get(pull.issue);
    if (mergedBy === null || issue === undefined) return;
    this.closeIssue(issue, pull);
    for (const other of this.openPulls().filter(() => this.#random.chance(0.5))) {
      other.hasConflict = true;
      this.#tell(`#${other.number} has a conflict`);
    }
  }
}
