import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { describeChecks, describeVerdict } from '../../../src/agents/testing/verdict-text.ts';
import { learnDuration } from '../../../src/project/plan/allowance.ts';
import { conclude } from '../../../src/project/plan/plan.ts';
import { listSteps } from '../../../src/project/results.ts';
import { listCases } from '../cases.ts';
import { describeSuiteRuns, type PlanCase, readPlanInput, simulate } from './simulate.ts';

describe.each(listCases<PlanCase>(import.meta.dirname))('$name', ({ name, input: planCase }) => {
  test('has the expected runs and verdict', async () => {
    const input = simulate(await readPlanInput(planCase), planCase);
    const { verdict } = conclude(input);
    const runs = input.history.map(({ run, results }) => {
      const steps = listSteps(results).map((step) => (step.type === 'failed' ? `${step.name} (fails)` : step.name));
      return `${run.type.padEnd(10)}${steps.join(', ')}`;
    });
    const cutOff = input.pipeline.jobs.flatMap((job) => {
      const { cutOffAtMs, cutOffInTask } = learnDuration(job, input, 'this') ?? {};
      if (cutOffAtMs !== undefined) return `remembered as too slow: ${job.name}`;
      return cutOffInTask === undefined ? [] : `remembered as cut off: ${job.name}`;
    });
    const lines = [
      ...runs,
      '',
      ...describeSuiteRuns(input),
      '',
      ...describeChecks(verdict),
      ...cutOff,
      describeVerdict(verdict),
      '',
    ];
    await expect(lines.join('\n')).toMatchFileSnapshot(`cases/${name}.txt`);
  });

  test('has the same verdict if later runs end first', async () => {
    const input = await readPlanInput(planCase);
    const decide = (picks: readonly number[]) => {
      const { type, problem, proof, oldTests } = conclude(simulate(input, planCase, picks)).verdict;
      return { type, problem, proof, oldTests };
    };
    const expected = decide([]);
    for (const picks of await fc.sample(fc.array(fc.nat(5)), { numRuns: 10 }))
      expect(decide(picks), `${picks}`).toEqual(expected);
  });
});
