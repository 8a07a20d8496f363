/** Why an open pull request is not merged yet. `text/merge/merge-table.ts` says what each type means. */
export type MergeReason = Requirement | EndOfApproval | Warning | OtherReason;

export type MergeReasonType = MergeReason['type'];

export interface NamedCheck {
  readonly name: string;
  readonly url: string | null;
}

/** One member for each of the types. */
type WithoutDetails<Type> = Type extends string ? { readonly type: Type } : never;

type WithChecks<Type> = Type extends string ? { readonly type: Type; readonly checks: readonly NamedCheck[] } : never;

/** What the forge demands, and only a person can give. A pull request may lack several at once. */
export type Requirement =
  | { readonly type: 'no-changes'; readonly base: string }
  /** `output` is the check's own message, in Markdown that is safe to post. */
  | { readonly type: 'required-check-waits'; readonly name: string; readonly output: string }
  | { readonly type: 'required-check-absent'; readonly name: string }
  | { readonly type: 'code-owner-review'; readonly owners: readonly string[] }
  | { readonly type: 'open-conversations'; readonly count: number };

/** What has cancelled an approval to merge. */
export type EndOfApproval =
  | { readonly type: 'newer-comment'; readonly by: string }
  | { readonly type: 'newer-commit'; readonly commit: string }
  /** `isOfBase`: the lost change is one of the base branch. */
  | {
      readonly type: 'change-undone';
      readonly path: string;
      readonly isOfBase?: true | undefined;
      readonly agentMessage?: string | undefined;
    }
  | WithoutDetails<
      'newer-stop' | 'newer-request' | 'bot-review' | 'reopened' | 'retargeted' | 'cancelled-earlier' | 'not-only-bot'
    >;

/** The warnings about the mesh's own results. `concerns/` finds them. */
export type ResultWarningType =
  | 'open-objection'
  | 'old-failures'
  | 'entry-in-release'
  | 'removed-tests'
  | 'own-tests-skipped'
  | 'tests-not-run'
  | 'edited-tests'
  | 'work-left-out'
  | 'request-ignored';

type WithText<Type> = Type extends string ? { readonly type: Type; readonly text: string } : never;

/** What a person must have seen before the merge. */
export type Warning =
  | WithText<ResultWarningType>
  /** The head contains `commit`, which a force push has removed from the branch `base`. */
  | { readonly type: 'removed-commits'; readonly base: string; readonly commit: string }
  /** A repair that no person has approved has edited the settings of a check in these files. */
  | { readonly type: 'edited-settings'; readonly paths: readonly string[] }
  | WithoutDetails<'checks-expired'>
  | WithChecks<
      | 'review-check-failed'
      | 'check-missing'
      | 'check-stalled'
      | 'run-needs-approval'
      | 'run-without-jobs'
      | 'ci-outage'
    >;

type OtherReason =
  | WithoutDetails<
      | 'stopped'
      | 'agent-working'
      | 'request-waiting'
      | 'conflict'
      | 'repair-waits'
      | 'conflict-returns'
      | 'bot-rebases'
      | 'update-unverified'
      | 'update-not-compared'
      | 'label-removed'
      | 'tests-failed'
      | 'changes-requested'
      | 'edits-checks-file'
      | 'unknown-task'
      | 'claims-unread'
      | 'in-queue'
      | 'left-queue'
      | 'not-approved'
      | 'bot-findings'
      | 'unprotected'
      | 'unapproved-behind'
      | 'unapproved-old-result'
      | 'unapproved-untested'
      | 'by-hand'
      | 'review-required'
      | 'rule-not-met'
      | 'checks-running'
      | 'check-failed'
      | 'check-hidden'
      | 'forge-pending'
      | 'merging'
      | 'update-failed'
      | 'other-pull-first'
      | 'updating'
      | 'rechecking'
      | 'base-too-busy'
      | 'no-pc-for-recheck'
      | 'awaits-author'
      | 'approved-awaits-author'
    >
  /** A person has removed the merge label from `pull`, which updates the same dependency. */
  | { readonly type: 'update-vetoed'; readonly pull: number }
  /** `pull` has brought the same version, which the base branch no longer has. */
  | { readonly type: 'update-reverted'; readonly pull: number }
  | { readonly type: 'review-requested'; readonly names: readonly string[] }
  | { readonly type: 'hold-label'; readonly label: string }
  | { readonly type: 'hold-title'; readonly marker: string }
  | { readonly type: 'check-not-inherited'; readonly check: NamedCheck; readonly base: string }
  | { readonly type: 'required-run-stuck'; readonly check: NamedCheck }
  | { readonly type: 'run-failed'; readonly check: NamedCheck }
  | { readonly type: 'run-cancelled'; readonly check: NamedCheck }
  | WithChecks<'required-check-late'>
  /** `message` is the forge's own. */
  | { readonly type: 'merge-refused'; readonly message: string | null }
  /** The poller cannot read the pull request or its issue. A refusal lasts, and another failure may pass. */
  | { readonly type: 'read-refused'; readonly message: string }
  | { readonly type: 'read-failed'; readonly message: string }
  | { readonly type: 'merge-impossible'; readonly message: string }
  | { readonly type: 'long-lived-head'; readonly branch: string }
  /** `pull` is the merged or closed pull request from the branch `base`. */
  | { readonly type: 'base-ended'; readonly base: string; readonly pull: number }
  /** `isHeld`: the mesh's checks have made its own pull request a draft. */
  | { readonly type: 'draft'; readonly isHeld?: true }
  | { readonly type: 'recheck-failed'; readonly isMergeOnly: boolean };
