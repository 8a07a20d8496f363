/** The mesh owns one marked section of its pull request's description, with the verdict of the head commit. */

import { inlineCode, oneLine } from '../../base/lines.ts';
import { neutralizeForSquash } from '../../base/text/sanitize-for-forge.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import type { HoldCause } from '../../protocol/watching/merging.ts';
import { resultMarker } from './marker.ts';
import { withoutWarning, withWarningOf } from './warning.ts';

export interface VerdictSection {
  readonly commit: CommitId;
  /** As `verdict` in `view/work.ts`. */
  readonly verdict: 'passed' | 'failed' | 'unverified' | 'unchecked';
  readonly text: string;
  readonly cause?: HoldCause | null;
  /** Set if the cause is old failures that make no draft. */
  readonly isAcceptable?: boolean;
  /** The id of the recheck that the verdict comes from. It replaces an earlier verdict about the same commit. */
  readonly recheck?: string | undefined;
  /** The cost of the whole work, for the description's last line. */
  readonly costUsd?: number | null;
  /** Commits with which the mesh has resolved a conflict. A description also keeps those that it lists already. */
  readonly resolutions?: readonly string[];
  /** The files that had these conflicts, as far as they are known. */
  readonly conflictedPaths?: readonly string[] | undefined;
  /** One line that says what the repair of the current conflict waits for. */
  readonly conflictNote?: string | undefined;
}

const startOf = ({ commit, verdict, cause, recheck }: Omit<VerdictSection, 'text'>): string =>
  `<!-- issue-mesh:verdict ${[commit, verdict, cause, recheck].filter(Boolean).join(' ')} -->`;
const end = '<!-- issue-mesh:end -->';

/** A code block may quote a marker. Only one at the start of a line counts. */
export const indentMarkers = (text: string): string => text.replaceAll(/^<!-- issue-mesh:/gm, ' $&');

const sectionPattern = /^<!-- issue-mesh:verdict .*?^<!-- issue-mesh:end -->/ms;

