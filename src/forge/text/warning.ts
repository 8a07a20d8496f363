/** A verdict's text may begin with a warning. A description has that at its top, above the agent's own words. */
import { neutralizeForSquash } from '../../base/text/sanitize-for-forge.ts';

const [start, end] = ['<!-- issue-mesh:warning -->', '<!-- issue-mesh:warning-end -->'];
const alertPattern = /^> \[!WARNING\]\n(?:>[^\n]*\n)+\n/;
const markedPattern = new RegExp(String.raw`^${start}.*?^${end}\s*`, 'ms');

/** Matches what the mesh writes above the agent's words. It may be empty. */
export const topPattern = new RegExp(
  String.raw`^(?:(?:Closes|Part of) #\d+\.(?:\r?\n){2})?(?:${start}.*?\n${end}\s*)?`,
  's',
);

/** Returns an alert and a blank line, or an empty string. Each paragraph must be one line. */
export const formatWarning = (paragraphs: readonly string[]): string =>
  paragraphs.length === 0 ? '' : `> [!WARNING]\n${paragraphs.map((line) => `> ${line}\n`).join('>\n')}\n`;

/** Returns the paragraphs of the warning at the top of a verdict's text, or of a description. */
export function listWarningsOf(text: string): readonly string[] {
  const [alert = ''] = markedPattern.exec(text) ?? alertPattern.exec(text) ?? [];
  return alert.match(/(?<=^> )(?!\[!WARNING\]).+/gm) ?? [];
}

export const hasWarning = (description: string): boolean => markedPattern.test(description);

export const withoutWarning = (verdictText: string): string => verdictText.replace(alertPattern, '');

/** Returns the description with the warning of this verdict, and no other. */
export function withWarningOf(verdictText: string, body: string): string {
  const [alert] = alertPattern.exec(verdictText) ?? [];
  const rest = body.replace(markedPattern, '');
  return alert === undefined
    ? rest
    : rest.replace(topPattern, (top) => `${top}${start}\n\n${neutralizeForSquash(alert)}${end}\n\n`);
}
