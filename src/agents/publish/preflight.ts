import { allEnded } from '../../base/all-ended.ts';
import type { GitIdentity } from '../../git/commit/commit.ts';
import type { GitRemote } from '../../git/git.ts';
import { describePattern, matches, noCommitRules } from '../../github/patterns.ts';
import { conventionalTitle } from '../../github/text/conventional.ts';
import { branchOf, type Task } from '../../protocol/record.ts';
import type { Forge } from '../forge/forge.ts';
import { addressFix, Refusal, signingFix } from '../forge/refusal.ts';
import { labelsOf, titleFor } from './title.ts';

/** What is known about publishing before an agent starts. */
export interface Preflight {
  readonly identity: GitIdentity;
  readonly remote: GitRemote;
  /** The rules that the agent must keep. */
  readonly notes: readonly string[];
  /** The first line of a commit that the agent has not worded, given those of the repository's recent commits. */
  readonly subjectLike: (subjects: readonly string[]) => string;
  /** Whether the base takes only signed commits, and this PC does not sign. */
  readonly lacksSignature: boolean;
}

/** Asks the forge what it will demand. @throws ForgeError, and Refusal if no work of this PC could be pushed. */
export async function preflight(forge: Forge, task: Task, author: Promise<GitIdentity>): Promise<Preflight> {
  const [identity, remote, , rules = noCommitRules] = await allEnded([
    author,
    forge.remote(),
    forge.requireRights(),
    forge.commitRules?.(branchOf(task), task.body.base),
  ]);
  const isSigned = identity.signing !== undefined;
  if (rules.signatures === 'to-push' && !isSigned)
    throw new Refusal('a rule of the repository allows only signed commits', { by: 'person', fix: signingFix });
  const broken = rules.addresses.find((pattern) => !matches(pattern, identity.email));
  if (broken !== undefined) {
    const what = `a rule of the repository forbids commits by ${identity.email}: the address ${describePattern(broken)}`;
    throw new Refusal(what, { by: 'person', fix: addressFix });
  }
  const fits = (subject: string): boolean => rules.messages.every((pattern) => matches(pattern, subject));
  return {
    identity,
    remote,
    notes: [
      ...rules.messages.map((pattern) => `A rule of the repository: each commit message ${describePattern(pattern)}.`),
      ...rules.files.map((limit) => `A rule of the repository: ${limit}.`),
    ],
    subjectLike: (subjects) => {
      const usual = titleFor({ title: task.body.title, labels: labelsOf(task) }, subjects);
      return [usual, conventionalTitle(task.body.title, labelsOf(task))].find(fits) ?? usual;
    },
    lacksSignature: rules.signatures !== null && !isSigned,
  };
}
