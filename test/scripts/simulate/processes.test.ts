// @module-tag slow
// @module-tag ci

import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { run as start } from '../../../src/base/processes/run.ts';
import { run } from '../../sim/run.ts';
import { patientMs } from '../../support/wait.ts';

const script = fileURLToPath(new URL('../../../scripts/simulate-mesh.ts', import.meta.url));
const args = ['--seed', '11', '--profile', 'hostile', '--peers', '3', '--tasks', '4', '--minutes', '2'];

const simulate = (...more: readonly string[]) =>
  start(process.execPath, [script, ...args, ...more], { timeoutMs: patientMs });

it('the simulator gives the same trace for the same seed in every process, and another for another seed', async () => {
  const told = await Promise.all([simulate('--json'), simulate('--json'), simulate('--json', '--seed', '12')]);
  const [one, same, other] = told.map(({ stdout }) => JSON.parse(stdout).trace as unknown);
  const here = run({ seed: 11, profile: 'hostile', peers: 3, tasks: 4, durationMs: 120_000, traffic: true });
  expect([one, same]).toEqual([here.trace, here.trace]);
  expect(other).not.toBe(here.trace);
});

it('the simulator describes wrong usage, and exits with 2', async () => {
  const { exitCode, stdout, stderr } = await simulate('--profile', 'mad');
  expect(stderr.split('\n')).toEqual([expect.stringContaining('expected one of calm, distant, rough, hostile')]);
  expect([exitCode, stdout]).toEqual([2, '']);
});

it("the README's command tells of bids by specialists, a lease and a failover", async () => {
  const readme = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8');
  const [, line = ''] = /`npm run simulate -- ([^`]+)`/.exec(readme) ?? [];
  const { stdout } = await start(process.execPath, [script, ...line.split(' ')], { timeoutMs: patientMs });
  const [, story] = stdout.split('\n\n');
  for (const pattern of [/bids, best first: \w+ \((?!general)/, /lease/, /the leader gives up/, /gets the task next/])
    expect(story).toMatch(pattern);
});
