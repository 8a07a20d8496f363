import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { git } from '../git/repository.ts';
import { Discussion, type IssueEventState, type ReactionState } from './discussion.ts';
import type { FakeComment, FakeEdit, FakeIssue, FakeRepository, Permission } from './given.ts';

export interface CommentState {
  readonly id: number;
  readonly author: string;
  readonly at: string;
  body: string;
  editedAt: string;
}

export interface IssueState {
  readonly number: number;
  readonly title: string;
  readonly body: string | null;
  readonly author: string;
  readonly parent?: number;
  readonly parentUrl?: string;
  readonly labels: string[];
  readonly comments: CommentState[];
  readonly edits: FakeEdit[];
  readonly renames: FakeEdit[];
  /** Absent for the conversation of a pull request. */
  readonly blockedBy?: number[];
  state: 'open' | 'closed';
}

export interface PullState {
  readonly number: number;
  title: string;
  /** Whether its base has got the same change. */
  isEmpty?: boolean;
  body: string | null;
  readonly author: string;
  /** Branches. */
  readonly head: string;
  readonly base: string;
  /** The repository that has the head, if it is not this one. */
  readonly fork?: RepositoryState;
  allowsMaintainers?: boolean;
  readonly at: string;
  draft: boolean;
  /** How GitHub merges it once it may. */
  autoMerge?: 'merge' | 'squash' | 'rebase' | null;
  autoMergeBy?: string;
  mergeMethod?: string | undefined;
  readonly labels: string[];
  /** The head's commit. It stays the same once the pull request has ended. */
  commit: string;
  /** The base's commit when the pull request was opened or merged. Its own commits come after it. */
  baseCommit: string;
  state: 'open' | 'closed' | 'merged';
  mergedAt?: string;
  /** When its title, its description or its state as a draft last changed. */
  editedAt?: string;
  /** Oldest first. */
  readonly pushes: { readonly commit: string; readonly at: string }[];
  /** What the API shows until GitHub has processed the later pushes. */
  lagging?: { readonly commit: string; readonly isMergeable: boolean } | undefined;
}

/** The pull request's id in GraphQL. */
export const nodeIdOf = ({ number, head }: PullState): string => `PR_${number}_${head}`;

export interface Entry {
  readonly type: 'dir' | 'file';
  readonly sha: string;
  readonly path: string;
}

/** When the comments of an issue were written, unless a test says otherwise. */
const beginning = '2026-01-01T00:00:00Z';

let lastId = 1_000;
const nextId = (): number => {
  lastId += 1;
  return lastId;
};

/** One repository: issues and pull requests in memory, branches and commits in git. */
export class RepositoryState {
  readonly id: number;
  owner: string;
  name: string;
  /** `owner/name`. GitHub redirects them until another repository gets the name. */
  readonly formerNames: string[] = [];
  readonly gitDir: string;
  readonly isPrivate: boolean;
  readonly hasDrafts: boolean;
  readonly people: Readonly<Record<string, Permission>>;
  readonly privateMembers: readonly string[];
  readonly branchRule: FakeRepository['branchRule'];
  readonly newBranches: string;
  readonly rules: NonNullable<FakeRepository['rules']>;
  readonly mayBypass: boolean;
  /** The present names of renamed branches. */
  readonly renamedBranches = new Map<string, string>();
  readonly settings: Readonly<Record<string, boolean>>;
  pushedAt = '2026-01-01T00:00:00Z';
  readonly pictures: Record<string, Uint8Array>;
  readonly files: NonNullable<FakeRepository['files']>;
  readonly issues: IssueState[] = [];
  readonly pulls: PullState[] = [];
  readonly forcePushes: { ref: string; before: string; after: string; timestamp: string }[] = [];
  readonly discussion = new Discussion(
    () => this.time(),
    () => this.#mergeReady(),
  );
  readonly issueEvents: IssueEventState[] = [];
  readonly reactions: ReactionState[] = [];
  readonly labels: Set<string>;
  /** The repositories to which issues were moved. */
  readonly moved = new Map<number, string>();
  readonly #conversations = new Map<number, IssueState>();
  readonly #now: () => number;
  readonly deleted = new Set<number>();
  readonly #answersOfGit = new Map<string, string>();
  #highestRemoved = 0;
  readonly codeOwners: readonly string[];
  readonly forkOf: string | null;
  readonly lacksRules: boolean;
  readonly requiresLinearHistory: boolean;
  readonly allowsDeletions: boolean;
  /** The branches that the older kind of protection covers. */
  protectionPattern = '**';
  readonly isStrict: boolean;
  readonly usualMergeMethod: string;
  readonly hasMergeQueue: boolean;
  readonly protectedChecks: readonly string[];
  readonly requiredChecks: readonly string[] | null;
  readonly resolvedBy: FakeRepository['resolvedBy'];

