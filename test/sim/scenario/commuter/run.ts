import type { RunOptions, RunResult } from '../../result.ts';
import { CommuterDays } from './days.ts';
import { runHousehold } from './household.ts';

const days = 7;
const usualIssues = 21;

/**
 * The profile `commuter`: a week of a laptop that leaves home, and of PCs that stay there. A day lasts `durationMs`.
 * Labels, questions, answers and reviews arrive all the time.
 */
export const runCommuterWeek = (options: RunOptions): RunResult =>
  runHousehold(options, {
    pcRange: [2, 3],
    retiredShare: 0.3,
    live({ world, random, observers, repository, names }) {
      const { durationMs: dayMs } = options;
      const labels = random('labels');
      for (let issue = 0; issue < (options.tasks || usualIssues); issue += 1)
        world.queue.after(labels.between(0, days * dayMs), () => repository.label());
      const commute = new CommuterDays(world, random('days'), observers, names.slice(1), dayMs);
      for (let day = 1; day <= days; day += 1) {
        commute.beginDay();
        world.runFor(dayMs);
        options.onProgress?.(day / days, observers.history.ended);
      }
    },
  });