/** Earlier versions began the description with a verdict that has no markers: a headline, a table, and logs. */
const unmarkedPattern =
  /(?<=^(?:Closes #\d+\.\s+)?)(?:Verified: |\*\*Not ready: |Not verified: ).*(?:\s+\|.*|\s+(`{3,})[\s\S]*?\n\1|\s+(?:`.*|It fails without the change too\. These failures are new):(?=\s+(?:```|It fails)))*/;

export const hasSection = (body: string): boolean => sectionPattern.test(body);

const acceptableMarker = '<!-- issue-mesh:no-draft -->';

/** Whether the verdict in the description has made the pull request a draft, for this cause. */
export const hasHoldCause = (body: string, cause: HoldCause): boolean =>
  /^<!-- issue-mesh:verdict \w+ \w+ (\w+)/m.exec(body)?.[1] === cause && !body.includes(`\n${acceptableMarker}`);

function listFooter({ commit, text }: VerdictSection): readonly string[] {
  const shortId = commit.slice(0, 7);
  return text.includes(`: ${shortId}`) ? [] : [`<sub>This result is for commit ${shortId}.</sub>`];
}

export const formatSection = (section: VerdictSection): string =>
  [
    startOf(section),
    neutralizeForSquash(indentMarkers(withoutWarning(section.text))),
    ...listFooter(section),
    ...(section.isAcceptable ? [acceptableMarker] : []),
    end,
  ].join('\n\n');

/** Formats the same verdict as a comment, for a pull request that the mesh has not opened. */
export function formatResultComment(section: VerdictSection): string {
  const heading = `${resultMarker}\n**issue-mesh** tests this pull request together with its base branch.`;
  return [heading, indentMarkers(section.text), ...listFooter(section), ...listConflictLines(section)].join('\n\n');
}

/**
 * Returns the description with this section. A verdict about the same commit stays, because the PC that ran the
 * checks wrote it, with their logs. A description from which a person has removed the section stays as it is.
 */
export const withSection = (body: string, section: VerdictSection): string =>
  withCost(withConflictLines(withVerdict(body, section), section, body), section.costUsd);

const maxListedResolutions = 10;
const maxListedPaths = 10;
/** The paths have a marker of their own, beside the one with the commits. */
const resolutionsPattern = /(?:<!-- issue-mesh:paths (\S+) --> )?<!-- issue-mesh:conflict ([\da-f ]+) -->[ \r]*$/m;
const conflictLinePattern = /^.*<!-- issue-mesh:conflict [\da-f ]*-->\s*/gm;

function formatConflictedPaths(paths: readonly string[]): string {
  const names = paths.slice(0, maxListedPaths).map((path) => inlineCode(path));
  const list = `${names.join(', ')}${paths.length > names.length ? ' and others' : ''}`;
  // Two dashes are not allowed in an HTML comment.
  const encoded = `${new URLSearchParams(paths.map((path): [string, string] => ['path', path]))}`.replaceAll(
    '-',
    '%2D',
  );
  return `Conflicting ${paths.length > 1 ? 'files' : 'file'}: ${list}. <!-- issue-mesh:paths ${encoded} -->`;
}

function listConflictLines({ resolutions = [], conflictedPaths = [], conflictNote }: VerdictSection, oldBody = '') {
  const [, earlierPaths, earlierIds] = resolutionsPattern.exec(oldBody) ?? [];
  const ids = [...new Set([...(earlierIds?.split(' ') ?? []), ...resolutions.map((id) => id.slice(0, 7))])].slice(
    -maxListedResolutions,
  );
  const newPaths = conflictedPaths.map((path) => neutralizeForSquash(oneLine(path, 200)));
  const paths = [...new Set([...newPaths, ...new URLSearchParams(earlierPaths).values()])].slice(0, maxListedPaths + 1);
  const record = [
    `issue-mesh resolved ${ids.length > 1 ? 'conflicts' : 'a conflict'} with the base branch in ${ids.join(', ')}.`,
    ...(paths.length > 0 ? [formatConflictedPaths(paths)] : []),
    `<!-- issue-mesh:conflict ${ids.join(' ')} -->`,
  ];
  return [
    ...(ids.length > 0 ? [record.join(' ')] : []),
    ...(conflictNote ? [`${conflictNote} <!-- issue-mesh:conflict -->`] : []),
  ];
}

/** These lines end the section. Unlike the verdict, they can change while the commit stays the same. */
function withConflictLines(body: string, section: VerdictSection, oldBody: string): string {
  const lines = listConflictLines(section, oldBody);
  return body.replace(sectionPattern, (current) => {
    const present = current.match(conflictLinePattern)?.map((line) => line.trim()) ?? [];
    if (present.join() === lines.join()) return current;
    return current.replace(conflictLinePattern, '').slice(0, -end.length) + [...lines, end].join('\n\n');
  });
}

const footerPattern = /(?<=\n)(?<made>Made by issue-mesh\b.*?\.)(?: It cost (?<cost>\$[\d.]+\d)[ a-z]*\.)?(?=\s*$)/;

/** Questions and follow-ups add to the cost that the first worker wrote. */
function withCost(body: string, costUsd: number | null = null): string {
  const { made, cost } = footerPattern.exec(body)?.groups ?? {};
  if (made === undefined || !costUsd || cost === formatUsd(costUsd)) return body;
  return body.replace(footerPattern, () => `${made} It cost ${formatUsd(costUsd)} in all.`);
}

function withVerdict(body: string, section: VerdictSection): string {
  const [current] = sectionPattern.exec(body) ?? [];
  const getsVerdict =
    section.verdict !== 'unchecked' && current?.startsWith(startOf({ commit: section.commit, verdict: 'unchecked' }));
  const isRenewed = section.recheck !== undefined && !current?.startsWith(startOf(section));
  if (current?.startsWith(`<!-- issue-mesh:verdict ${section.commit} `) && !getsVerdict && !isRenewed) return body;
  const updated = body.replace(current === undefined ? unmarkedPattern : sectionPattern, () => formatSection(section));
  // A warning stays until checks have run again.
  return updated === body || section.verdict === 'unchecked' ? updated : withWarningOf(section.text, updated);
}
