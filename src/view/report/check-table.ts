import { inlineCode } from '../../base/lines.ts';
import { type CheckFacts, isPassingDetail, listCheckRows, listNotableRows, sumUpPassingDetails } from './check-rows.ts';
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
 * Lays out the rows of the checks as Markdown for a forge. `notes` are folded, and so is what has passed in a verified
 * result. Empty if there is nothing to say.
 */
export function formatCheckTable(facts: CheckFacts, isVerified: boolean, notes: readonly string[] = []): string {
  const rows = [...listCheckRows(facts, (name) => inlineCode(name, 120)), ...listNotableRows(facts.notableChanges)];
  const fold = rows.find(({ folded }) => folded);
  // The sentences about old failures are too long for a cell.
  const listed = rows.filter(({ label }) => facts.oldFailures && label === 'tests');
  const cells = rows.filter((row) => row !== fold && !listed.includes(row));
  const passing = isVerified ? cells.filter(isPassingDetail) : [];
  const plainTitle = notes.length === 0 ? fold?.text : fold ? `${fold.text}, and details` : 'Details';
  const title = passing.length === 0 ? plainTitle : ['Checks', ...sumUpPassingDetails(facts)].join(' · ');
  const details = [toTable(passing), toList(fold?.folded ?? []), ...notes];
  return [
    toList(listed),
    toTable(cells.filter((row) => !passing.includes(row))),
    ...(title ? [`<details><summary>${title}</summary>`, ...details, '</details>'] : []),
  ]
    .filter(Boolean)
    .join('\n\n');
}
