import { isConventional, toConventionalTitle } from '../../github/text/conventional-commits.ts';
import type { Task } from '../../protocol/record.ts';

export const labelsOf = ({ body: { source } }: Task): readonly string[] =>
  source.type === 'issue' ? source.labels : [];

export interface TitleInput {
  readonly title: string;
  readonly labels: readonly string[];
}

/**
 * The title of a change, in the style of the repository. `subjects` are the first lines of its recent commits. If most
 * of them follow Conventional Commits, the title does too. Otherwise it stays as the author wrote it.
 */
export function titleFor({ title, labels }: TitleInput, subjects: readonly string[]): string {
  const regularSubjects = subjects.filter((subject) => !/^(?:Merge|Revert) /.test(subject));
  const areConventional = regularSubjects.filter(isConventional).length * 2 > regularSubjects.length;
  return areConventional ? toConventionalTitle(title, labels) : title;
}
