import { type MergeRow, mergeReasonTypes, rowOf } from '../../src/view/text/merge-table.ts';

const heading = '## All reasons\n';
const head = '| Reason | Kind | Who must act | Meaning |\n| --- | --- | --- | --- |\n';

const kinds: Readonly<Record<MergeRow['kind'], string>> = {
  approval: 'No approval',
  blocker: 'Blocker',
  warning: 'Warning',
  wait: 'Wait',
};

const capitalize = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}`;

/** Returns docs/reference/merge-rules.md with the table at its end written anew from `mergeTable`. */
export function withReasonTable(page: string): string {
  const rows = Object.entries(kinds).flatMap(([kind, name]) =>
    mergeReasonTypes
      .filter((type) => rowOf(type).kind === kind)
      .map(
        (type) => `| \`${type}\` | ${name} | ${capitalize(rowOf(type).actor)} | ${capitalize(rowOf(type).text)}. |\n`,
      ),
  );
  return page.slice(0, page.indexOf(head, page.indexOf(heading))) + head + rows.join('');
}
