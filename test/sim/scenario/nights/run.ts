import type { RunOptions, RunResult } from '../../result.ts';
import { runHousehold } from '../commuter/household.ts';
import { stepClockOf } from './clock-steps.ts';
import { NightsAndDays } from './days.ts';

const days = 2;
const usualIssuesPerDay = 6;
const steppedClockShare = 0.3;
const workMs = [40_000, 240_000] as const;

/**
 * The profile `nights`: an evening and two days of three to five PCs, which are all off at night. A day lasts `durationMs`. People
 * label and close issues, answer questions, cancel tasks, send notes and ask for changes. The PCs differ in their agents,
 * budgets and working hours, and the models have outages and limits. In some runs, one PC's clock is stepped,
 * or one PC has a test command that no other PC can run.
 */
export const runNights = (options: RunOptions): RunResult =>
  runHousehold(
    { ...options, workMs: options.workMs ?? workMs },
    {
      pcRange: [3, 5],
      retiredShare: 0,
      troubledDays: days,
      authorShare: 0.3,
      live(household) {
        const { world, observers, currentPcs } = household;
        const clocks = household.random('clock steps');
        if (clocks.chance(steppedClockShare)) stepClockOf(world, clocks.pick(currentPcs), clocks);
        const life = new NightsAndDays(household, options.durationMs);
        observers.add(life);
        const issues = Math.ceil(options.tasks / (days + 1)) || usualIssuesPerDay;
        life.runEvening(issues);
        for (let day = 1; day <= days; day += 1) {
          life.runDay(issues);
          options.onProgress?.(day / days, observers.history.ended);
        }
        life.switchAllOn();
      },
    },
  );
