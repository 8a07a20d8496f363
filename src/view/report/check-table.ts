import { inlineCode } from '../../base/lines.ts';
import {
  type CheckFacts,
  isDetail,
  listCheckRows,
  listNotableRows,
  nameUnrunChecks,
  sumUpPassingDetails,
} from './check-rows.ts';
import type { ReportRow } from './row.ts';

/** A pipe ends a cell even inside a code span. A backslash before it would undo its escape. */
const toLine = (...cells: readonly string[]): string =>
  `| ${cells.map((cell) => cell.replaceAll(/\\*\|/g, '\\|')).join(' | ')} |`;

const toTableLine = ({ label, subject, text, tone }: ReportRow): string =>
  subject === undefined ? toLine(label, text) : toLine(inlineCode(subject), tone === 'act' ? `**${text}**` : text);

const toList = (rows: readonly ReportRow[]): string =>
  rows
    .map(({ subject, text }) => (subject === undefined ? `- ${text}` : `- ${inlineCode(subject)}: ${text}`))
    .join('\n');

const toTable = (rows: readonly ReportRow[]): string =>
  rows.length === 0 ? '' : [toLine('check', 'result'), toLine('---', '---'), ...rows.map(toTableLine)].join('\n');

/**
 * Lays out the rows of the checks as Markdown for a forge. `notes` are folded, and so is what only backs up or repeats
 * the verdict. Empty if there is nothing to say.
 */
export function formatCheckTable(facts: CheckFacts, isVerified: boolean, notes: readonly string[] = []): string {
  const rows = listCheckRows(facts, (name) => inlineCode(name, 120));
  const fold = rows.find(({ folded }) => folded);
  // The sentences about old failures are too long for a cell.
  const listed = rows.filter(({ label }) => facts.oldFailures && label === 'tests');
  const { shown = [], folded = [] } = Object.groupBy(
    rows.filter((row) => row !== fold && !listed.includes(row)),
    (row) => (isDetail(row, facts, isVerified) ? 'folded' : 'shown'),
  );
  const title = isVerified && folded.length > 0 ? ['Checks', ...sumUpPassingDetails(facts)].join(' · ') : 'Details';
  const unrun = nameUnrunChecks(facts);
  // Only the checks that decide the verdict get a table. Two tables with one header would look like a mistake.
  const [formatShown, formatFolded] = isVerified ? [toList, toTable] : [toTable, toList];
  const details = [formatFolded(folded), toList(fold?.folded ?? []), ...notes].filter(Boolean);
  return [
    toList(listed),
    formatShown(shown),
    unrun && `Checks ${unrun}.`,
    ...listNotableRows(facts.notableChanges).map(({ text }) => `This changes ${text}.`),
    ...(details.length > 0 ? [`<details><summary>${title}</summary>`, ...details, '</details>'] : []),
  ]
    .filter(Boolean)
    .join('\n\n');
}
