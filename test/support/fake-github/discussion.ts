import type { PullState } from './model.ts';

/** Somebody changed an issue. */
export interface IssueEventState {
  readonly id: number;
  readonly event:
    | 'labeled'
    | 'unlabeled'
    | 'closed'
    | 'reopened'
    | 'converted_to_discussion'
    | 'locked'
    | 'auto_merge_enabled'
    | 'auto_merge_disabled'
    | 'added_to_merge_queue'
    | 'removed_from_merge_queue'
    | 'convert_to_draft';
  readonly issue: number;
  /** Null if it is not about a label. */
  readonly label: string | null;
  /** The pull request that closed the issue. */
  readonly closer?: PullState;
  readonly by: string;
  readonly at: string;
  /** Why the merge queue has removed a pull request, what it has tested, and the pull request's commit at that time. */
  readonly removal?: { readonly reason: string; readonly commit: string; readonly head: string };
}

export interface ReactionState {
  readonly id: number;
  /** Null for the issue itself. */
  readonly comment: number | null;
  readonly issue: number;
  readonly by: string;
  readonly content: string;
}

/** A comment on a line of a pull request. */
export interface LineCommentState {
  readonly id: number;
  readonly pull: number;
  readonly author: string;
  readonly body: string;
  readonly path: string;
  readonly at: string;
  readonly editedAt?: string;
  /** The thread's first comment. Null for that comment itself. */
  readonly replyTo: number | null;
  /** What it is about, in GitHub's words. Default: line 1. */
  readonly place?: {
    readonly line?: number;
    readonly start_line?: number;
    readonly side?: 'LEFT' | 'RIGHT';
    readonly subject_type?: 'file';
  };
}

export interface ReviewState {
  readonly id: number;
  readonly pull: number;
  readonly author: string;
  readonly body: string;
  readonly state: 'APPROVED' | 'CHANGES_REQUESTED' | 'COMMENTED';
  readonly commit?: string;
  readonly at: string;
}

/** A check run. Those of GitHub Actions have a log. */
export interface CheckState {
  readonly id: number;
  readonly name: string;
  /** Null while it runs. */
  readonly conclusion: 'success' | 'failure' | null;
  /** Default: as the conclusion says. */
  readonly status?: 'waiting';
  /** Null: the job never started. */
  readonly step?: string | null;
  /** Null: the check belongs to another service. */
  readonly log: string | null;
  /** What the service says: a title and a summary. */
  readonly says?: readonly [string, string];
  /** Comments on lines. */
  readonly annotations?: readonly { readonly path: string; readonly line: number; readonly message: string }[];
  /** The run of its workflow. Default: 1. */
  readonly run?: number;
  /** Default: 2, because the mesh lets GitHub repeat a failed job before an agent works on it. */
  readonly attempt?: number;
  /** When it started. */
  readonly at: string;
}

/** What a service reports about a commit without a check run. */
export interface StatusState {
  readonly context: string;
  readonly state: 'pending' | 'success' | 'failure' | 'error';
  readonly description: string;
  readonly at: string;
}

type New<State> = Omit<State, 'id' | 'at'> & { readonly at?: string };

/** What people and services say about the pull requests of a repository. */
export class Discussion {
  readonly comments: LineCommentState[] = [];
  readonly reviews: ReviewState[] = [];
  /** The first comments of resolved threads. */
  readonly resolved = new Set<number>();
  /** By commit. */
  readonly checks = new Map<string, readonly CheckState[]>();
  /** By commit. */
  readonly statuses = new Map<string, readonly StatusState[]>();
  readonly #now: () => string;
  readonly #onChecks: () => void;
  #lastId = 500_000;

  /** `onChecks` is called when the checks of a commit have changed. */
  constructor(now: () => string, onChecks: () => void) {
    this.#now = now;
    this.#onChecks = onChecks;
  }

  comment(comment: New<LineCommentState>): LineCommentState {
    const state = { at: this.#now(), ...comment, id: this.#nextId() };
    this.comments.push(state);
    return state;
  }

  review(review: New<ReviewState>): void {
    this.reviews.push({ at: this.#now(), ...review, id: this.#nextId() });
  }

  /** Replaces the checks of a commit. */
  check(commit: string, checks: readonly Omit<CheckState, 'id' | 'at'>[]): void {
    this.checks.set(
      commit,
      checks.map((one, index) => ({ ...one, id: this.#nextId(), at: this.#startTime(index) })),
    );
    this.#onChecks();
  }

  /** Of several checks with one name, the latest counts. */
  hasPassed(commit: string, name: string): boolean {
    const last = this.checks.get(commit)?.findLast((check) => check.name === name);
    const status = this.statuses.get(commit)?.findLast(({ context }) => context === name);
    return (last?.conclusion ?? status?.state) === 'success';
  }

  status(commit: string, status: Omit<StatusState, 'at'>): void {
    this.statuses.set(commit, [...(this.statuses.get(commit) ?? []), { ...status, at: this.#now() }]);
  }

  /** Runs the failed jobs of a workflow run once more. Returns false if there are none. */
  repeat(run: number): boolean {
    let isAny = false;
    for (const [commit, checks] of this.checks) {
      const again = checks.map((one) => {
        if ((one.run ?? 1) !== run || one.conclusion !== 'failure' || one.log === null) return one;
        isAny = true;
        return {
          ...one,
          id: this.#nextId(),
          at: this.#startTime(checks.length),
          conclusion: null,
          attempt: (one.attempt ?? 2) + 1,
        };
      });
      this.checks.set(commit, again);
    }
    return isAny;
  }

  /** Of checks that a test reports at once, the later ones have started later. */
  #startTime(index: number): string {
    return new Date(Date.parse(this.#now()) + index).toISOString();
  }

  #nextId(): number {
    this.#lastId += 1;
    return this.#lastId;
  }
}
