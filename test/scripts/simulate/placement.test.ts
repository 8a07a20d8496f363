import { describe, expect, it } from 'vitest';
import { scheduleCentrally } from '../../../scripts/simulate/placement/central-scheduler.ts';
import { formatPc, parsePc } from '../../../scripts/simulate/placement/pc-option.ts';
import { compareSchedules } from '../../../scripts/simulate/placement/schedule.ts';
import { reportOf } from '../../../scripts/simulate/report/report.ts';
import { summaryOf } from '../../../scripts/simulate/report/summary.ts';
import type { Pc, TaskHistory } from '../../sim/result.ts';
import { attempt, optionsOf, pcOf, resultOf, taskOf } from './sample.ts';

/** For each task, its PCs and the second at which each has started. */
const planned = (tasks: readonly Partial<TaskHistory>[], pcs: readonly Pc[]): readonly string[] => {
  const all = tasks.map((fields) => taskOf({ workMs: 10_000, ...fields }));
  const placements = scheduleCentrally(all, pcs);
  return all.map((task) => {
    const { bookings = [] } = placements.find((placement) => placement.task === task) ?? {};
    return bookings.map(({ pc, fromMs }) => `${pc} ${fromMs / 1_000}`).join(', ');
  });
};

describe('the central scheduler', () => {
  it('uses every slot, and knows how fast each PC is', () => {
    const pcs = [pcOf('laptop'), pcOf('tower', { capacity: 2, speed: 2 })];
    expect(planned([{}, {}, {}, {}], pcs)).toEqual(['tower 0', 'tower 0', 'laptop 0', 'tower 5']);
  });

  it("starts by priority, and lets a PC's own specialty go first within a priority", () => {
    const tasks = [
      {},
      { submittedMs: 1 },
      { submittedMs: 2, specialty: 'backend' },
      { submittedMs: 3, priority: 'high' },
    ];
    expect(planned(tasks, [pcOf('ada', { specialties: ['backend'] })])).toEqual([
      'ada 0',
      'ada 30',
      'ada 20',
      'ada 10',
    ]);
  });

  it('gives work to an unfit PC only if it would wait otherwise, and has it tested elsewhere', () => {
    const pcs = [pcOf('studio', { lacks: 'tests' }), pcOf('tower')];
    expect(planned([{}, {}], pcs)).toEqual(['tower 0', 'studio 0, tower 10']);
  });

  it('keeps a task that requires a specialty for its specialist', () => {
    const required = { specialty: 'backend', isSpecialtyRequired: true };
    const pcs = [pcOf('ada', { specialties: ['backend'] }), pcOf('bob')];
    expect(planned([required, required], pcs)).toEqual(['ada 0', 'ada 10']);
  });
});

describe('the comparison with the central scheduler', () => {
  const pcs = [pcOf('ada', { specialties: ['backend'] }), pcOf('bob')];
  const tasks = [
    taskOf({ workMs: 10_000, specialty: 'backend', attempts: [attempt(1, 'ada', 1_000, 11_000)] }),
    taskOf({ workMs: 10_000, priority: 'high', attempts: [attempt(1, 'ada', 11_000, 21_000)] }),
    taskOf({ workMs: 10_000, specialty: 'backend', isVerified: false, attempts: [attempt(1, 'bob', 21_000, 40_000)] }),
  ];

  it('has the same figures for both', () => {
    expect(compareSchedules(resultOf({ tasks, pcs }))).toMatchObject({
      actual: {
        makespanMs: 40_000,
        meanWaitMsByPriority: { normal: 11_000, high: 11_000 },
        utilisation: 30_000 / 80_000,
        specialistShare: 0.5,
        verifiedShare: 2 / 3,
        pcs: [
          { name: 'ada', tasks: 2, ownTasks: 1, busyShare: 0.5 },
          { name: 'bob', tasks: 1, ownTasks: 0, busyShare: 19 / 40 },
        ],
      },
      ideal: { makespanMs: 20_000, meanWaitMs: 10_000 / 3, specialistShare: 1, verifiedShare: 1 },
    });
  });

  it('counts every slot of a PC, so that a mesh with several cannot seem faster than the scheduler', () => {
    const both = [0, 1].map(() => taskOf({ workMs: 10_000, attempts: [attempt(1, 'ada', 10, 10_010)] }));
    const schedules = compareSchedules(resultOf({ tasks: both, pcs: [pcOf('ada', { capacity: 2 })] }));
    expect([schedules?.actual.makespanMs, schedules?.ideal.makespanMs]).toEqual([10_010, 10_000]);
  });

  it('is empty if no task was worked on', () => {
    expect(compareSchedules(resultOf({ tasks: [taskOf({ state: 'cancelled', attempts: [] })] }))).toBeNull();
  });

  it('is in the report, with a row for each PC', () => {
    const result = resultOf({ tasks, pcs });
    const text = reportOf(summaryOf(optionsOf(), result), result);
    expect(text).toMatch(/to their specialist +50 % +100 %/);
    expect(text).toMatch(/high priority +11 s +0 ms/);
    expect(text).toMatch(/ada +backend +1 +1 +2 +1 +50 %/);
  });
});

describe('--pc', () => {
  it('takes a name, specialties and settings, and can be written back', () => {
    const pcs = ['tower:backend,testing:capacity=2,speed=1.5', 'laptop', 'studio::unfit'].reduce<readonly Pc[]>(
      (earlier, text) => parsePc(text, earlier),
      [],
    );
    expect(pcs).toEqual([
      pcOf('tower', { specialties: ['backend', 'testing'], capacity: 2, speed: 1.5 }),
      pcOf('laptop'),
      pcOf('studio', { lacks: 'tests' }),
    ]);
    expect(pcs.flatMap((pc) => parsePc(formatPc(pc)))).toEqual(pcs);
  });

  it.each([
    ['', /a name, specialties and settings/],
    ['tower:capacity=2', /such as tower:general:capacity=2/],
    ['tower:unfit', /such as tower:general:unfit/],
    ['tower:backend:speed=0', /a speed from 0.1 to 100/],
    ['tower:backend:cores=8', /capacity=N, speed=N or unfit/],
    ['ada', /differs more from ada/],
  ])('refuses %j', (text, message) => {
    expect(() => parsePc(text, [pcOf('ada')])).toThrow(message);
  });
});
