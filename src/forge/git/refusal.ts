import { messageOf } from '../../base/exit.ts';
import { clip } from '../../base/lines.ts';
import { codeOf, isTransient } from '../../base/retry.ts';
import type { GitError } from '../../git/git.ts';

/**
 * How to resolve a request that the git server or the GitHub API refused. `by` says who or what resolves it:
 *
 * - `time`: the error is transient. The request is retried when the server allows it.
 * - `peer`: the peer tries `workaround`. If that fails too, the user follows `fix`.
 * - `agent`: the work itself was rejected. The next attempt tells its agent why, as for a failing test.
 * - `person`: the work stays saved, and `peer retry` publishes it after the user has followed `fix`.
 */
export type Remedy =
  | { readonly by: 'time' }
  | {
      readonly by: 'peer';
      /**
       * - `merge-base`: merge the base branch into the work.
       * - `other-base`: target the renamed base branch, or the default branch.
       * - `no-draft`: open a normal pull request.
       * - `conversation`: reply in the pull request's conversation, not in the review thread.
       * - `wait-for-head`: try again, because the API may not know a branch for some seconds after its push.
       */
      readonly workaround: 'merge-base' | 'other-base' | 'no-draft' | 'conversation' | 'wait-for-head';
      readonly fix: string;
    }
  | { readonly by: 'agent' | 'person'; readonly fix: string };

/** A refusal that the peer detected or predicted itself, without an error from the server. */
export class RefusalError extends Error {
  override readonly name = 'Refusal';
  readonly remedy: Remedy;

  constructor(message: string, remedy: Remedy) {
    super(message);
    this.remedy = remedy;
  }
}

/** Instruction for the user when the server requires signed commits. */
export const signingFix =
  'set up commit signing without a password prompt on that PC, with `commit.gpgsign` and `user.signingkey`';
/** Instruction for the user when the server rejects a commit's email address. */
export const emailFix = 'set an allowed email address on that PC with `git config --global user.email`';

/** GitHub's refusal of a changed workflow says what kind of token it got. Each kind gets the permission differently. */
const workflowFixes = [
  [/refusing to allow an OAuth App .* workflow/i, 'run `gh auth refresh --scopes workflow`'],
  [/refusing to allow a GitHub App .* workflow/i, 'give the App the Workflows permission'],
  [
    /refusing to allow .* workflow/i,
    'give the token the Workflows permission (a classic token needs the `workflow` scope)',
  ],
] as const;

/** Returns how to let the token change workflows, or null if the error is about something else. */
export const findWorkflowFix = (error: unknown): string | null =>
  workflowFixes.find(([words]) => words.test(messageOf(error)))?.[1] ?? null;

type RefusalRule = readonly [words: RegExp, remedy: Remedy];

/**
 * Rules that map the message of a rejected push to a remedy. The first match applies. Rules for the user come before
 * rules for the agent, because the agent cannot help until the user has acted.
 */
