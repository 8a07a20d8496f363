import type { PullState } from './model.ts';

/** Somebody changed an issue. */
export interface IssueEventState {
  /** The commit that has closed the issue. */
  readonly commit?: string | undefined;
  readonly id: number;
  readonly event:
    | 'labeled'
    | 'unlabeled'
    | 'closed'
    | 'reopened'
    | 'converted_to_discussion'
    | 'locked'
    | 'base_ref_changed'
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
  /** The review that it was submitted with. */
  readonly review?: number;
  /** The head on which it was written. Default: the present one. */
  readonly commit?: string;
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
  readonly state: 'APPROVED' | 'CHANGES_REQUESTED' | 'COMMENTED' | 'PENDING';
  readonly commit?: string;
  readonly at: string;
}

/** A check run. Those of GitHub Actions have a log. */
export interface CheckState {
  readonly id: number;
  readonly name: string;
  /** Null while it runs. */
  readonly conclusion: 'success' | 'failure' | 'skipped' | 'cancelled' | null;
  /** Default: as the conclusion says. */
  readonly status?: 'waiting';
  /** Null: the job never started. */
  readonly step?: string | null;
  /** The steps that have passed before `step`. */
  readonly passedSteps?: readonly string[];
  /** Default: that of the job. Null if the step has never ended, because the job has lost its runner. */
  readonly stepConclusion?: 'cancelled' | null;
  /** Null: the check belongs to another service. */
  readonly log: string | null;
  /** What the service says: a title and a summary. */
  readonly says?: readonly [string, string];
  /** Comments on lines. */
  readonly annotations?: readonly { readonly path: string; readonly line: number; readonly message: string }[];
  /** Default: 1. */
  readonly workflow?: number;
  /** The run of its workflow. Default: 1. */
  readonly run?: number;
  /** Default: 2, because the mesh lets GitHub repeat a failed job before an agent works on it. */
  readonly attempt?: number;
  /** When it started. */
  readonly at: string;
  /** Default: a second after its start. */
  readonly durationMs?: number;
}

/** A run of a workflow. It exists before its jobs do, and may end without any. */
export interface WorkflowRunState {
  /** Its jobs name it in `run`. A higher id is newer. */
  readonly id: number;
  /** Default: 1, with the name `CI`. */
  readonly workflow?: number;
  readonly name?: string;
  /** Default: `pull_request`. */
  readonly event?: 'push' | 'pull_request' | 'schedule' | 'pull_request_review' | 'dynamic';
  readonly path?: string;
  readonly status: 'queued' | 'in_progress' | 'waiting' | 'completed';
  readonly conclusion?: 'success' | 'failure' | 'cancelled' | 'skipped' | 'action_required' | 'startup_failure';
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
  readonly #runs = new Map<string, ReadonlyMap<number, WorkflowRunState>>();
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

  /** Returns its id. */
  review(review: New<ReviewState>): number {
    const id = this.#nextId();
    this.reviews.push({ at: this.#now(), ...review, id });
    return id;
  }

  /** Adds a workflow run to a commit, or changes the one with that id. */
  /** The ids of the workflows that somebody has disabled. */
  readonly disabledWorkflows = new Set<number>();

  workflowRun(commit: string, run: Omit<WorkflowRunState, 'at'>): void {
    this.#runs.set(commit, new Map(this.#runs.get(commit)).set(run.id, { ...run, at: this.#now() }));
  }

  /** Newest first. A job whose run the test has not described gets a run that ends with its jobs. */
  workflowRunsOf(commit: string): readonly WorkflowRunState[] {
    const jobs = (this.checks.get(commit) ?? []).filter(({ log }) => log !== null);
    const implied = [...Map.groupBy(jobs, ({ run = 1 }) => run)].map(([id, ofRun]): [number, WorkflowRunState] => {
      const [conclusions, at] = [ofRun.map(({ conclusion }) => conclusion), ofRun[0]?.at ?? ''];
      const run = { id, at, workflow: ofRun[0]?.workflow ?? 1 };
      if (conclusions.includes(null)) return [id, { ...run, status: 'in_progress' }];
      const conclusion = (['failure', 'cancelled'] as const).find((one) => conclusions.includes(one)) ?? 'success';
      return [id, { ...run, status: 'completed', conclusion }];
    });
    return [...new Map([...implied, ...(this.#runs.get(commit) ?? [])]).values()].sort((a, b) => b.id - a.id);
  }

  /** The runs on all commits. */
  listRunsOfWorkflow(id: number): readonly WorkflowRunState[] {
    const commits = new Set([...this.checks.keys(), ...this.#runs.keys()]);
    return [...commits].flatMap((commit) => this.workflowRunsOf(commit)).filter(({ workflow = 1 }) => workflow === id);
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
    return ['success', 'skipped'].includes(last?.conclusion ?? status?.state ?? '');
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