  constructor(given: FakeRepository, now: () => number = Date.now) {
    this.#now = now;
    this.id = given.id ?? nextId();
    this.labels = new Set(given.labels);
    this.owner = given.owner;
    this.name = given.name;
    this.gitDir = given.gitDir;
    this.isPrivate = given.isPrivate ?? given.isOnFreePlan === true;
    this.hasDrafts = given.hasDrafts ?? true;
    this.people = given.people ?? {};
    this.privateMembers = given.privateMembers ?? [];
    this.branchRule = given.branchRule;
    this.rules = given.rules ?? [];
    this.mayBypass = given.mayBypass === true;
    this.newBranches = given.newBranches ?? '';
    this.settings = given.settings ?? { allow_auto_merge: !given.isOnFreePlan };
    this.requiredChecks = given.requiredChecks ?? (given.isOnFreePlan ? [] : null);
    this.resolvedBy = given.resolvedBy;
    this.protectedChecks = given.protectedChecks ?? [];
    this.codeOwners = given.codeOwners ?? [];
    this.forkOf = given.forkOf ?? null;
    this.lacksRules = given.lacksRules ?? given.isOnFreePlan === true;
    this.allowsDeletions = given.allowsDeletions === true;
    this.requiresLinearHistory = given.requiresLinearHistory === true;
    this.hasMergeQueue = given.hasMergeQueue === true;
    this.usualMergeMethod = given.usualMergeMethod ?? 'MERGE';
    this.isStrict = given.isStrict === true;
    this.pictures = { ...given.pictures };
    this.files = given.files ?? {};
    for (const issue of given.issues ?? []) this.addIssue(issue);
  }

  get slug(): string {
    return `${this.owner}/${this.name}`;
  }

  get defaultBranch(): string {
    return readFileSync(join(this.gitDir, 'HEAD'), 'utf8').trim().replace('ref: refs/heads/', '');
  }

  addIssue(issue: FakeIssue): void {
    const state: IssueState = {
      number: issue.number,
      title: issue.title,
      body: issue.body ?? null,
      author: issue.author ?? 'octocat',
      ...(issue.parent !== undefined && { parent: issue.parent }),
      ...(issue.parentUrl !== undefined && { parentUrl: issue.parentUrl }),
      labels: [...(issue.labels ?? [])],
      comments: [],
      edits: [...(issue.edits ?? [])],
      renames: [...(issue.renames ?? [])],
      blockedBy: [...(issue.blockedBy ?? [])],
      state: issue.state ?? 'open',
    };
    this.issues.push(state);
    for (const comment of issue.comments ?? []) {
      this.addComment(state, { at: beginning, ...(typeof comment === 'string' ? { body: comment } : comment) });
    }
  }

  /** The issues that must be closed before this one. */
  blockersOf({ blockedBy = [] }: IssueState): readonly IssueState[] {
    return this.issues.filter(({ number }) => blockedBy.includes(number));
  }

  issue(number: number): IssueState {
    const issue = this.issues.find((one) => one.number === number);
    if (issue === undefined) throw new Error(`${this.slug} has no issue ${number}`);
    return issue;
  }

