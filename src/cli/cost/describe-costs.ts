import { formatElapsed, pluralize } from '../../base/console-text.ts';
import { dayMs } from '../../protocol/values/durations.ts';
import { agentUseOf, type CostRow, dayText, sumRows } from '../../view/costs.ts';
import { workSubjectOf, workTitleOf } from '../../view/task/follow-ups.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { costText, type PeerNameLookup } from '../../view/text/task-text.ts';
import { piecesOfWork } from '../../view/work.ts';
import { formatTable, joinSections, wrapLines } from '../output/table.ts';

/** The chart has one bar per day for up to this many days, and one bar per month beyond that. */
const maxChartDays = 62;
const barWidth = 24;

export function describeCosts(
  rows: readonly CostRow[],
  [from, to]: readonly [from: string, to: string],
  nameOf: PeerNameLookup,
  columns: number | null = null,
): string {
  const dateRangeText = from === to ? from : `${from} to ${to}`;
  const [total] = sumRows(rows, () => '');
  if (total === undefined) return `no agent runs: ${dateRangeText} (UTC)`;
  const cost = total.costUsd === null ? '' : `${costText(total.costUsd)} for `;
  const breakdownBy = (heading: string, labelOf: (row: CostRow) => string): readonly string[] => {
    const totals = sumRows(rows, labelOf).toSorted((a, b) => (b.costUsd ?? 0) - (a.costUsd ?? 0) || b.runs - a.runs);
    return [
      formatTable(
        [heading, 'COST', 'RUNS'],
        totals.map((row) => [labelOf(row), ...costCells(row)]),
        { terminalWidth: columns, flexibleColumn: heading, sparseColumn: 'COST' },
      ),
    ];
  };
  return joinSections(
    [`${cost}${pluralize(total.runs, 'agent run')}: ${dateRangeText} (UTC)`],
    [formatChart(rows, from, to, columns)],
    breakdownBy('REPOSITORY', ({ repository }) => repository),
    breakdownBy('PC', ({ peer }) => nameOf(peer)),
    breakdownBy('AGENT', ({ agent }) => agent ?? unknownAgentLabel),
    [
      ...(rows.some(({ agent }) => agent === null) ? [unknownAgentFootnote] : []),
      ...(total.unpriced === 0 || total.costUsd === null ? [] : [unpricedRunsFootnote(total.unpriced)]),
    ].map((line) => wrapLines(line, columns)),
  );
}

const maxListedWork = 10;

/** Lists the issues and prompts whose agents have used most. Returns null if the peer no longer stores such a task. */
export function describeMostUsed(
  tasks: readonly TaskJson[],
  days: readonly [from: string, to: string],
  nowMs: number,
  columns: number | null = null,
): string | null {
  const uses = piecesOfWork(tasks).flatMap(({ origin, steps }) => {
    const use = agentUseOf(steps, nowMs, days);
    return use === null ? [] : { ...use, origin };
  });
  // A subscription has no price. Tokens compare it with billed work.
  const isByTokens = uses.some(({ tokens, costUsd, unpriced }) => tokens > 0 && (costUsd === null || unpriced > 0));
  const rows = uses
    .toSorted((a, b) => (isByTokens && b.tokens - a.tokens) || (b.costUsd ?? 0) - (a.costUsd ?? 0) || b.ms - a.ms)
    .slice(0, maxListedWork)
    .map(({ origin, costUsd, tokens, runs, ms }) => [
      workSubjectOf(origin),
      costText(costUsd),
      ...(isByTokens ? [tokens === 0 ? '-' : tokens.toLocaleString('en-US', { notation: 'compact' })] : []),
      `${runs}`,
      formatElapsed(ms),
      workTitleOf(origin),
    ]);
  const options = { terminalWidth: columns, sparseColumn: 'COST' };
  const headings = ['USED MOST', 'COST', ...(isByTokens ? ['TOKENS'] : []), 'RUNS', 'TIME', 'TITLE'];
  return rows.length === 0 ? null : formatTable(headings, rows, options);
}

/** The label for a run whose agent is unknown. A PC reports which agent it used only when the run ends. */
export const unknownAgentLabel = 'not reported';
const unknownAgentFootnote = `${unknownAgentLabel}: the agent is unknown if a run is still in progress, was cancelled, lost its PC, or ended long ago while this PC was offline`;

const costCells = ({ costUsd, runs }: CostRow): readonly string[] => [costText(costUsd), `${runs}`];

const unpricedRunsFootnote = (runs: number): string =>
  `${pluralize(runs, 'run has', 'runs have')} no known cost: the agent used a subscription or a local model, or does not report costs`;

/** Draws a bar for each day or month. If no run has a price, the bars show the number of runs. */
function formatChart(rows: readonly CostRow[], from: string, to: string, columns: number | null): string {
  const start = Date.parse(from);
  const end = Date.parse(to);
  const days = Array.from({ length: Math.round((end - start) / dayMs) + 1 }, (_, index) =>
    new Date(start + index * dayMs).toISOString().slice(0, 10),
  );
  const labelLength = days.length > maxChartDays ? 7 : 10;
  const labels = [...new Set(days.map((day) => day.slice(0, labelLength)))];
  const totalsByLabel = new Map(
    sumRows(rows, ({ day }) => day.slice(0, labelLength)).map((row) => [row.day.slice(0, labelLength), row]),
  );
  const hasPrices = rows.some(({ costUsd }) => costUsd !== null && costUsd > 0);
  const barValueOf = (row: CostRow | undefined): number => (hasPrices ? row?.costUsd : row?.runs) ?? 0;
  const maxBarValue = Math.max(...[...totalsByLabel.values()].map(barValueOf));
  const lines = labels.map((label) => {
    const row = totalsByLabel.get(label);
    const bar = maxBarValue === 0 ? '' : '█'.repeat(Math.ceil((barValueOf(row) / maxBarValue) * barWidth));
    return [withWeekday(label), ...(row === undefined ? ['-', '-'] : costCells(row)), bar];
  });
  return formatTable([labelLength === 7 ? 'MONTH' : 'DAY', 'COST', 'RUNS', ''], lines, {
    terminalWidth: columns,
    sparseColumn: 'COST',
  });
}

/** Prefixes a day with its weekday: `Wed 2026-12-23`. A month label is returned unchanged. */
const withWeekday = (label: string): string =>
  label.length === 7 ? label : `${new Date(label).toUTCString().slice(0, 3)} ${label}`;

export function dayRangeOf(
  { days = 7, month: requestedMonth }: { readonly days?: number; readonly month?: string | true },
  nowMs: number,
): readonly [from: string, to: string] {
  const today = dayText(nowMs);
  if (requestedMonth === undefined) return [dayText(nowMs - (days - 1) * dayMs), today];
  const [year = 0, monthNumber = 0] = (requestedMonth === true ? today : requestedMonth).split('-').map(Number);
  const lastDayOfMonth = dayText(Date.UTC(year, monthNumber, 0));
  return [`${lastDayOfMonth.slice(0, 7)}-01`, lastDayOfMonth < today ? lastDayOfMonth : today];
}
