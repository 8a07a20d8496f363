import { run } from '../../test/sim/run.ts';
import { parsePc } from '../simulate/placement/pc-option.ts';
import { compareSchedules } from '../simulate/placement/schedule.ts';
import { type Figure, figure } from './figures.ts';

const specialties = ['backend', 'frontend', 'testing', 'devops', 'docs'];
const meshes = { 'equal speeds': [1, 1, 1, 1, 1], 'unequal speeds': [0.5, 1, 1, 2, 4] };

/** Five simulated PCs with one specialty each get 50 tasks at once. Each figure is the mean over the seeds. */
export function placement(seeds: number): readonly Figure[] {
  return Object.entries(meshes).flatMap(([name, speeds]) => {
    const pcs = specialties.flatMap((specialty, index) =>
      parsePc(`pc${index + 1}:${specialty}:speed=${speeds[index]}`),
    );
    const queue = {
      profile: 'calm',
      pcs,
      peers: pcs.length,
      tasks: 50,
      isBacklog: true,
      durationMs: 30 * 60_000,
    } as const;
    const runs = Array.from({ length: seeds }, (_, index) => {
      const schedules = compareSchedules(run({ ...queue, seed: index + 1 }));
      if (schedules === null) throw new Error(`no task has ended with the seed ${index + 1}`);
      return schedules;
    });
    const mean = (read: (schedules: (typeof runs)[number]) => number | null): number =>
      runs.reduce((sum, schedules) => sum + (read(schedules) ?? Number.NaN), 0) / seeds;
    const meshShare = mean(({ actual }) => actual.specialistShare);
    const centralShare = mean(({ ideal }) => ideal.specialistShare);
    const timeRatio = mean(({ actual, ideal }) => actual.makespanMs / ideal.makespanMs);
    return [
      figure(`${name}: tasks that reach their specialist`, 100 * meshShare, '%'),
      figure(`${name}: the same with a central scheduler`, 100 * centralShare, '%'),
      figure(`${name}: time for the queue, compared with that scheduler`, timeRatio, '×'),
    ];
  });
}
