// @module-tag slow
// @module-tag ci

/** Faults in how the mesh reads workflow runs. They show that the rules for the time of a merge can fail. */
import { afterEach, expect, test, vi } from 'vitest';
import * as workflowRuns from '../../../../src/forge/github/checks/workflow-runs.ts';
import { anna } from '../forge.ts';
import { minuteMs } from '../world.ts';
import { playScript, runScript, type Script, until } from './script.ts';

afterEach(() => void vi.restoreAllMocks());

/** Anna approves a pull request as soon as it is open. */
const approveAtOnce: Script = async (world) => {
  world.person.file();
  await until(world, () => world.forge.openPulls().length > 0);
  const [pull = expect.unreachable()] = world.forge.openPulls();
  await world.pass(2_000);
  world.consent.note(world.forge.comment(pull.number, anna, '/peer merge'), pull);
  await world.pass(15 * minuteMs);
};

const settings = { hasWorkflow: true, demand: 'nothing' } as const;
const { toRunCheck } = workflowRuns;

test('a pull request that is approved at once is merged when its workflow has passed', async () => {
  const { decisions } = await playScript(approveAtOnce, settings);
  expect(decisions.filter(({ kind }) => kind === 'merge')).toHaveLength(1);
});

test.each<readonly [rule: number, fault: string, faulty: typeof toRunCheck]>([
  [20, 'only jobs count', () => null],
  [
    21,
    'a run never seems to finish',
    ({ run }, all) => toRunCheck({ run: { ...run, status: 'queued' }, jobs: [] }, all),
  ],
])('a planted fault breaks rule %i: %s', async (rule, _fault, faulty) => {
  vi.spyOn(workflowRuns, 'toRunCheck').mockImplementation(faulty);
  const { violations } = await runScript(approveAtOnce, settings);
  expect(violations).toContainEqual(expect.stringMatching(`^rule ${rule}:`));
});
