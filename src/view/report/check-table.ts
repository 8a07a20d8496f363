import { inlineCode } from '../../base/lines.ts';
import { type CheckFacts, listCheckRows, listNotableRows } from './check-rows.ts';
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

/** Lays out the rows of the checks as Markdown for a forge. `notes` are folded. Empty if there is nothing to say. */
export function formatCheckTable(facts: CheckFacts, notes: readonly string[] = []): string {
  const rows = [...listCheckRows(facts, (name) => inlineCode(name, 120)), ...listNotableRows(facts.notableChanges)];
  const fold = rows.find(({ folded }) => folded);
  // The sentences about old failures are too long for a cell.
  const listed = rows.filter(({ label }) => facts.oldFailures && label === 'tests');
  const lines = rows.filter((row) => row !== fold && !listed.includes(row)).map(toTableLine);
  const title = notes.length === 0 ? fold?.text : fold ? `${fold.text}, and details` : 'Details';
  return [
    toList(listed),
    lines.length > 0 && [toLine('check', 'result'), toLine('---', '---'), ...lines].join('\n'),
    ...(title ? [`<details><summary>${title}</summary>`, toList(fold?.folded ?? []), ...notes, '</details>'] : []),
  ]
    .filter(Boolean)
    .join('\n\n');
}
