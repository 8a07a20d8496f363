export interface FakeComment {
  readonly author?: string;
  readonly body: string;
  /** When it was written and last edited, as GitHub writes times. */
  readonly at?: string;
  readonly editedAt?: string;
}

/** Somebody changed an issue. Null: the account was deleted. */
export interface FakeEdit {
  readonly by: string | null;
  readonly at: string;
}

export type Permission = 'admin' | 'maintain' | 'write' | 'read';

/** An issue, as defined by a test. */
export interface FakeIssue {
  readonly number: number;
  readonly title: string;
  readonly body?: string | null;
  readonly labels?: readonly string[];
  readonly comments?: readonly (string | FakeComment)[];
  readonly state?: 'open' | 'closed';
  readonly author?: string;
  /** The number of the issue that it is a part of. */
  readonly parent?: number;
  /** The same in the API, if that issue is in another repository. */
  readonly parentUrl?: string;
  /** The numbers of the issues that must be closed first. */
  readonly blockedBy?: readonly number[];
  /** Changes of its text and of its title, oldest first. */
  readonly edits?: readonly FakeEdit[];
  readonly renames?: readonly FakeEdit[];
}

export interface FakeRepository {
  readonly id?: number;
  readonly owner: string;
  readonly name: string;
  /** A bare repository. Its HEAD names the default branch. */
  readonly gitDir: string;
  readonly issues?: readonly FakeIssue[];
  /** `owner/name` of the repository that it is a fork of. */
  readonly forkOf?: string;
  /** Not visible without a token. */
  readonly isPrivate?: boolean;
  /** A private repository on GitHub's free plan. It has no rulesets, no protected branches and no auto-merge. */
  readonly isOnFreePlan?: boolean;
  /** False for a server that has no drafts. */
  readonly hasDrafts?: boolean;
  /** What people may do, by login. Others may only read. */
  readonly people?: Readonly<Record<string, Permission>>;
  /** Those of them whose membership in the organization is private. */
  readonly privateMembers?: readonly string[];
  /** Pictures that people have pasted, by their id. */
  readonly pictures?: Readonly<Record<string, Uint8Array>>;
  /** Files that people have attached, by their number and name: `1/crash.log`. */
  readonly files?: Readonly<Record<string, string>>;
  /** What the names of branches must match. */
  readonly branchRule?: { readonly operator: string; readonly pattern: string };
  /** More rules. Without `only`, they apply to every branch. */
  readonly rules?: readonly { readonly type: string; readonly parameters?: object; readonly only?: string }[];
  /** Whether the ruleset for all branches lacks its usual rule against deleting them. */
  readonly allowsDeletions?: boolean;
  /** Whether the logins may bypass them. */
  readonly mayBypass?: boolean;
  /** How the names of branches begin that people may create. Default: all may be created. */
  readonly newBranches?: string;
  /** Settings as the API shows them, such as `allow_auto_merge`. */
  readonly settings?: Readonly<Record<string, boolean>>;
  /** The checks without which GitHub merges nothing. Default: it waits for something else, such as a review. */
  readonly requiredChecks?: readonly string[];
  /** Whether pull requests must contain the newest commit of their base. */
  readonly isStrict?: boolean;
  readonly hasMergeQueue?: boolean;
  /** More required checks, from the older protection of branches instead of a ruleset. */
  readonly protectedChecks?: readonly string[];
  /** What demands that all conversations are resolved: a ruleset, or the older protection of branches. */
  readonly resolvedBy?: 'ruleset' | 'protection';
  /** Whether the server has no rulesets for this repository. */
  readonly lacksRules?: boolean;
  /** Whether the older protection of branches forbids merge commits. An administrator may make them all the same. */
  readonly requiresLinearHistory?: boolean;
  /** How the token's account has last merged. */
  readonly usualMergeMethod?: 'MERGE' | 'SQUASH' | 'REBASE';
  /** Who must approve every change, such as `acme/web` or `anna`. */
  readonly codeOwners?: readonly string[];
  /** Labels that exist in the repository although no issue has them. */
  readonly labels?: readonly string[];
}

export interface FakeToken {
  readonly token: string;
  readonly login: string;
  readonly rights: 'read' | 'write';
  /** A fine-grained token may do less with contents than its owner. */
  readonly contents?: 'read';
  /** The operations that a fine-grained token has no permission for, such as `pulls/create`. */
  readonly forbidden?: readonly string[];
  /** Whether it may read the settings that only administrators see. */
  readonly administration?: 'read';
}

/** The parameters that GitHub demands of a `pull_request` rule, besides the number of approvals. */
export const noReviewRules = {
  dismiss_stale_reviews_on_push: false,
  require_code_owner_review: false,
  require_last_push_approval: false,
  required_review_thread_resolution: false,
};
