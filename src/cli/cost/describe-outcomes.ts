import { pluralize } from '../../base/console-text.ts';
import { remainingUsd } from '../../protocol/values/money.ts';
import { type CostRow, type Costs, type OutcomeRow, sumRows } from '../../view/costs.ts';
import { isOnForge } from '../../view/text/task-name.ts';
import { costText } from '../../view/text/task-text.ts';
import { formatTable, joinSections, wrapLines } from '../output/table.ts';
import { unknownAgentLabel } from './describe-costs.ts';

type Counts = Pick<OutcomeRow, 'merged' | 'closed' | 'open' | 'unknown'>;
type LabelOf = (row: Pick<CostRow, 'repository' | 'agent'>) => string;

/** Says what the money has bought in the days since `from`. Returns null if no agent has worked on a forge. */
export function describeOutcomes(
  { costs: allCosts, outcomes: allOutcomes, othersOutcomes = [], outcomesFrom = '' }: Costs,
  from: string,
  columns: number | null = null,
): string | null {
  const forgeCosts = allCosts.filter(({ day, repository }) => day >= outcomesFrom && isOnForge(repository));
  const costs = forgeCosts.flatMap((row) => {
    const costUsd = row.othersUsd === undefined ? row.costUsd : remainingUsd(row.costUsd ?? 0, row.othersUsd);
    return costUsd === 0 && row.othersUsd ? [] : { ...row, costUsd };
  });
  const othersCosts = forgeCosts.flatMap((row) => (row.othersUsd ? asOthers({ ...row, costUsd: row.othersUsd }) : []));
  const others = othersOutcomes.filter(({ day }) => day >= outcomesFrom).map(asOthers);
  const outcomes = allOutcomes.filter(({ day }) => day >= outcomesFrom);
  const limitNote = outcomesFrom > from && `This PC has no data on pull requests before ${outcomesFrom}.`;
  if (forgeCosts.length + outcomes.length + others.length === 0) return limitNote || null;
  const total = sumCounts([...outcomes, ...others]);
  const breakdownBy = (
    heading: string,
    labelOf: LabelOf,
    outcomes: readonly OutcomeRow[],
    costs: readonly CostRow[],
  ): readonly string[] => {
    if (outcomes.length + costs.length === 0) return [];
    const usdByLabel = new Map(sumRows(costs, labelOf).map((row) => [labelOf(row), row.costUsd]));
    const rows = [...new Set([...outcomes.map(labelOf), ...usdByLabel.keys()])]
      .map((label) => ({ label, ...sumCounts(outcomes.filter((row) => labelOf(row) === label)) }))
      .sort((a, b) => b.merged - a.merged || a.label.localeCompare(b.label));
    const cells = rows.map(({ label, merged, closed, open, unknown }) => {
      const usd = usdByLabel.get(label) ?? null;
      const counts = [merged, closed, open, ...(total.unknown > 0 ? [unknown] : [])].map(String);
      return [label, ...counts, costText(usd === null || merged === 0 ? null : usd / merged)];
    });
    const headings = [
      heading,
      'MERGED',
      'CLOSED',
      'OPEN',
      ...(total.unknown > 0 ? ['UNKNOWN'] : []),
      'COST PER MERGED',
    ];
    return [
      formatTable(headings, cells, {
        terminalWidth: columns,
        flexibleColumn: heading,
        sparseColumn: 'COST PER MERGED',
      }),
    ];
  };
  const notes = [
    forgeCosts.some(({ costUsd }) => costUsd !== null) &&
      'The cost per merged pull request includes failed, closed and unfinished work.',
    total.unknown > 0 && 'Unknown: the pull request was still open when the mesh stopped tracking it after two weeks.',
    limitNote && `${limitNote} The cost per merged pull request counts from that day too.`,
  ];
  return joinSections(
    [
      wrapLines(formatHeadline(sumCounts(outcomes), 'opened in this period'), columns),
      ...(others.length === 0
        ? []
        : [wrapLines(formatHeadline(sumCounts(others), 'by others tested or repaired'), columns)]),
    ],
    breakdownBy('REPOSITORY', ({ repository }) => repository, [...outcomes, ...others], [...costs, ...othersCosts]),
    breakdownBy('AGENT', ({ agent }) => agent ?? unknownAgentLabel, outcomes, costs),
    notes.flatMap((note) => (note ? wrapLines(note, columns) : [])),
  );
}

function formatHeadline({ merged, closed, open, unknown }: Counts, which: string): string {
  const count = pluralize(merged + closed + open + unknown, 'pull request');
  const rest = unknown === 0 ? '' : `, ${unknown} unknown`;
  return `${count} ${which}: ${merged} merged, ${closed} closed, ${open} open${rest}`;
}

const asOthers = <Row extends { readonly repository: string }>(row: Row): Row => ({
  ...row,
  repository: `${row.repository}, by others`,
});

function sumCounts(rows: readonly Counts[]): Counts {
  const sumOf = (state: keyof Counts): number => rows.reduce((sum, row) => sum + row[state], 0);
  return { merged: sumOf('merged'), closed: sumOf('closed'), open: sumOf('open'), unknown: sumOf('unknown') };
}
