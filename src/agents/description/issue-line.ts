/** The first line of a pull request says whether its merge closes the issue. */

const partOfPattern = /^[*_]{0,2}Part of #(\d+)\.?[*_]{0,2}\.?[ \t]*(?:\r?\n|$)/gim;

/** Takes the agent's line `Part of #N.` out of its text. `isPartial` says whether there was one for this issue. */
export function takePartOf(text: string, issue: number): { readonly text: string; readonly isPartial: boolean } {
  const rest = text.replaceAll(partOfPattern, (line, number) => (Number(number) === issue ? '' : line));
  return rest === text ? { text, isPartial: false } : { text: rest.trim(), isPartial: true };
}

export const formatIssueLine = (issue: number, isPartial: boolean): string =>
  `${isPartial ? 'Part of' : 'Closes'} #${issue}.`;

/** Returns the issue that the first line of the mesh's description closes, or null. */
export const parseClosedIssue = (description: string): number | null =>
  Number(/^Closes #(\d+)\./.exec(description)?.[1]) || null;
