import type { LineComment, Pull, PullCheck, Review, RuleState } from '../../../src/forge/reviews.ts';
import type { Account, Comment, IssueEvent } from '../../../src/forge/tracker.ts';
import { createVerdict, type Verdict } from '../../../src/project/judge/verdict.ts';
import { type CommitId, type TaskId, type WallMs, wallMs } from '../../../src/protocol/values/ids.ts';
import type { Head } from '../../../src/view/work.ts';
import type { Random } from '../../sim/random.ts';

export const repository = { owner: 'acme', name: 'widgets' } as const;
export const anna: Account = { login: 'anna', id: 1, isBot: false };
export const meshAccount: Account = { login: 'mesh', id: 2, isBot: false };

export interface Commit {
  readonly id: CommitId;
  readonly parent: Commit | null;
  /** What the mesh has last seen, whatever it says later. */
  verdict: Head['verdict'];
  /** What its checks say on a sound main that has the function which it calls. */
  readonly quality: Verdict['type'];
  /** The version of a function that it calls, if any. It fails together with a change that `renames` the function. */
  readonly calls: number | null;
  readonly renames: boolean;
  /** Null for a person's commit. */
  readonly trailers: { readonly task: TaskId; readonly attempt: number; readonly event: string } | null;
  ci: PullCheck['state'];
}

export interface Tip {
  readonly id: CommitId;
  readonly version: number;
  readonly isBroken: boolean;
}

export interface StoredIssue {
  readonly number: number;
  state: 'open' | 'closed';
  isLabelled: boolean;
  readonly label: string;
  closer: StoredPull | null;
}

type MutablePullFields = 'title' | 'body' | 'state' | 'endedAt' | 'mergedBy' | 'isDraft' | 'autoMergeBy';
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
  /** When somebody last made it a draft. */
  draftedAt: WallMs | null;
};

export const historyOf = (commit: Commit | null): readonly Commit[] =>
  commit === null ? [] : [commit, ...historyOf(commit.parent)];

/** One repository in memory, with its CI and the rules of main. `forge-client.ts` is its API. */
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
  main: Tip = { id: 'a'.repeat(40) as CommitId, version: 1, isBroken: false };
  /** The heads and tips on whose merge the mesh has seen no failure. */
  readonly checkedPairs = new Set<string>();
  /** What was wrong with the mesh's merges. */
  readonly badMerges: string[] = [];
  /** Says why a person does not want this merged now. */
  findObjection: (pull: StoredPull) => string | null = () => null;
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
  commit(parent: Commit | null, quality: Commit['quality'], trailers: Commit['trailers'] = null): Commit {
    const id = `${this.nextId()}`.padEnd(40, 'c') as CommitId;
    const [calls, renames] = [this.#random.chance(0.6) ? this.main.version : null, this.#random.chance(0.5)];
    const commit: Commit = { id, parent, verdict: 'unchecked', quality, calls, renames, trailers, ci: 'running' };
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
      },
      this.#random.whole(1_000, 90_000),
    );
  }

  moveMain(changes: Partial<Tip>): void {
    this.main = { ...this.main, ...changes, id: `${this.nextId()}`.padEnd(40, 'a') as CommitId };
    this.#tell(`main is at ${this.main.id.slice(0, 7)}${this.main.isBroken ? ', and broken' : ''}`);
  }

  /** What the checks say on the merge of a head with a tip of main. */
  judge({ quality, calls }: Commit, { id, version, isBroken }: Tip = this.main): Verdict {
    const base = { branch: 'main', commit: id };
    const type = calls !== null && calls !== version ? 'failed' : quality;
    if (!isBroken || type === 'failed')
      return createVerdict(type, { base, checks: [{ name: 'npm test', folder: '', result: type }] });
    return createVerdict('failed', { base, problem: { code: 'fails-on-base', subject: 'npm test' } });
  }

  /** The mesh runs the checks. */
  check(head: Commit, tip: Tip = this.main): Verdict {
    const verdict = this.judge(head, tip);
    head.verdict = verdict.type === 'not-run' ? 'unverified' : verdict.type;
    if (verdict.type !== 'failed') this.checkedPairs.add(`${head.id} ${tip.id}`);
    return verdict;
  }

  ruleStateOf({ reviews, head }: StoredPull): RuleState {
    if (this.#needsApproval && reviews.at(-1)?.verdict !== 'approved') return 'review';
    return head.ci === 'passed' ? 'met' : 'ci';
  }

  canMerge = ({ state, isDraft, hasConflict }: StoredPull): boolean => state === 'open' && !isDraft && !hasConflict;

  /** Merges the pull request, or closes it if `mergedBy` is null. A merge may give the others a conflict. */
  end(pull: StoredPull, mergedBy: Account | null): void {
    pull.state = mergedBy === null ? 'closed' : 'merged';
    Object.assign(pull, { endedAt: this.now(), mergedBy: mergedBy?.login ?? null });
    const issue = this.issues.get(pull.issue);
    if (mergedBy === null || issue === undefined) return;
    this.moveMain({ version: this.main.version + Number(pull.head.renames) });
    this.closeIssue(issue, pull);
    for (const other of this.openPulls().filter(() => this.#random.chance(0.3))) {
      other.hasConflict = true;
      this.#tell(`#${other.number} has a conflict`);
    }
  }
}
