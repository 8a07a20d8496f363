/** The first line of a pull request says whether its merge closes the issue. */
import { findMarkers } from './markers.ts';

/**
 * Takes the agent's marker `Part of #N.` out of its text, and keeps what follows on that line. `isPartial` says whether
 * there was one for this issue.
 */
export function takePartOf(text: string, issue: number): { readonly text: string; readonly isPartial: boolean } {
  const reference = String.raw`(?:#${issue}|\[#${issue}\]\([^)\s]*\))`;
  const lines = findMarkers(text, new RegExp(String.raw`Part of[*_:]{0,4} ${reference}\.?`, 'i'));
  if (lines.every(({ marker }) => marker === null)) return { text, isPartial: false };
  const rest = lines.flatMap(({ source, marker }) => {
    if (marker === null) return source;
    const endsSentence = marker.isLabel || marker.keyword.endsWith('.') || /^(?:\.|$)/.test(marker.text);
    // In "Part of #7 is still open", the marker is the subject of the sentence.
    return endsSentence ? marker.text.replace(/^\.(?:\s+|$)/, '') || [] : source;
  });
  return { text: rest.join('\n').trim(), isPartial: true };
}

export const formatIssueLine = (issue: number, isPartial: boolean): string =>
  `${isPartial ? 'Part of' : 'Closes'} #${issue}.`;

/** Returns the issue that the first line of the mesh's description closes, or null. */
export const parseClosedIssue = (description: string): number | null =>
  Number(/^Closes #(\d+)\./.exec(description)?.[1]) || null;
