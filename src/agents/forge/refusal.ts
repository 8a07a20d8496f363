import { messageOf } from '../../base/exit.ts';
import { clip } from '../../base/lines.ts';
import { codeOf, isTransient } from '../../base/retry.ts';
import type { GitError } from '../../git/git.ts';

/**
 * Who can overcome a refusal of git or of the API.
 *
 * - `time`: it passes. The step is repeated, and not before the server allows it.
 * - `peer`: the peer takes another way. If that fails too, a person follows `fix`.
 * - `agent`: the work itself is refused. The next attempt tells its agent why, like a failing test.
 * - `person`: the work stays saved, and `peer retry` publishes it after `fix`.
 */
export type Remedy =
  | { readonly by: 'time' }
  | {
      readonly by: 'peer';
      readonly way: 'merge-base' | 'other-base' | 'no-draft' | 'conversation';
      readonly fix: string;
    }
  | { readonly by: 'agent' | 'person'; readonly fix: string };

/** A refusal that the peer itself has found or foreseen. */
export class Refusal extends Error {
  override readonly name = 'Refusal';
  readonly remedy: Remedy;

  constructor(message: string, remedy: Remedy) {
    super(message);
    this.remedy = remedy;
  }
}

export const signingFix = 'let git sign on that PC without a password: set `commit.gpgsign` and `user.signingkey`';
export const addressFix = 'set an allowed address on that PC with `git config --global user.email`';

type Row = readonly [words: RegExp, remedy: Remedy];

/** Servers give their reasons only in words. The first row that matches applies: an agent cannot help while a person must. */
const ofPush: readonly Row[] = [
  [
    /Internal Server Error|error in commit_refs|due to timeout|cannot lock ref|Internal API unreachable/i,
    { by: 'time' },
  ],
  [/must have verified signatures|must be signed/i, { by: 'person', fix: signingFix }],
  [/GH007|(?:author|committer)(?:'s)? email/i, { by: 'person', fix: addressFix }],
  [
    /refusing to allow .* workflow/i,
    // Without that right, GitHub takes only the workflow files that some branch has now.
    { by: 'peer', way: 'merge-base', fix: 'let the GitHub login write workflows' },
  ],
  [/Commit message (?:must|does not|cannot)/i, { by: 'agent', fix: 'Change the message with `git commit --amend`.' }],
  [
    /GH009|cannot contain secrets|secret detected/i,
    { by: 'agent', fix: 'Remove the secret, also from your commits. In a test, use a value that does not look real.' },
  ],
  [
    /GH001|file (?:path|extension|size).{0,40}(?:restrict|exceed)/i,
    {
      by: 'agent',
      fix: 'Do without these files, also in your commits. In your summary, say what a person has to add.',
    },
  ],
];

const ofApi: readonly Row[] = [
  [/one pending review/i, { by: 'peer', way: 'conversation', fix: 'submit or delete your pending review' }],
  [/Draft pull requests are not supported/i, { by: 'peer', way: 'no-draft', fix: 'allow drafts in the repository' }],
  [/"field":"base"|invalid base/i, { by: 'peer', way: 'other-base', fix: 'restore the base branch' }],
  [/\b(?:is|was) locked/i, { by: 'person', fix: 'unlock the conversation' }],
  [/was archived/i, { by: 'person', fix: 'unarchive the repository' }],
  [
    /No commits between/i,
    { by: 'person', fix: 'look whether the base has this change already, and if not, restore it' },
  ],
];

/** Null if the error is not a refusal of the work, such as a problem with this PC or its login. */
export function remedyFor(error: unknown): Remedy | null {
  if (error instanceof Refusal) return error.remedy;
  if (isTransient(error)) return { by: 'time' };
  const code = codeOf(error);
  const rows = code === 'rejected' ? ofPush : code === 'invalid' || code === 'forbidden' ? ofApi : [];
  const [, remedy] = rows.find(([words]) => words.test(messageOf(error))) ?? [];
  return remedy ?? (code === 'rejected' || code === 'invalid' ? { by: 'person', fix: 'remove the cause' } : null);
}

/** How the peer can get around this error. Null if it cannot. */
export function wayAround(error: unknown): Extract<Remedy, { by: 'peer' }>['way'] | null {
  const remedy = remedyFor(error);
  return remedy?.by === 'peer' ? remedy.way : null;
}

/** Leaves room for what follows it in the reason of a failure. */
const mostSaid = 1_600;

/** For people: what was refused, and what happens next. */
export function refusalText(error: unknown, remedy: Exclude<Remedy, { by: 'time' }>): string {
  const said = clip(messageOf(error), mostSaid).replace(/\.$/, '');
  return remedy.by === 'agent'
    ? `${said}. The agent of the next attempt is told to fix that`
    : `${said}. To go on, ${remedy.fix}, then run \`peer retry\`: finished work is published without an agent`;
}

/** What an agent is told if it can overcome this error. Throws any other error again. */
export function noteForAgent(error: unknown): string {
  const remedy = remedyFor(error);
  if (remedy?.by !== 'agent') throw error;
  return `The work in this clone was finished, but it cannot be published: ${clip(messageOf(error), mostSaid)}\n  ${remedy.fix}`;
}

/**
 * Why the server refused a push, in its own words; null if it did not refuse it. `git push --porcelain` prints
 * `!\t<from>:<to>\t[remote rejected] (<reason>)` for programs, and passes on the server's messages as `remote: …`.
 */
export function refusalIn({ stdout, stderr }: Pick<GitError, 'stdout' | 'stderr'>): string | null {
  const [line, reason = 'no reason given'] = /^!\t.*\t\[remote rejected\](?: \((.*)\))?$/m.exec(stdout) ?? [];
  if (line === undefined) return null;
  const said = [...stderr.matchAll(/^remote:(.*)$/gm)]
    .map(([, text = '']) => text.trim())
    .filter((text) => text !== '');
  return `the server refuses the push (${reason})${said.length === 0 ? '' : `: ${said.join(' ')}`}`;
}
