/** The mesh owns one marked section of its pull request's description, with the verdict of the head commit. */
import type { CommitId } from '../../protocol/values/ids.ts';
import { withoutWarning, withWarningOf } from './warning.ts';

export interface VerdictSection {
  readonly commit: CommitId;
  /** As `verdict` in `view/work.ts`. */
  readonly verdict: 'passed' | 'failed' | 'unverified' | 'unchecked';
  readonly text: string;
}

const startOf = (commit: CommitId, verdict: VerdictSection['verdict']): string =>
  `<!-- issue-mesh:verdict ${commit} ${verdict} -->`;
const end = '<!-- issue-mesh:end -->';

/** A code block may quote a marker. Only one at the start of a line counts. */
export const indentMarkers = (text: string): string => text.replaceAll(/^<!-- issue-mesh:/gm, ' $&');

const sectionPattern = /^<!-- issue-mesh:verdict .*?^<!-- issue-mesh:end -->/ms;

/** Older PCs begin the description with a verdict that has no markers: a headline, a table, and logs. */
const unmarkedPattern =
  /(?<=^(?:Closes #\d+\.\s+)?)(?:Verified: |\*\*Not ready: |Not verified: ).*(?:\s+\|.*|\s+(`{3,})[\s\S]*?\n\1|\s+(?:`.*|It fails without the change too\. These failures are new):(?=\s+(?:```|It fails)))*/;

export const hasSection = (body: string): boolean => sectionPattern.test(body);

export const formatSection = (section: VerdictSection): string =>
  [
    startOf(section.commit, section.verdict),
    indentMarkers(withoutWarning(section.text)),
    `<sub>This is about commit ${section.commit.slice(0, 7)}.</sub>`,
    end,
  ].join('\n\n');

/**
 * Returns the description with this section. A verdict about the same commit stays, because the PC that ran the
 * checks wrote it, with their logs. A description from which a person has removed the section stays as it is.
 */
export function withSection(body: string, section: VerdictSection): string {
  const [current] = sectionPattern.exec(body) ?? [];
  const getsVerdict = section.verdict !== 'unchecked' && current?.startsWith(startOf(section.commit, 'unchecked'));
  if (current?.startsWith(`<!-- issue-mesh:verdict ${section.commit} `) && !getsVerdict) return body;
  const updated = body.replace(current === undefined ? unmarkedPattern : sectionPattern, () => formatSection(section));
  // A warning stays until checks have run again.
  return updated === body || section.verdict === 'unchecked' ? updated : withWarningOf(section.text, updated);
}
