import { conventionalTitle, isConventional } from '../../github/text/conventional.ts';
import type { Task } from '../../protocol/record.ts';

export const labelsOf = ({ body: { source } }: Task): readonly string[] =>
  source.type === 'issue' ? source.labels : [];

export interface Titled {
  readonly title: string;
  readonly labels: readonly string[];
}

/**
 * The title of a change, in the style of the repository. `subjects` are the first lines of its recent commits. If most
 * of them follow Conventional Commits, the title does too. Otherwise it stays as the author wrote it.
 */
export function titleFor({ title, labels }: Titled, subjects: readonly string[]): string {
  const written = subjects.filter((subject) => !/^(?:Merge|Revert) /.test(subject));
  const areConventional = written.filter(isConventional).length * 2 > written.length;
  return areConventional ? conventionalTitle(title, labels) : title;
}
