import { hash } from 'node:crypto';
import type {
  LineComment,
  NewPull,
  Pull,
  PullCheck,
  PullReset,
  Push,
  Review,
  ReviewRequest,
  RuleState,
} from '../../../src/forge/reviews.ts';
import type { Account, Comment, IssueEvent } from '../../../src/forge/tracker.ts';
import { createVerdict, type Verdict } from '../../../src/project/judge/verdict.ts';
import { type CommitId, type TaskId, type WallMs, wallMs } from '../../../src/protocol/values/ids.ts';
import type { Head } from '../../../src/view/concerns/head.ts';
import type { Random } from '../../sim/random.ts';
import type { Decide } from './decisions.ts';
import type { Settings } from './settings.ts';
import { Workflow } from './workflow.ts';

export const repository = { owner: 'acme', name: 'widgets' } as const;
export const anna: Account = { login: 'anna', id: 1, isBot: false };
export const meshAccount: Account = { login: 'mesh', id: 2, isBot: false };
/** She may not write. */
export const mallory: Account = { login: 'mallory', id: 3, isBot: false };
/** He may write, and only opens pull requests. */
export const bert: Account = { login: 'bert', id: 4, isBot: false };
/** The watch does not allow this bot to give commands. */
export const updater: Account = { login: 'renovate[bot]', id: 5, isBot: true };

/** In a week with costs, `--review-bot` names this bot. */
export const critic: Account = { login: 'critic[bot]', id: 7, isBot: true };

/** She gives commands before she may write. */
export const carol: Account = { login: 'carol', id: 6, isBot: false };

/** A protection rule names each of these. `staging` always has the same commit as `main`. */
export const longLivedBranches = ['main', 'staging', 'develop'];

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
  /** The files in which it differs from main. Each commit adds one, unless it is a repair or a clean merge. */
  files: readonly string[];
  /** Set for a repair that has taken back a change of main. */
  undoesMain?: true;
  /** When an agent last answered a request on this commit without a change. */
  declinedAt?: WallMs;
  /** How many tests it has fewer than main. */
  removedTests?: number | undefined;
  /** Set for a merge of main that changes nothing else. */
  readonly isCleanMerge?: true;
  /** The tip of main when its agent began. */
  buildsOn?: CommitId;
}

export interface Tip {
  readonly id: CommitId;
  readonly version: number;
  readonly isBroken: boolean;
}

export interface StoredIssue {
  readonly number: number;
  state: 'open' | 'closed';
  labels: readonly string[];
  closer: StoredPull | null;
  readonly blockedBy: number[];
  readonly author: Account;
  readonly title: string;
  body: string;
  readonly edits: { readonly by: Account; readonly at: WallMs }[];
  readonly openedAt: WallMs;
}

/** What somebody does on an issue or a pull request. `previousBody` is the text of a comment before an edit. */
export type Activity =
  | IssueEvent
  | (Omit<Comment, 'id'> & {
      readonly type: 'comment';
      readonly comment: number;
      readonly previousBody: string | null;
    });

const toActivity = ({ id, ...comment }: Comment, previousBody: string | null): Activity => ({
  ...comment,
  ...(previousBody !== null && { at: comment.editedAt }),
  type: 'comment',
  comment: id,
  previousBody,
});

/** What the forge's lists of events and comments do not show. */
export type Change = Pick<Comment, 'issue' | 'by' | 'at'> &
  ({ readonly type: 'reopened' } | { readonly type: 'edited' | 'deleted'; readonly before: Comment });

