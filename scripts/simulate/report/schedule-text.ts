/** The tables of a report that compare the mesh with the central scheduler, and the PCs with each other. */
import { Priorities } from '../../../src/protocol/values/names.ts';
import type { Pc } from '../../../test/sim/result.ts';
import type { Schedule } from '../placement/schedule.ts';
import { count, duration, percent } from './format.ts';
import type { Summary } from './summary.ts';

const maxPcRows = 20;

export function scheduleLines(schedule: Summary['schedule']): readonly string[] {
  if (schedule === null) return ['no task was completed'];
  const { actual, ideal } = schedule;
  const row = (
    name: string,
    figureOf: (one: Schedule) => number | null | undefined,
    format: (value: number) => string,
  ) => {
    const figures = [actual, ideal].flatMap((one) => figureOf(one) ?? []);
    return figures.length < 2 ? [] : [[name, ...figures.map(format)]];
  };
  return toTable(1, [
    ['', 'mesh', 'central scheduler'],
    ...row('makespan', ({ makespanMs }) => makespanMs, duration),
    ...row('mean wait', ({ meanWaitMs }) => meanWaitMs, duration),
    ...Priorities.toReversed().flatMap((priority) =>
      row(`  ${priority} priority`, ({ meanWaitMsByPriority }) => meanWaitMsByPriority[priority], duration),
    ),
    ...row('utilisation', ({ utilisation }) => utilisation, percent),
    ...row('to their specialist', ({ specialistShare }) => specialistShare, percent),
    ...row('verified', ({ verifiedShare }) => verifiedShare, percent),
  ]);
}

export function pcLines(schedule: Summary['schedule'], pcs: readonly Pc[]): readonly string[] {
  if (schedule === null) return [];
  const rows = schedule.actual.pcs.slice(0, maxPcRows).map(({ name, tasks, ownTasks, busyShare }, index) => {
    const { specialties = [], capacity = 0, speed = 0, lacks } = pcs[index] ?? {};
    const label = lacks === undefined ? name : `${name} (unfit)`;
    return [label, specialties.join(','), `${capacity}`, `${speed}`, count(tasks), count(ownTasks), percent(busyShare)];
  });
  return [
    ...toTable(2, [['', '', 'slots', 'speed', 'tasks', 'own', 'busy'], ...rows]),
    ...(pcs.length > maxPcRows ? [`and ${count(pcs.length - maxPcRows)} more, which --json lists`] : []),
  ];
}

/** The first `textColumns` columns are aligned to the left, and the figures to the right. */
function toTable(textColumns: number, rows: readonly (readonly string[])[]): readonly string[] {
  const widthOf = (column: number): number => Math.max(...rows.map((row) => row[column]?.length ?? 0));
  const pad = (cell: string, column: number): string =>
    column < textColumns ? cell.padEnd(widthOf(column)) : cell.padStart(widthOf(column));
  return rows.map((row) => row.map(pad).join('  '));
}
