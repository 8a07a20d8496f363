import { awaitAll } from '../../base/await-all.ts';
import type { Forge } from '../../forge/forge.ts';
import { emailFix, RefusalError, signingFix } from '../../forge/git/refusal.ts';
import { describePattern, noCommitRules, satisfiesPattern } from '../../forge/patterns.ts';
import { toConventionalTitle } from '../../forge/text/conventional-commits.ts';
import type { GitIdentity } from '../../git/commit/commit.ts';
import type { GitRemote } from '../../git/git.ts';
import type { Task } from '../../protocol/record.ts';
import { resultBranchOf } from '../../protocol/task/branch-names.ts';
import { labelsOf, toRepositoryStyleTitle } from './title.ts';

/** The information needed to commit and publish an agent's work. `preflight` collects it before the agent starts. */
export interface PreflightResult {
  readonly identity: GitIdentity;
  readonly remote: GitRemote;
  /** The repository's commit rules, as sentences for the agent's prompt. */
  readonly promptNotes: readonly string[];
  /**
   * Returns a subject line in the style of the repository's recent commits. Used if the agent wrote no commit message.
   */
  readonly createDefaultSubject: (recentSubjects: readonly string[]) => string;
  /** Whether the base branch requires signed commits and this PC does not sign. */
  readonly lacksSignature: boolean;
}

/** The title of a follow-up quotes that of its pull request, which makes a poor subject. */
const followUpSubjects: Readonly<Record<string, string>> = {
  reviews: 'Address review comments',
  checks: 'Make the checks pass',
  conflict: 'Resolve merge conflicts',
};

/**
 * Checks this PC's permissions on the forge, and checks its git identity against the repository's commit rules.
 * @throws ForgeError, or RefusalError if the rules would reject every push from this PC.
 */
export async function preflight(
  forge: Forge,
  task: Task,
  pendingIdentity: Promise<GitIdentity>,
): Promise<PreflightResult> {
  const [identity, remote, , rules = noCommitRules] = await awaitAll([
    pendingIdentity,
    forge.remote(),
    forge.assertCanPublish?.(),
    forge.fetchCommitRules?.(resultBranchOf(task), task.body.base),
  ]);
  const isSigned = identity.signing !== undefined;
  if (rules.signatureRequirement === 'to-push' && !isSigned)
    throw new RefusalError('a rule of the repository allows only signed commits', { by: 'person', fix: signingFix });
  const violatedPattern = rules.emailPatterns.find((pattern) => !satisfiesPattern(pattern, identity.email));
  if (violatedPattern !== undefined) {
    const message = `a rule of the repository forbids commits by ${identity.email}: the address ${describePattern(violatedPattern)}`;
    throw new RefusalError(message, { by: 'person', fix: emailFix });
  }
  const satisfiesRules = (subject: string): boolean =>
    rules.messagePatterns.every((pattern) => satisfiesPattern(pattern, subject));
  return {
    identity,
    remote,
    promptNotes: [
      ...rules.messagePatterns.map(
        (pattern) => `A rule of the repository: each commit message ${describePattern(pattern)}.`,
      ),
      ...rules.fileRestrictions.map((restriction) => `A rule of the repository: ${restriction}.`),
    ],
    createDefaultSubject: (recentSubjects) => {
      const { source } = task.body;
      const title = (source.type === 'pull' && followUpSubjects[source.why]) || task.body.title;
      const defaultTitle = toRepositoryStyleTitle({ title, labels: labelsOf(task) }, recentSubjects);
      return [defaultTitle, toConventionalTitle(title, labelsOf(task))].find(satisfiesRules) ?? defaultTitle;
    },
    lacksSignature: rules.signatureRequirement !== null && !isSigned,
  };
}