type MutablePullFields = 'title' | 'body' | 'state' | 'endedAt' | 'mergedBy' | 'isDraft' | 'autoMergeBy';
export type StoredPull = { -readonly [Field in MutablePullFields]: Pull[Field] } & {
  /** As on Gitea, which reports a conflict and its search for one alike. */
  mayConflict?: true;
  readonly number: number;
  /** Null if the mesh has opened it. */
  readonly author: Account | null;
  /** The issue whose timeline it shares. For somebody else's pull request, that is its own number. */
  readonly issue: number;
  /** The issue that its merge closes, or NaN. */
  readonly closes: number;
  readonly branch: string;
  base: string;
  readonly resets: Required<PullReset>[];
  readonly openedAt: WallMs;
  readonly reviews: Review[];
  reviewRequests: readonly ReviewRequest[];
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

export const isRepair = ({ trailers }: Pick<Commit, 'trailers'>): boolean =>
  /:(checks|conflict):/.test(trailers?.event ?? '');

export const isConflictRepair = ({ trailers }: Commit): boolean => trailers?.event.includes(':conflict:') === true;

export const testFile = 'a.test.ts';

/** What both checks say together, once they have had their time. */
export const ciOf = ({ ci, lint }: Commit): PullCheck['state'] =>
  [ci, lint?.state].includes('failed') ? 'failed' : (lint?.state ?? ci);

/** A removed test does not pass on the new code. */
function judgeOldTests(head: Commit): Pick<Verdict, 'oldTests'> {
  if (!historyOf(head).some(({ removedTests }) => removedTests)) return {};
  return { oldTests: { result: head.removedTests ? 'fail' : 'pass', paths: [testFile], failureLines: [] } };
}

const commitIdOf = (name: string): CommitId => hash('sha1', name) as CommitId;

/**
 * One repository in memory, with its CI and the rules of main. `forge-client.ts` is its API. Each commit has a random
 * stream of its own, so its fate does not depend on what else has happened.
 */
export class MemoryForge {
  readonly issues = new Map<number, StoredIssue>();
  readonly pulls = new Map<number, StoredPull>();
  readonly branches = new Map<string, Commit>();
  readonly commits = new Map<CommitId, Commit>();
  /** Label changes, also on pull requests, and the closings of issues. Oldest first. */
  readonly events: IssueEvent[] = [];
  readonly changes: Change[] = [];
  readonly comments = new Map<number, Comment>();
  readonly reactions = new Set<string>();
  readonly writers = new Set([anna, bert, meshAccount]);
  readonly labels = new Set<string>();
  isPrivate = false;
  protectionPatterns = [...longLivedBranches];
  /** Every write of the mesh, in words. */
  readonly writes: string[] = [];
  main: Tip = { id: 'a'.repeat(40) as CommitId, version: 1, isBroken: false };
  /** Oldest first. */
  readonly earlierTips: CommitId[] = [];
  /** The heads and tips on whose merge the mesh has seen no failure. */
  readonly checkedPairs = new Set<string>();
  /** Those on whose merge it has seen only the failures of main. `/peer merge` may merge them. */
  readonly excusedPairs = new Set<string>();
  /** What was wrong with the mesh's merges. */
  readonly badMerges: string[] = [];
  /** The merges that came without a yes, after later words, or with a red or running check. */
  readonly hastyMerges: string[] = [];
  /** The merges into a branch that nobody had approved, or whose own pull request had ended. */
  readonly strayMerges: string[] = [];
  /** Says why the pull request must not be merged into its present base branch. */
  findWrongBase: (pull: StoredPull) => string | null = () => null;
  /** Says why a person does not want this merged now. */
  findObjection: (pull: StoredPull) => string | null = () => null;
  /** Says what is missing for a yes that stands, and for green checks. */
  findHold: (pull: StoredPull) => string | null = () => null;
  onMergedByMesh: (pull: StoredPull) => void = () => {};
  onClosedByMesh: (issue: number) => unknown = () => {};
  beforeOpenedByMesh: () => Promise<void> = async () => {};
  /** They hear what people, bots and CI do. The event is null for a review, a push or the end of a pull request. */
  readonly activityListeners: ((event: Activity | null) => void)[] = [];
  readonly demand: RuleState['demand'];
  readonly isTokenShared: boolean;
  readonly hasLint: boolean;
  readonly hasWorkflow: boolean;
  readonly workflow: Workflow;
  readonly skewMs: number;
  readonly overlap: Settings['overlap'];
  /** How often the mesh has run the checks. */
  testRunCount = 0;
  readonly decide: Decide;
  /** From then on, every check reports. */
  isCalm = false;
  readonly #random: Random;
  readonly #tell: (line: string) => void;
  #lastId = 100;
  #backdatedMs = 0;

  constructor(settings: Settings, random: Random, tell: (line: string) => void, decide: Decide) {
    this.#random = random;
    this.#tell = tell;
    this.decide = decide;
    this.isTokenShared = settings.isTokenShared;
    this.demand = settings.demand;
    this.hasLint = settings.hasLint;
    this.hasWorkflow = settings.hasWorkflow;
    this.workflow = new Workflow(this.now, tell);
    this.skewMs = settings.skewMs;
    this.overlap = settings.overlap;
  }

  streamOf = (name: string): Random => this.#random.fork(name);

  /** The account that the API shows. */
  shown = (account: Account | null): Account | null => (account === meshAccount && this.isTokenShared ? anna : account);

  get meshLogin(): string {
    return (this.isTokenShared ? anna : meshAccount).login;
  }

  /** The time by the forge's clock. */
  exactNow = (): number => Date.now() + this.skewMs - this.#backdatedMs;

  /** A forge tells the time in whole seconds. */
  now = (): WallMs => wallMs(this.exactNow() - (this.exactNow() % 1_000));

  /** What the action does has happened this long ago. */
  backdate(agoMs: number, action: () => void): void {
    this.#backdatedMs = agoMs;
    action();
    this.#backdatedMs = 0;
  }

  /** Call it before a person acts. The ids of her posts then do not depend on how many the mesh has written. */
  skipIds(): void {
    this.#lastId += 1_000 - (this.#lastId % 1_000);
  }

  get lastId(): number {
    return this.#lastId;
  }

  nextId(): number {
    this.#lastId += 1;
    return this.#lastId;
  }

  nextNumber = (): number => this.issues.size + this.pulls.size + 1;

  openPulls = (): StoredPull[] => [...this.pulls.values()].filter(({ state }) => state === 'open');

  openIssues = (): StoredIssue[] => [...this.issues.values()].filter(({ state }) => state === 'open');

  hasLabel = (number: number, label: string): boolean => this.#placeOf(number).labels.includes(label);

  /** Returns the issue for one of the mesh's pull requests, and any other number as it is. */
  timelineOf = (number: number): number => this.pulls.get(number)?.issue ?? number;

  #placeOf(number: number): StoredIssue | StoredPull {
    const place = this.issues.get(number) ?? this.pulls.get(number);
    if (place === undefined) throw new Error(`there is no #${number}`);
    return place;
  }

  commentsOn = (issue: number): Comment[] =>
    [...this.comments.values()].filter((one) => one.issue === issue).sort((a, b) => a.id - b.id);

  noteActivity(event: Activity | null): void {
    for (const listener of this.activityListeners) listener(event);
  }

  noteWrite(line: string): void {
    this.writes.push(line);
    this.#tell(`the mesh ${line}`);
  }

  comment(issue: number, by: Account, body: string): number {
    const [id, at] = [this.nextId(), this.now()];
    const comment = { id, issue, by, body, at, editedAt: at, ...(this.pulls.has(issue) && { isPull: true as const }) };
    this.comments.set(id, comment);
    if (by !== meshAccount) this.noteActivity(toActivity(comment, null));
    return id;
  }

  editComment(before: Comment, by: Account, body: string): void {
    const comment = { ...before, body, editedAt: this.now() };
    this.comments.set(before.id, comment);
    this.changes.push({ type: 'edited', issue: before.issue, by, at: this.now(), before });
    if (by !== meshAccount) this.noteActivity(toActivity(comment, before.body));
  }

  deleteComment(before: Comment, by: Account): void {
    this.comments.delete(before.id);
    this.changes.push({ type: 'deleted', issue: before.issue, by, at: this.now(), before });
  }

  openIssue(author: Account, title?: string, body = 'Please do it.'): number {
    const number = this.nextNumber();
    const texts = { title: title ?? `Task ${number}`, body };
    const fresh = { state: 'open', labels: [], closer: null, openedAt: this.now() } as const;
    this.issues.set(number, { number, author, ...texts, ...fresh, blockedBy: [], edits: [] });
    return number;
  }

  editIssue(issue: StoredIssue, by: Account, body: string): void {
    issue.body = body;
    issue.edits.push({ by, at: this.now() });
  }

  openPull({ branch, base, title, body, isDraft }: NewPull, head: Commit, author: Account | null): StoredPull {
    const [number, closes] = [this.nextNumber(), Number(/^Closes #(\d+)/.exec(body)?.[1])];
    const pull: StoredPull = {
      number,
      author,
      issue: author === null ? closes : number,
      closes,
      branch,
      base,
      resets: [],
      title,
      body,
      isDraft,
      head,
      state: 'open',
      openedAt: this.now(),
      endedAt: null,
      mergedBy: null,
      autoMergeBy: null,
      hasConflict: false,
      isDeleted: false,
      draftedAt: null,
      reviews: [],
      reviewRequests: [],
      lineComments: [],
      pushes: [{ commit: head.id, at: this.now() }],
      labels: [],
      lagging: null,
    };
    this.pulls.set(number, pull);
    return pull;
  }

  /** Reopens the pull request, or gives it another base branch. */
  reset(pull: StoredPull, changes: Pick<StoredPull, 'base'> | Pick<StoredPull, 'state' | 'endedAt'>): void {
    // A closed pull request does not follow its branch.
    const head = this.branches.get(pull.branch) ?? pull.head;
    if (head !== pull.head) pull.pushes.push({ commit: head.id, at: this.now() });
    Object.assign(pull, changes, { head });
    pull.resets.push({ type: 'base' in changes ? 'retargeted' : 'reopened', at: this.now(), sequence: this.nextId() });
    this.noteActivity(null);
  }

  /** The branch of another pull request is as sound as main. */
  tipOf(base: string | null): Tip {
    return { ...this.main, id: this.branches.get(base ?? 'main')?.id ?? this.main.id };
  }

  setLabel(number: number, label: string, isOn: boolean, by: Account): void {
    const place = this.#placeOf(number);
    place.labels = [...place.labels.filter((other) => other !== label), ...(isOn ? [label] : [])];
    this.#record({ ...this.#activity(number, by), type: isOn ? 'labeled' : 'unlabeled', label });
  }

  closeIssue(issue: StoredIssue, by: Account, closer: StoredPull | null = null): void {
    if (issue.state === 'closed') return;
    Object.assign(issue, { state: 'closed', closer });
    this.#record({ ...this.#activity(issue.number, by), type: 'closed' });
  }

  reopenIssue(issue: StoredIssue, by: Account): void {
    if (issue.state === 'open') return;
    issue.state = 'open';
    this.changes.push({ type: 'reopened', issue: issue.number, by, at: this.now() });
  }

  #activity(issue: number, by: Account) {
    return {
      id: `${this.nextId()}`,
      issue,
      by,
      at: this.now(),
      ...(this.pulls.has(issue) && { isPull: true as const }),
    };
  }

  #record(event: IssueEvent): void {
    this.events.push(event);
    if (event.by !== meshAccount) this.noteActivity(event);
  }

  /** Creates a commit that is on no branch yet. */
  commit(parent: Commit | null, quality: Commit['quality'], trailers: Commit['trailers'] = null): Commit {
    const id = commitIdOf(trailers === null ? `${this.nextId()}` : `${trailers.event} ${trailers.attempt}`);
    const random = this.streamOf(`commit ${id}`);
    const [calls, renames] = [random.chance(0.6) && !this.overlap ? this.main.version : null, random.chance(0.5)];
    const commit: Commit = {
      id,
      parent,
      verdict: 'unchecked',
      quality,
      calls,
      files: [...(parent?.files ?? []), ...(isRepair({ trailers }) ? [] : [`${id.slice(0, 7)}.ts`])],
      removedTests: quality === 'not-run' ? parent?.removedTests : undefined,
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
    const streamOf = (name: string): Random => this.streamOf(`${name} ${commit.id}`);
    this.branches.set(branch, commit);
    for (const pull of this.openPulls().filter((one) => one.branch === branch)) {
      const lag = streamOf('lag');
      if (lag.chance(0.2)) this.#lag(pull, lag.whole(1_000, 60_000));
      pull.head = commit;
      pull.pushes.push({ commit: commit.id, at: this.now() });
      pull.hasConflict = this.overlap
        ? commit.buildsOn !== this.main.id
        : pull.hasConflict && streamOf('conflict').chance(0.2);
      this.noteActivity(null);
    }
    const [ci, lint] = [streamOf('ci'), streamOf('lint')];
    setTimeout(
      () => {
        commit.ci = ci.chance(0.75) || this.overlap ? 'passed' : 'failed';
        this.#tell(`CI has ${commit.ci} on ${commit.id.slice(0, 7)}`);
        this.noteActivity(null);
      },
      ci.whole(1_000, 90_000),
    );
    if (this.hasWorkflow) this.workflow.start(commit.id, streamOf('workflow'));
    if (this.hasLint) setTimeout(() => this.#runLint(commit, lint), lint.whole(0, 120_000));
  }

  #lag(pull: StoredPull, forMs: number): void {
    pull.lagging ??= { head: pull.head, hasConflict: pull.hasConflict };
    setTimeout(() => Object.assign(pull, { lagging: null }), forMs);
  }

  #runLint(commit: Commit, random: Random): void {
    const report = (state: PullCheck['state']): void => {
      commit.lint = { state, heardAt: this.now() };
      this.#tell(`lint on ${commit.id.slice(0, 7)}: ${state}`);
    };
    report('running');
    const end = random.weighted({ passed: 8, failed: 1, silent: this.isCalm ? 0 : 1 });
    if (end !== 'silent') setTimeout(() => report(end), random.whole(1_000, 60_000));
  }

  moveMain(changes: Partial<Tip>): void {
    this.earlierTips.push(this.main.id);
    this.main = { ...this.main, ...changes, id: commitIdOf(this.main.id) };
    this.#tell(`main is at ${this.main.id.slice(0, 7)}${this.main.isBroken ? ', and broken' : ''}`);
    if (this.overlap) for (const pull of this.openPulls()) pull.hasConflict = true;
  }

  /** What the checks say on the merge of a head with a tip of main. */
  judge({ quality, calls, removedTests }: Commit, { id, version, isBroken }: Tip = this.main): Verdict {
    const base = { branch: 'main', commit: id };
    const type = calls !== null && calls !== version ? 'failed' : quality;
    if (removedTests && type === 'not-run' && !isBroken) {
      const checks = [{ name: 'npm test', folder: '', result: 'removed' }] as const;
      return createVerdict(type, { base, checks, removedTests, problem: { code: 'removed', subject: 'npm test' } });
    }
    if (!isBroken || type === 'failed')
      return createVerdict(type, { base, checks: [{ name: 'npm test', folder: '', result: type }] });
    return createVerdict('failed', { base, problem: { code: 'fails-on-base', subject: 'npm test' } });
  }

  /** The mesh runs the checks. */
  check(head: Commit, tip: Tip = this.main): Verdict {
    this.testRunCount += 1;
    const verdict = { ...this.judge(head, tip), ...judgeOldTests(head) };
    head.verdict = verdict.type === 'not-run' ? 'unverified' : verdict.type;
    if (verdict.type !== 'failed') this.checkedPairs.add(`${head.id} ${tip.id}`);
    else if (this.judge(head, { ...tip, isBroken: false }).type !== 'failed')
      this.excusedPairs.add(`${head.id} ${tip.id}`);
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
    if (mergedBy !== meshAccount) this.noteActivity(null);
    if (mergedBy === null) return;
    const below = this.branches.get(pull.base);
    if (below !== undefined) return this.push(pull.base, this.commit(below, pull.head.quality));
    this.moveMain({ version: this.main.version + Number(pull.head.renames) });
    const issue = this.issues.get(pull.closes);
    if (issue !== undefined) this.closeIssue(issue, mergedBy, pull);
    const conflicts = ({ number }: StoredPull): boolean => this.streamOf(`merge ${pull.number} ${number}`).chance(0.3);
    for (const other of this.openPulls().filter(conflicts)) {
      other.hasConflict = true;
      this.#tell(`#${other.number} has a conflict`);
    }
  }
}
