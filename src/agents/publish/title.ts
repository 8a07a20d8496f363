import { isConventional, toConventionalTitle } from '../../forge/text/conventional-commits.ts';
import type { Task } from '../../protocol/record.ts';

export const labelsOf = ({ body: { source } }: Task): readonly string[] =>
  source.type === 'issue' ? source.labels : [];

export interface TitleInput {
  readonly title: string;
  readonly labels: readonly string[];
}

/**
 * Returns the title for a change in the style of the repository. `recentSubjects` are the subject lines of recent
 * commits. If most of them follow Conventional Commits, converts the title to that format. Otherwise returns the title
 * unchanged.
 */
export function toRepositoryStyleTitle({ title, labels }: TitleInput, recentSubjects: readonly string[]): string {
  const nonMergeSubjects = recentSubjects.filter((subject) => !/^(?:Merge|Revert) /.test(subject));
  const usesConventionalCommits = nonMergeSubjects.filter(isConventional).length * 2 > nonMergeSubjects.length;
  return usesConventionalCommits ? toConventionalTitle(title, labels) : title;
}