  /** The conversation of a pull request. Null if there is none with that number. */
  conversationOf(number: number): IssueState | null {
    const pull = this.pulls.find((one) => one.number === number);
    if (pull === undefined) return null;
    const { title, body, author } = pull;
    const conversation = this.#conversations.get(number) ?? {
      number,
      title,
      body,
      author,
      labels: [],
      comments: [],
      edits: [],
      renames: [],
      state: 'open' as const,
    };
    this.#conversations.set(number, conversation);
    return conversation;
  }

  /** Every issue, and every conversation of a pull request. */
  discussed(): readonly IssueState[] {
    return [...this.issues, ...this.#conversations.values()];
  }

  addComment(
    issue: IssueState,
    { author = 'octocat', body, at = this.time(), editedAt = at }: FakeComment,
  ): CommentState {
    if (this.pulls.length > 0) this.followBranches();
    const comment = { id: nextId(), author, body, at, editedAt };
    issue.comments.push(comment);
    return comment;
  }

  editComment(id: number, body: string): void {
    const comment = this.discussed()
      .flatMap(({ comments }) => comments)
      .find((one) => one.id === id);
    if (comment === undefined) throw new Error(`${this.slug} has no comment ${id}`);
    Object.assign(comment, { body, editedAt: this.time() });
  }

  /** Puts a label on an issue, or takes it off. GitHub records only changes. */
  changeLabel(event: 'labeled' | 'unlabeled', number: number, label: string, by: string): void {
    const { labels } = this.pulls.find((pull) => pull.number === number) ?? this.issue(number);
    const index = labels.indexOf(label);
    if (index >= 0 === (event === 'labeled')) return;
    if (event === 'labeled') labels.push(label);
    else labels.splice(index, 1);
    this.labels.add(label);
    this.issueEvents.push({ id: nextId(), event, issue: number, label, by, at: this.time() });
  }

  changeIssue(
    event: Exclude<IssueEventState['event'], 'labeled' | 'unlabeled'>,
    issue: number,
    by: string,
    commit?: string,
  ): void {
    const pull = this.pulls.find(({ number }) => number === issue);
    if (event === 'convert_to_draft' && pull !== undefined) pull.draft = true;
    else if (pull === undefined && event !== 'locked' && !event.includes('merge'))
      this.issue(issue).state = event === 'reopened' ? 'open' : 'closed';
    this.issueEvents.push({ id: nextId(), event, issue, label: null, by, at: this.time(), commit });
  }

  /** The merge queue removes a pull request after it has tested it together with others. */
  removeFromQueue(number: number, reason: string, commit: string): void {
    const removal = { reason, commit, head: this.pull(number).commit };
    const common = { id: nextId(), event: 'removed_from_merge_queue', issue: number, label: null } as const;
    this.issueEvents.push({ ...common, by: 'github-merge-queue[bot]', at: this.time(), removal });
    this.pull(number).autoMerge = null;
  }

  /** The code owners who were asked for a review and have not approved. GitHub does not ask about drafts. */
  askedOwners({ number, draft }: PullState): readonly string[] {
    const hasApproved = this.discussion.reviews.some(({ pull, state }) => pull === number && state === 'APPROVED');
    return draft || hasApproved ? [] : this.codeOwners;
  }

  /** Deletes it, or moves it to another repository. Its events go too. */
  removeIssue(number: number, to: string | null): void {
    if (to === null) this.deleted.add(number);
    else this.moved.set(number, to);
    this.#highestRemoved = Math.max(this.#highestRemoved, number);
    this.issues.splice(this.issues.indexOf(this.issue(number)), 1);
    const others = this.issueEvents.filter(({ issue }) => issue !== number);
    this.issueEvents.splice(0, Number.POSITIVE_INFINITY, ...others);
  }

  /** Repeating a reaction changes nothing. Returns whether it is new. */
  react(reaction: Omit<ReactionState, 'id'>): { readonly state: ReactionState; readonly isNew: boolean } {
    const same = this.reactions.find(
      ({ comment, issue, by, content }) =>
        comment === reaction.comment && issue === reaction.issue && by === reaction.by && content === reaction.content,
    );
    if (same !== undefined) return { state: same, isNew: false };
    const state = { ...reaction, id: nextId() };
    this.reactions.push(state);
    return { state, isNew: true };
  }

  /** GitHub's times have no fractions of a second. */
  time(): string {
    return new Date(this.#now()).toISOString().replace(/\.\d+Z$/, 'Z');
  }

  permissionOf(login: string): Permission {
    return login === this.owner ? 'admin' : (this.people[login] ?? 'read');
  }

  /** The commit that a full reference points to. */
  commitAt(ref: string): string | null {
    // Tests ask hundreds of times, so this starts no process.
    const path = join(this.gitDir, ref);
    if (statSync(path, { throwIfNoEntry: false })?.isFile()) return readFileSync(path, 'utf8').trim();
    const packed = join(this.gitDir, 'packed-refs');
    const lines = existsSync(packed) ? readFileSync(packed, 'utf8').split('\n') : [];
    return lines.find((line) => line.endsWith(` ${ref}`))?.split(' ')[0] ?? null;
  }

  branch(name: string): string | null {
    return this.commitAt(`refs/heads/${name}`);
  }

  /** Asks git about commits by their ids. The answer never changes, and each poll asks again, so git runs only once. */
  readCommits(...args: readonly string[]): string {
    const key = args.join(' ');
    const answer = this.#answersOfGit.get(key) ?? git(this.gitDir, ...args);
    this.#answersOfGit.set(key, answer);
    return answer;
  }

  /** The file or folder at a path. With a slash at the end, the entries of the folder. */
  entries(branch: string, path: string): readonly Entry[] {
    const lines = git(this.gitDir, 'ls-tree', '--full-tree', branch, '--', path).split('\n');
    return lines.flatMap((line) => {
      const [, kind, sha, name] = /^\d+ (\w+) (\w+)\t(.+)$/.exec(line) ?? [];
      return sha === undefined || name === undefined
        ? []
        : [{ type: kind === 'tree' ? 'dir' : 'file', sha, path: name }];
    });
  }

  /** Issues and pull requests share one sequence, and a deleted issue keeps its number. */
  nextNumber(): number {
    return Math.max(this.#highestRemoved, ...[...this.issues, ...this.pulls].map((one) => one.number)) + 1;
  }

  openPull(
    pull: Omit<PullState, 'number' | 'commit' | 'baseCommit' | 'state' | 'labels' | 'at' | 'pushes'>,
  ): PullState {
    const number = this.nextNumber();
    const commits = { commit: (pull.fork ?? this).branch(pull.head) ?? '', baseCommit: this.branch(pull.base) ?? '' };
    const [at, { commit }] = [this.time(), commits];
    const state: PullState = { ...pull, ...commits, number, at, state: 'open', labels: [], pushes: [{ commit, at }] };
    this.pulls.push(state);
    const from = pull.fork?.gitDir ?? this.gitDir;
    git(this.gitDir, 'fetch', '--quiet', from, `+refs/heads/${pull.head}:refs/pull/${number}/head`);
    return state;
  }

  /** The commits of a pull request, oldest first. */
  commitsIn({ baseCommit, commit }: PullState): readonly string[] {
    return this.readCommits('rev-list', '--reverse', `${baseCommit}..${commit}`)
      .split('\n')
      .filter((sha) => sha !== '');
  }

  /** Applies a push: an open pull request follows its branch, and ends if the branch is deleted. */
  followBranches(): void {
    for (const pull of this.pulls.filter(({ state }) => state === 'open')) {
      const tip = (pull.fork ?? this).branch(pull.head);
      if (tip === null) pull.state = 'closed';
      else pull.commit = tip;
      if (pull.commit !== pull.pushes.at(-1)?.commit) pull.pushes.push({ commit: pull.commit, at: this.time() });
    }
  }

  pull(number: number): PullState {
    this.followBranches();
    const pull = this.pulls.find((one) => one.number === number);
    if (pull === undefined) throw new Error(`${this.slug} has no pull request ${number}`);
    return pull;
  }

  postsOn(number: number): readonly { readonly at: string }[] {
    const { comments, reviews } = this.discussion;
    const onLines = [...comments, ...reviews].filter(({ pull }) => pull === number);
    return [...onLines, ...(this.conversationOf(number)?.comments ?? [])];
  }

  /** The edit of a comment does not count. */
  updateTimeOf(pull: PullState): string {
    const events = this.issueEvents.filter(({ issue }) => issue === pull.number);
    const times = [...pull.pushes, ...this.postsOn(pull.number), ...events].map(({ at }) => at);
    return [...times, pull.editedAt ?? pull.at].sort().at(-1) ?? pull.at;
  }

  /** Whether the rules for merging are met. */
  isClean(pull: PullState): boolean {
    const { commit } = pull;
    if (this.isBehind(pull)) return false;
    return this.requiredChecks?.every((name) => this.discussion.hasPassed(commit, name)) === true;
  }

  /** `UNSTABLE`: the rules are met, but a check is red or running. */
  mergeStateOf(pull: PullState): 'BEHIND' | 'BLOCKED' | 'UNSTABLE' | 'CLEAN' {
    if (!this.isClean(pull)) return this.isBehind(pull) ? 'BEHIND' : 'BLOCKED';
    const { checks, statuses } = this.discussion;
    const names = [
      ...(checks.get(pull.commit) ?? []).map(({ name }) => name),
      ...(statuses.get(pull.commit) ?? []).map(({ context }) => context),
    ];
    return names.every((name) => this.discussion.hasPassed(pull.commit, name)) ? 'CLEAN' : 'UNSTABLE';
  }

  /** Whether the branches have the older kind of protection. */
  get isProtected(): boolean {
    return (
      this.protectionPattern !== '**' ||
      this.protectedChecks.length > 0 ||
      this.requiresLinearHistory ||
      this.resolvedBy === 'protection'
    );
  }

  isBehind({ base, commit }: PullState): boolean {
    return this.isStrict && git(this.gitDir, 'rev-list', '-1', `refs/heads/${base}`, `^${commit}`) !== '';
  }

  /** Merges the base into the pull request. */
  updatePull(number: number): void {
    const { base, head, commit } = this.pull(number);
    const tree = git(this.gitDir, 'merge-tree', '--write-tree', `refs/heads/${base}`, commit);
    const parents = ['-p', commit, '-p', `refs/heads/${base}`];
    git(
      this.gitDir,
      'update-ref',
      `refs/heads/${head}`,
      git(this.gitDir, 'commit-tree', tree, ...parents, '-m', 'Merge'),
    );
  }

  /** GitHub merges what it may, where somebody has switched on auto-merge. */
  #mergeReady(): void {
    this.followBranches();
    const ready = this.pulls.filter((pull) => pull.state === 'open' && !pull.draft && pull.autoMerge);
    for (const pull of ready) if (this.isClean(pull)) this.merge(pull.number);
  }

  /** Creates a real merge commit on the base. In a conflict, the head wins. */
  merge(number: number): void {
    const pull = this.pull(number);
    pull.baseCommit = this.branch(pull.base) ?? '';
    const tree = this.#mergedTreeOf(pull);
    const parents = ['-p', pull.baseCommit, '-p', pull.commit];
    const commit = git(this.gitDir, 'commit-tree', tree, ...parents, '-m', `Merge pull request #${number}`);
    git(this.gitDir, 'update-ref', `refs/heads/${pull.base}`, commit);
    pull.state = 'merged';
    pull.mergedAt = this.time();
    const solved = this.issues.find(
      (issue) => issue.number === Number(/\b(?:closes|fixes) #(\d+)/i.exec(pull.body ?? '')?.[1]),
    );
    if (solved === undefined || solved.state === 'closed') return;
    solved.state = 'closed';
    const event = { id: nextId(), event: 'closed', issue: solved.number, label: null, closer: pull } as const;
    this.issueEvents.push({ ...event, by: this.owner, at: this.time() });
  }

  #mergedTreeOf({ baseCommit, commit }: PullState): string {
    try {
      return git(this.gitDir, 'merge-tree', '--write-tree', baseCommit, commit);
    } catch {
      return git(this.gitDir, 'rev-parse', `${commit}^{tree}`);
    }
  }

  removeBranch(name: string): void {
    this.followBranches();
    git(this.gitDir, 'update-ref', '-d', `refs/heads/${name}`);
  }
}