const pushRules: readonly RefusalRule[] = [
  [
    /Internal Server Error|error in commit_refs|due to timeout|cannot lock ref|Internal API unreachable/i,
    { by: 'time' },
  ],
  [/must have verified signatures|must be signed/i, { by: 'person', fix: signingFix }],
  [/GH007|(?:author|committer)(?:'s)? email/i, { by: 'person', fix: emailFix }],
  // Without the permission to write workflows, GitHub accepts only workflow files that already exist on some branch.
  // Merging the base branch brings outdated workflow files up to date.
  ...workflowFixes.map(([words, fix]): RefusalRule => [words, { by: 'peer', workaround: 'merge-base', fix }]),
  [/Commit message (?:must|does not|cannot)/i, { by: 'agent', fix: 'Change the message with `git commit --amend`.' }],
  [
    /GH009|cannot contain secrets|secret detected/i,
    { by: 'agent', fix: 'Remove the secret, also from your commits. In a test, use a value that does not look real.' },
  ],
  [
    /GH001|file (?:path|extension|size).{0,40}(?:restrict|exceed)/i,
    {
      by: 'agent',
      fix: 'Remove these files, also from your commits. In your summary, say what a person has to add.',
    },
  ],
];

const apiRules: readonly RefusalRule[] = [
  [/one pending review/i, { by: 'peer', workaround: 'conversation', fix: 'submit or delete your pending review' }],
  [
    /Draft pull requests are not supported/i,
    { by: 'peer', workaround: 'no-draft', fix: 'allow draft pull requests in the repository' },
  ],
  [/"field":"base"|invalid base/i, { by: 'peer', workaround: 'other-base', fix: 'restore the base branch' }],
  [/"field":"head"/, { by: 'peer', workaround: 'wait-for-head', fix: 'restore the branch' }],
  [/\b(?:is|was) locked/i, { by: 'person', fix: 'unlock the conversation' }],
  [/was archived/i, { by: 'person', fix: 'unarchive the repository' }],
  [
    /No commits between/i,
    {
      by: 'person',
      fix: 'check whether the base branch already contains this change, and restore the change if it does not',
    },
  ],
];

/** Classifies a refusal. Returns null for other errors, such as a problem with this PC or its login. */
export function remedyFor(error: unknown): Remedy | null {
  if (error instanceof RefusalError) return error.remedy;
  if (isTransient(error)) return { by: 'time' };
  const code = codeOf(error);
  const rules = code === 'rejected' ? pushRules : code === 'invalid' || code === 'forbidden' ? apiRules : [];
  const [, remedy] = rules.find(([pattern]) => pattern.test(messageOf(error))) ?? [];
  const needsPerson = code === 'rejected' || code === 'invalid' || code === 'malformed';
  return remedy ?? (needsPerson ? { by: 'person', fix: 'fix the cause of this error' } : null);
}

/** Returns the peer's workaround for this error, or null if there is none. */
export function workaroundFor(error: unknown): Extract<Remedy, { by: 'peer' }>['workaround'] | null {
  const remedy = remedyFor(error);
  return remedy?.by === 'peer' ? remedy.workaround : null;
}

/**
 * Maximum length of the quoted error message. The limit leaves room in a failure reason for the instructions after the
 * quote.
 */
const maxMessageLength = 1_600;

/** Tells the user what was refused, and what happens next. */
export function formatRefusal(error: unknown, remedy: Exclude<Remedy, { by: 'time' }>): string {
  const message = clip(messageOf(error), maxMessageLength).replace(/\.$/, '');
  return remedy.by === 'agent'
    ? `${message}. The next attempt will ask the agent to fix this`
    : `${message}. To continue, ${remedy.fix}, then run \`peer retry\`. The retry publishes finished work without running an agent again`;
}

/**
 * Returns a message that asks the agent to fix the cause of a refusal. Rethrows any error that the agent cannot fix.
 */
export function toAgentMessageOrThrow(error: unknown): string {
  const remedy = remedyFor(error);
  if (remedy?.by !== 'agent') throw error;
  return `The work in this clone was finished, but it cannot be published: ${clip(messageOf(error), maxMessageLength)}\n  ${remedy.fix}`;
}

/**
 * Returns the server's reason for rejecting a push, or null if it did not reject it. `git push --porcelain` prints
 * `!\t<from>:<to>\t[remote rejected] (<reason>)` on stdout, and relays the server's messages as `remote: …` on stderr.
 */
export function parsePushRejection({ stdout, stderr }: Pick<GitError, 'stdout' | 'stderr'>): string | null {
  const [line, reason = 'no reason given'] = /^!\t.*\t\[remote rejected\](?: \((.*)\))?$/m.exec(stdout) ?? [];
  if (line === undefined) return null;
  const remoteMessages = [...stderr.matchAll(/^remote:(.*)$/gm)]
    .map(([, text = '']) => text.trim())
    .filter((text) => text !== '');
  return `the server rejected the push (${reason})${remoteMessages.length === 0 ? '' : `: ${remoteMessages.join(' ')}`}`;
}
