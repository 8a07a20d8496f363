import { git } from '../git/repository.ts';
import type { Discussion } from './discussion.ts';
import type { FakeIssue } from './given.ts';
import type { CommentState, IssueState, PullState, RepositoryState } from './model.ts';
import { sameName } from './operations.ts';
import { isMergeable } from './shapes.ts';

interface PersonalPull {
  readonly title: string;
  readonly head: string;
  readonly base: string;
  readonly body?: string | null;
  readonly author?: string;
  /** `owner/name` of the fork that has the head. */
  readonly fork?: string;
  readonly allowsMaintainers?: boolean;
}

/** What people do and see on GitHub. */
export class People {
  protected readonly repositories: readonly RepositoryState[];

  constructor(repositories: readonly RepositoryState[]) {
    this.repositories = repositories;
  }

  /** Every pull request, in the order of opening. */
  pulls(slug?: string): readonly Readonly<PullState>[] {
    const repository = this.#find(slug);
    repository.followBranches();
    return repository.pulls.map((pull) => ({ ...pull }));
  }

  /** What people and services say about the pull requests. */
  discussion(slug?: string): Discussion {
    return this.#find(slug).discussion;
  }

  closePull(number: number, slug?: string): void {
    this.#find(slug).pull(number).state = 'closed';
  }

  /** What the API and webhooks call the repository, whatever its name. */
  idOf(slug: string): number {
    return this.#find(slug).id;
  }

  /** Renames the repository, or moves it to another owner. */
  rename(slug: string, to: string): void {
    const repository = this.#find(slug);
    repository.formerNames.push(repository.slug);
    [repository.owner = '', repository.name = ''] = to.split('/');
  }

  /** Somebody has pushed to the repository. */
  pushed(slug: string): void {
    this.#find(slug).pushedAt = this.#find(slug).time();
  }

