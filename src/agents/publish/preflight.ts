import { awaitAll } from '../../base/await-all.ts';
import type { GitIdentity } from '../../git/commit/commit.ts';
import type { GitRemote } from '../../git/git.ts';
import { describePattern, noCommitRules, satisfiesPattern } from '../../github/patterns.ts';
import { toConventionalTitle } from '../../github/text/conventional-commits.ts';
import { resultBranchOf, type Task } from '../../protocol/record.ts';
import type { Forge } from '../forge/forge.ts';
import { emailFix, RefusalError, signingFix } from '../forge/refusal.ts';
import { labelsOf, titleFor } from './title.ts';

/** The publishing requirements, determined before an agent starts. */
export interface Preflight {
  readonly identity: GitIdentity;
  readonly remote: GitRemote;
  /** The repository's commit rules, as sentences for the agent's prompt. */
  readonly notes: readonly string[];
  /**
   * Returns the subject line for a commit that the agent did not write a message for, in the style of the repository's
   * recent `subjects`.
   */
  readonly defaultSubject: (subjects: readonly string[]) => string;
  /** Whether the base branch requires signed commits and this PC does not sign. */
  readonly lacksSignature: boolean;
}

/**
 * Fetches the forge's permissions and commit rules, and checks this PC's git identity against them.
 * @throws ForgeError, or Refusal if the rules would reject every push from this PC.
 */
export async function preflight(forge: Forge, task: Task, author: Promise<GitIdentity>): Promise<Preflight> {
  const [identity, remote, , rules = noCommitRules] = await awaitAll([
    author,
    forge.remote(),
    forge.assertCanPublish(),
    forge.commitRules?.(resultBranchOf(task), task.body.base),
  ]);
  const isSigned = identity.signing !== undefined;
  if (rules.signatures === 'to-push' && !isSigned)
    throw new RefusalError('a rule of the repository allows only signed commits', { by: 'person', fix: signingFix });
  const violatedPattern = rules.addresses.find((pattern) => !satisfiesPattern(pattern, identity.email));
  if (violatedPattern !== undefined) {
    const message = `a rule of the repository forbids commits by ${identity.email}: the address ${describePattern(violatedPattern)}`;
    throw new RefusalError(message, { by: 'person', fix: emailFix });
  }
  const satisfiesRules = (subject: string): boolean =>
    rules.messages.every((pattern) => satisfiesPattern(pattern, subject));
  return {
    identity,
    remote,
    notes: [
      ...rules.messages.map((pattern) => `A rule of the repository: each commit message ${describePattern(pattern)}.`),
      ...rules.files.map((limit) => `A rule of the repository: ${limit}.`),
    ],
    defaultSubject: (subjects) => {
      const defaultTitle = titleFor({ title: task.body.title, labels: labelsOf(task) }, subjects);
      return [defaultTitle, toConventionalTitle(task.body.title, labelsOf(task))].find(satisfiesRules) ?? defaultTitle;
    },
    lacksSignature: rules.signatures !== null && !isSigned,
  };
}
