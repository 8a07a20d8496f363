import { withRetries } from '../../base/retry.ts';
import type { BranchTip, Forge } from '../../forge/forge.ts';
import type { CommitChecks } from '../../git/commit/commit.ts';
import type { SealedSnapshot } from '../../git/commit/work.ts';
import type { Mirror } from '../../git/remote/mirror.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { FetchResult } from '../../git/workspace/workspace-context.ts';
import { createVerdict } from '../../project/judge/verdict.ts';
import type { AgentReport, Job, PublishStep } from '../../protocol/agent.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { NotedComment } from '../../protocol/values/attempt/notes.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { AttemptResult } from '../attempt-result.ts';
import type { UpdateDeps } from '../description/update-text.ts';
import type { Grant, Grants } from './grants.ts';
import type { WorkDescription } from './pull-request-text.ts';

/**
 * Where a task's work goes: to a new branch with a new pull request, or on top of a branch that exists (B4). An attempt
 * chooses once, and then only asks its publisher. Each step needs a grant: a short-lived permission from the task's
 * leader.
 */
export interface Publisher {
  /** Whether the work is new. Otherwise people already review it, and not every request needs a change. */
  readonly isNewWork: boolean;
  /** Returns the commit that an earlier attempt has pushed, or null. */
  findEarlierPush(): Promise<PublishedWork | null>;
  /**
   * Checks before an agent is paid that its work can be published. Returns the work that the task has already
   * published, or null.
   * @throws WorkspaceError `branch-taken`.
   */
  inspectBranch(mirror: Mirror): Promise<PublishedWork | null>;
  /** Accepts an already pushed commit as the result, and opens the pull request or replies on it. */
  adoptCommit(work: PublishedWork, findings: Findings): Promise<PublishOutcome>;
  /** Pushes the commit, and opens the pull request or replies on it. */
  publish(request: PublishRequest): Promise<PublishOutcome>;
  /** Ends an attempt in which the agent changed nothing. `tip` is the commit that it started from. */
  endWithoutChanges(summary: string | null, tip: CommitId): Promise<PublishOutcome>;
}

export interface PublisherDeps extends UpdateDeps {
  readonly job: Job;
  /** The id of the event that the task responds to, as in the `Mesh-Event` commit trailer. */
  readonly event: string;
  readonly forge: Forge;
  readonly grants: Grants;
  readonly report: (report: AgentReport) => void;
  /** Returns the comments that arrived while the agent worked. Each of them gets a reply. */
  readonly getNewComments: () => readonly NotedComment[];
  /** Returns the cost of this attempt so far. */
  readonly getCostUsd: () => number | null;
  /** Returns the models used across all attempts. */
  readonly getModels: () => readonly string[];
  /** Returns the agent's output folder, or null if the attempt has opened no workspace. */
  readonly getOutputDir: () => string | null;
}

/** What is known about a commit that an earlier attempt has pushed. */
export type Findings = Pick<WorkDescription, 'verdict' | 'summary' | 'omissions' | 'isRetest'>;

export interface PublishRequest {
  readonly snapshot: SealedSnapshot;
  readonly workspace: Workspace;
  readonly fetchResult: FetchResult;
  /** A new branch can be pushed before its description is ready. */
  readonly description: Promise<WorkDescription>;
}

/** Work that the mesh has already published for a task. */
export interface PublishedWork {
  readonly branch: string;
  readonly commit: CommitId;
  /** The commit's trailers. Null if it is no longer the tip of its branch. */
  readonly checks: CommitChecks | null;
}

/** The outcome of publishing. It does not include the cost, which the caller adds. */
export type PublishOutcome = { readonly type: 'done'; readonly result: TaskResult } | AttemptResult;

/** Requests a grant, and repeats the request until a grant arrives that has not expired. */
export async function acquireGrant(
  { grants, report, signal }: PublisherDeps,
  step: PublishStep,
  commit: CommitId,
  expectedTip: CommitId | null,
): Promise<void> {
  for (let grant: Grant | null = null; grant === null || !grant.isValid();) {
    const pendingGrant = grants.waitFor(step, signal);
    report({ type: 'ready', step, commit, expectedTip });
    grant = await pendingGrant;
  }
}

export const fetchTip = ({ forge, backoffMs, signal }: PublisherDeps, branch: string): Promise<BranchTip | null> =>
  withRetries(() => forge.fetchTip(branch), backoffMs, signal);

/** Describes another task's commit by its trailers. They can hold it back, and say too little to verify it. */
export const descriptionFromChecks = (checks: CommitChecks | null): Pick<WorkDescription, 'verdict' | 'review'> => ({
  verdict: createVerdict(checks?.verified === false ? 'failed' : 'not-run', {
    reason: 'another task has made this commit',
  }),
  review: checks?.review ?? null,
});