  enableAutoMerge(number: number, by: string, slug?: string): void {
    Object.assign(this.#find(slug).pull(number), { autoMerge: 'merge', autoMergeBy: by });
  }

  /** The author of a pull request from a fork does not let maintainers push to it any more. */
  lockFork(number: number, slug?: string): void {
    this.#find(slug).pull(number).allowsMaintainers = false;
  }

  /** The base has got the change of the pull request in another way. */
  emptyPull(number: number, slug?: string): void {
    this.#find(slug).pull(number).isEmpty = true;
  }

  /** The API goes on showing the present head and its conflicts, or else `shown`, whatever is pushed. */
  lagPull(number: number, shown: Partial<PullState['lagging']> = {}, slug?: string): void {
    const pull = this.#find(slug).pull(number);
    pull.lagging = { commit: pull.commit, isMergeable: isMergeable(this.#find(slug), pull), ...shown };
  }

  /** Somebody presses "Update branch". */
  updatePull(number: number, slug?: string): void {
    this.#find(slug).updatePull(number);
  }

  reopenPull(number: number, slug?: string): void {
    this.#find(slug).pull(number).state = 'open';
    this.change('reopened', number, 'octocat', slug);
  }

  retargetPull(number: number, base: string, slug?: string): void {
    Object.assign(this.#find(slug).pull(number), { base });
    this.change('base_ref_changed', number, 'octocat', slug);
  }

  forcePush(branch: string, commit: string, slug?: string): void {
    const repository = this.#find(slug);
    const ref = `refs/heads/${branch}`;
    const [before, after] = [git(repository.gitDir, 'rev-parse', ref), git(repository.gitDir, 'rev-parse', commit)];
    git(repository.gitDir, 'update-ref', ref, after);
    repository.forcePushes.push({ ref, before, after, timestamp: repository.time() });
  }

  /** Somebody gets or loses access. */
  setAccess(login: string, rights: RepositoryState['people'][string], slug?: string): void {
    const repository = this.#find(slug);
    Object.assign(repository, { people: { ...repository.people, [login]: rights } });
  }

  react(issue: number, comment: number, by: string, content: string, slug?: string): void {
    this.#find(slug).react({ issue, comment, by, content });
  }

  mergePull(number: number, slug?: string): void {
    this.#find(slug).merge(number);
  }

  /** Opens a pull request as a person would. */
  openPull({ body = null, author = 'octocat', fork, ...pull }: PersonalPull, slug?: string): number {
    return this.#find(slug).openPull({
      ...pull,
      body,
      author,
      draft: false,
      ...(fork !== undefined && { fork: this.#find(fork) }),
    }).number;
  }

  renameBranch(branch: string, to: string, slug?: string): void {
    git(this.#find(slug).gitDir, 'branch', '--move', branch, to);
    this.#find(slug).renamedBranches.set(branch, to);
  }

  removeBranch(branch: string, slug?: string): void {
    this.#find(slug).removeBranch(branch);
  }

  /** Every issue, oldest first. */
  issues(slug?: string): readonly Readonly<IssueState>[] {
    return this.#find(slug).issues.map((issue) => ({ ...issue }));
  }

  addIssue(issue: FakeIssue, slug?: string): void {
    this.#find(slug).addIssue(issue);
  }

  /** Somebody puts a label on an issue, or takes it off. */
  label(issue: number, label: string, by: string, event: 'labeled' | 'unlabeled' = 'labeled', slug?: string): void {
    this.#find(slug).changeLabel(event, issue, label, by);
  }

  /** Somebody closes an issue, reopens it, and so on. */
  change(event: Parameters<RepositoryState['changeIssue']>[0], issue: number, by: string, slug?: string): void {
    this.#find(slug).changeIssue(event, issue, by);
  }

  /** Somebody pushes a commit whose message closes the issue. */
  closeByCommit(issue: number, commit: string, by: string, slug?: string): void {
    this.#find(slug).changeIssue('closed', issue, by, commit);
  }

  /** GitHub throws a pull request out of the merge queue. `commit`: what it has tested there. */
  removeFromQueue(pull: number, reason: string, commit: string, slug?: string): void {
    this.#find(slug).removeFromQueue(pull, reason, commit);
  }

  /** Somebody says which issues must be closed before this one. */
  block(issue: number, by: readonly number[], slug?: string): void {
    this.#find(slug)
      .issue(issue)
      .blockedBy?.splice(0, Number.POSITIVE_INFINITY, ...by);
  }

  /** Somebody deletes it, or moves it to another repository. */
  removeIssue(issue: number, slug?: string, to: string | null = null): void {
    this.#find(slug).removeIssue(issue, to);
  }

  /** Somebody comments on an issue, or in the conversation of a pull request. Returns the comment's id. */
  comment(issue: number, by: string, body: string, slug?: string): number {
    const repository = this.#find(slug);
    const about = repository.conversationOf(issue) ?? repository.issue(issue);
    return repository.addComment(about, { author: by, body }).id;
  }

  editIssue(number: number, body: string, by: string, slug?: string): void {
    const repository = this.#find(slug);
    const issue = repository.issue(number);
    Object.assign(issue, { body, edits: [...issue.edits, { by, at: repository.time() }] });
  }

  /** Somebody adds a required check to the protection of the branches. */
  requireCheck(name: string, slug?: string): void {
    const repository = this.#find(slug);
    const checks = [...repository.protectedChecks, name];
    Object.assign(repository, { protectedChecks: checks, requiredChecks: checks });
  }

  /** Somebody protects the branches that match a pattern such as `release/*`. */
  protectBranches(pattern: string, slug?: string): void {
    this.#find(slug).protectionPattern = pattern;
  }

  editComment(id: number, body: string, slug?: string): void {
    this.#find(slug).editComment(id, body);
  }

  removeComment(id: number, slug?: string): void {
    for (const { comments } of this.#find(slug).discussed())
      comments.splice(0, Number.POSITIVE_INFINITY, ...comments.filter((comment) => comment.id !== id));
  }

  /** Every reaction, in order: `eyes on #7 by mesh-bot`. */
  reactions(slug?: string): readonly string[] {
    return this.#find(slug).reactions.map(
      ({ content, issue, comment, by }) => `${content} on ${comment === null ? '' : 'a comment on '}#${issue} by ${by}`,
    );
  }

  labels(slug?: string): readonly string[] {
    return [...this.#find(slug).labels];
  }

  /** The comments of an issue or pull request, oldest first. */
  comments(issue: number, slug?: string): readonly Readonly<CommentState>[] {
    const repository = this.#find(slug);
    const found = repository.issues.find(({ number }) => number === issue) ?? repository.conversationOf(issue);
    return (found?.comments ?? []).map((comment) => ({ ...comment }));
  }

  /** A person deletes them. */
  removeComments(issue: number, slug?: string): void {
    this.#find(slug)
      .issues.find(({ number }) => number === issue)
      ?.comments.splice(0);
  }

  #find(slug?: string): RepositoryState {
    const found = this.repositories.find((one) => slug === undefined || sameName(slug, one.slug));
    if (found === undefined) throw new Error(`there is no repository ${slug ?? ''}`);
    return found;
  }
}
