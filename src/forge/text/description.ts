/** The mesh owns one marked section of its pull request's description, with the verdict of the head commit. */
import type { CommitId } from '../../protocol/values/ids.ts';

export interface VerdictSection {
  readonly commit: CommitId;
  /** As `verdict` in `view/work.ts`. */
  readonly verdict: 'passed' | 'failed' | 'unverified' | 'unchecked';
  readonly text: string;
}

const startOf = ({ commit, verdict }: VerdictSection): string => `<!-- issue-mesh:verdict ${commit} ${verdict} -->`;
const end = '<!-- issue-mesh:end -->';

/** The text may quote markers in a log, but only indented or after other words: see `formatSection`. */
const sectionPattern = /^<!-- issue-mesh:verdict .*?^<!-- issue-mesh:end -->/ms;

/** Older PCs begin the description with a verdict that has no markers: a headline, a table, and logs. */
const unmarkedPattern =
  /(?<=^(?:Closes #\d+\.\s+)?)(?:Verified: |\*\*Not ready: |Not verified: ).*(?:\s+\|.*|\s+(`{3,})[\s\S]*?\n\1|\s+(?:`.*|It fails without the change too\. These failures are new):(?=\s+(?:```|It fails)))*/;

export const hasSection = (body: string): boolean => sectionPattern.test(body);

export const formatSection = (section: VerdictSection): string =>
  [
    startOf(section),
    section.text.replaceAll(/^<!-- issue-mesh:/gm, ' $&'),
    `<sub>This is about commit ${section.commit.slice(0, 7)}.</sub>`,
    end,
  ].join('\n\n');

/**
 * Returns the description with this section. A section with the same commit and verdict stays, because the PC that ran
 * the checks wrote it, with their logs. A description from which a person has removed the section stays as it is.
 */
export function withSection(body: string, section: VerdictSection): string {
  const [current] = sectionPattern.exec(body) ?? [];
  // Other PCs cannot tell a follow-up that found no checks to run from one that ran none.
  const verdicts = section.verdict === 'unchecked' ? (['unchecked', 'unverified'] as const) : [section.verdict];
  if (verdicts.some((verdict) => current?.startsWith(startOf({ ...section, verdict })))) return body;
  return body.replace(current === undefined ? unmarkedPattern : sectionPattern, () => formatSection(section));
}
