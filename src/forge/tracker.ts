import type { CommitId, WallMs } from '../protocol/values/ids.ts';
import type { IssueName } from './names.ts';

export interface Account {
  readonly login: string;
  readonly id: number;
  readonly isBot: boolean;
}

/** Returns a login that ends in `[bot]` if the account is a bot. GitHub omits that suffix for `Copilot`. */
export function loginOf(account: Pick<Account, 'login' | 'isBot'> | null): string {
  const { login = 'ghost', isBot } = account ?? {};
  return isBot && !login.endsWith('[bot]') ? `${login}[bot]` : login;
}

/** `repository` is where the issue is now, also after a rename or a transfer. */
export interface Issue extends IssueName {
  readonly title: string;
  readonly body: string;
  readonly url: string;
  readonly state: 'open' | 'closed';
  /** Null for a deleted account. */
  readonly author: string | null;
  readonly labels: readonly string[];
  readonly commentCount: number;
  readonly isPull: boolean;
  readonly parent?: IssueName;
  readonly hasSubIssues?: boolean;
}

interface Activity {
  readonly issue: number;
  /** Set if `issue` is the number of a pull request. */
  readonly isPull?: true;
  /** Null for a deleted account. */
  readonly by: Account | null;
  readonly at: WallMs;
}

/** A comment on an issue, or in the conversation of a pull request. Later comments have higher ids. */
export interface Comment extends Activity {
  readonly id: number;
  readonly body: string;
  /** Equals `at` if nobody has edited the comment. */
  readonly editedAt: WallMs;
  /** Set by a forge that lists comments with the number of their reactions. */
  readonly hasReactions?: true;
  /** See `known-comments.ts`. */
  readonly isUnconfirmed?: true;
}

export interface Reaction {
  /** Such as `eyes`. */
  readonly content: string;
  readonly by: Account | null;
}

/** `id` is the same at every read. Only labels are reported for pull requests too. */
export type IssueEvent = Activity & { readonly id: string } & (
    | { readonly type: 'labeled' | 'unlabeled'; readonly label: string }
    | { readonly type: 'closed' }
    | { readonly type: 'reopened' }
  );

/** A pull request that closes an issue. */
export interface ClosingPull extends IssueName {
  /** Null if the branch is in a fork. */
  readonly branch: string | null;
}

/** A repository's issues, and the conversations of its pull requests. See `server.ts` for the rules of all methods. */
export interface Tracker {
  /** Also returns a pull request. Throws `not-found` if there is neither. */
  fetchIssue(number: number): Promise<Issue>;
  /** Lists the open issues with this label, oldest first, without pull requests. */
  listLabelledIssues(label: string): Promise<readonly Issue[]>;
  /** Lists the issues, open or closed, that have changed from `since` on. Oldest first, without pull requests. */
  listIssuesSince(since: WallMs): Promise<readonly Issue[]>;
  /** Lists who labelled, unlabelled, closed and reopened an issue, oldest first. */
  listEvents(issue: number): Promise<readonly IssueEvent[]>;
  /**
   * Like `listEvents`, for all issues and pull requests, from `since` on. The poller calls it every 30 s with the same
   * `since` until something happens, so a call that finds nothing new must be cheap.
   */
  listEventsSince(since: WallMs): Promise<readonly IssueEvent[]>;
  /**
   * Lists comments, oldest first. Given their `count`, it may leave out all but the newest 100. Otherwise it lacks a
   * comment that either list has shown before only if that comment was deleted.
   */
  listComments(issue: number, count?: number): Promise<readonly Comment[]>;
  /**
   * Lists the repository's comments that were written or edited from `since` on, in the order of their last change.
   * Polled like `listEventsSince`. With `maxRequests`, the list may be incomplete.
   */
  listCommentsSince(since: WallMs, maxRequests?: number): Promise<readonly Comment[]>;
  /**
   * Identifies the last answers to both lists, with their older items. While it stays the same, the poller need not
   * check that the repository's name still means the same repository.
   */
  listsVersion?(): string;
  /**
   * Returns who edited an issue's title or body at or after `since`, with null for a deleted account. Omit it unless
   * the forge shows every edit. A person must then confirm the text of a stranger's issue: see `watch/conversation/read/approval.ts`.
   */
  listEditorsSince?(issue: number, since: WallMs): Promise<readonly (string | null)[]>;
  /** Whether somebody without write access can edit other people's texts, on a forge that does not show who has. */
  hasUnseenEditors?(): Promise<boolean>;
  /** Throws `forbidden` if this login may not know. An unknown account has no access. */
  hasWriteAccess(login: string): Promise<boolean>;
  findAccount(login: string): Promise<Account | null>;
  /** Lists the issues, open or closed, that this one depends on. */
  listBlockers(issue: number): Promise<readonly Issue[]>;
  listSubIssues?(issue: number): Promise<readonly Issue[]>;
  /** Lists the open pull requests whose merge will close the issue. */
  listClosingPulls(issue: number): Promise<readonly ClosingPull[]>;
  /** Returns the pull request whose merge closed the issue last. */
  findCloser(issue: number): Promise<ClosingPull | null>;
  /** Returns the commit whose message closed the issue last, as with `Fixes #7`. */
  findClosingCommit(issue: number): Promise<CommitId | null>;
  createIssue(title: string, body: string): Promise<Issue>;
  /** Repeating it changes nothing. Not every forge shows the reason. */
  closeIssue(number: number, reason: 'completed' | 'not_planned'): Promise<void>;
  /** Throws `invalid` if the issue has a parent. */
  addSubIssue?(parent: number, issue: number): Promise<void>;
  /** Returns the id of the new comment. */
  postComment(issue: number, body: string): Promise<number>;
  editComment(id: number, body: string): Promise<void>;
  deleteComment(id: number): Promise<void>;
  /** Reacts to the comment, or to the issue if `comment` is null. Repeating it changes nothing. */
  react(issue: number, comment: number | null, reaction: 'eyes' | 'confused'): Promise<void>;
  /** It may leave out reactions that are newer than the reading of `comment`. */
  listReactions(comment: Comment): Promise<readonly Reaction[]>;
  /** Returns false, and creates nothing, if the repository has the label. */
  createLabel(name: string, description: string, color: string): Promise<boolean>;
  /** Creates the labels that are missing. */
  addLabels(issue: number, labels: readonly string[]): Promise<void>;
}
