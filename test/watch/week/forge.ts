import type { LineComment, Pull, PullCheck, Push, Review, RuleState } from '../../../src/forge/reviews.ts';
import type { Account, Comment, IssueEvent } from '../../../src/forge/tracker.ts';
import { createVerdict, type Verdict } from '../../../src/project/judge/verdict.ts';
import { type CommitId, type TaskId, type WallMs, wallMs } from '../../../src/protocol/values/ids.ts';
import type { Head } from '../../../src/view/work.ts';
import type { Random } from '../../sim/random.ts';

export const repository = { owner: 'acme', name: 'widgets' } as const;
export const anna: Account = { login: 'anna', id: 1, isBot: false };
export const meshAccount: Account = { login: 'mesh', id: 2, isBot: false };
/** She may not write. */
export const mallory: Account = { login: 'mallory', id: 3, isBot: false };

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
  /** A check that no rule requires. Null until it reports. */
  lint: Pick<PullCheck, 'state' | 'heardAt'> | null;
  /** Set for a merge of main that changes nothing else. */
  readonly isCleanMerge?: true;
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
  isClosedByMesh?: boolean;
  /** Absent for Anna's issues. */
  readonly author?: Account;
  readonly title?: string;
  readonly body?: string;
}

type MutablePullFields = 'title' | 'body' | 'state' | 'endedAt' | 'mergedBy' | 'isDraft' | 'autoMergeBy';
export type StoredPull = { -readonly [Field in MutablePullFields]: Pull[Field] } & {
  readonly number: number;
  readonly issue: number;
  readonly branch: string;
  readonly openedAt: WallMs;
  readonly reviews: Review[];
  lineComments: LineComment[];
  readonly pushes: Push[];
  labels: readonly string[];
  head: Commit;
  /** What the API shows for some seconds after a push. */
  lagging: Pick<StoredPull, 'head' | 'hasConflict'> | null;
  hasConflict: boolean;
  isDeleted: boolean;
  /** When somebody last made it a draft. */
  draftedAt: WallMs | null;
};

export const historyOf = (commit: Commit | null): readonly Commit[] =>
  commit === null ? [] : [commit, ...historyOf(commit.parent)];

/** What both checks say together, once they have had their time. */
export const ciOf = ({ ci, lint }: Commit): PullCheck['state'] =>
  [ci, lint?.state].includes('failed') ? 'failed' : (lint?.state ?? ci);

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
  /** The merges that came without a yes, after later words, or with a red or running check. */
  readonly hastyMerges: string[] = [];
  /** Says why a person does not want this merged now. */
  findObjection: (pull: StoredPull) => string | null = () => null;
  /** Says what is missing for a yes that stands, and for green checks. */
  findHold: (pull: StoredPull) => string | null = () => null;
  onClosedByMesh: (issue: number) => unknown = () => {};
  beforeOpenedByMesh: () => Promise<void> = async () => {};
  /** What the rules of main demand. The check `test` is required unless that is nothing. */
  readonly demand: RuleState['demand'];
  /** Whether the mesh uses Anna's token. She cannot approve its pull requests then. */
  readonly isTokenShared: boolean;
  readonly hasLint: boolean;
  /** From then on, every check reports. */
  isCalm = false;
  readonly #random: Random;
  readonly #tell: (line: string) => void;
  #lastId = 100;

  constructor(random: Random, tell: (line: string) => void) {
    this.#random = random;
    this.#tell = tell;
    this.isTokenShared = random.chance(0.3);
    this.demand = random.weighted({ review: this.isTokenShared ? 0 : 6, checks: 2, nothing: 2 });
    this.hasLint = random.chance(0.5);
  }

  /** The account that the API shows. */
  shown = (account: Account | null): Account | null => (account === meshAccount && this.isTokenShared ? anna : account);

  get meshLogin(): string {
    return (this.isTokenShared ? anna : meshAccount).login;
  }

  /** A forge tells the time in whole seconds. */
  now = (): WallMs => wallMs(Date.now() - (Date.now() % 1_000));

  nextId(): number {
    this.#lastId += 1;
    return this.#lastId;
  }

  nextNumber = (): number => this.issues.size + this.pulls.size + 1;

  openPulls = (): StoredPull[] => [...this.pulls.values()].filter(({ state }) => state === 'open');

  commentsOn = (issue: number): Comment[] =>
    [...this.comments.values()].filter((one) => one.issue === issue).sort((a, b) => a.id - b.id);

  noteWrite(line: string): void {
    this.writes.push(line);
    this.#tell(`the mesh ${line}`);
  }

  comment(issue: number, by: Account, body: string): number {
    const [id, at] = [this.nextId(), this.now()];
    this.comments.set(id, { id, issue, by, body, at, editedAt: at, ...(this.pulls.has(issue) && { isPull: true }) });
    return id;
  }

  openIssue(author: Account, title: string, body: string): number {
    const number = this.nextNumber();
    this.issues.set(number, {
      number,
      author,
      title,
      body,
      state: 'open',
      isLabelled: false,
      label: 'peer',
      closer: null,
    });
    return number;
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
    const commit: Commit = {
      id,
      parent,
      verdict: 'unchecked',
      quality,
      calls,
      renames,
      trailers,
      ci: 'running',
      lint: null,
    };
    this.commits.set(id, commit);
    return commit;
  }

  /** CI does not always agree with the mesh's checks. A push ends a conflict more often than not. */
  push(branch: string, commit: Commit): void {
    this.branches.set(branch, commit);
    for (const pull of this.openPulls().filter((one) => one.branch === branch)) {
      if (this.#random.chance(0.2)) this.#lag(pull);
      pull.head = commit;
      pull.pushes.push({ commit: commit.id, at: this.now() });
      pull.hasConflict &&= this.#random.chance(0.2);
    }
    setTimeout(
      () => {
        commit.ci = this.#random.chance(0.75) ? 'passed' : 'failed';
        this.#tell(`CI has ${commit.ci} on ${commit.id.slice(0, 7)}`);
      },
      this.#random.whole(1_000, 90_000),
    );
    if (this.hasLint) setTimeout(() => this.#runLint(commit), this.#random.whole(0, 120_000));
  }

  #lag(pull: StoredPull): void {
    pull.lagging ??= { head: pull.head, hasConflict: pull.hasConflict };
    setTimeout(() => Object.assign(pull, { lagging: null }), this.#random.whole(1_000, 60_000));
  }

  #runLint(commit: Commit): void {
    const report = (state: PullCheck['state']): void => {
      commit.lint = { state, heardAt: this.now() };
      this.#tell(`lint on ${commit.id.slice(0, 7)}: ${state}`);
    };
    report('running');
    const end = this.#random.weighted({ passed: 8, failed: 1, silent: this.isCalm ? 0 : 1 });
    if (end !== 'silent') setTimeout(() => report(end), this.#random.whole(1_000, 60_000));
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
    const { demand } = this;
    const decision = reviews.findLast(({ verdict }) => verdict !== 'commented');
    if (demand === 'review' && decision?.verdict !== 'approved') return { demand, wait: 'review' };
    return { demand, wait: demand === 'nothing' || head.ci === 'passed' ? null : 'ci' };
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
