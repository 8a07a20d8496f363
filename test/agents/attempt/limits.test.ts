// @module-tag slow

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Executor } from '../../../src/agents/executors/executor.ts';
import { noSandboxFactory } from '../../../src/sandbox/sandbox.ts';
import { withSharedAccess } from '../../../src/sandbox/sharing.ts';
import { usePc } from '../pc.ts';
import { jobFor } from '../support.ts';

const pc = usePc();

test('an agent whose tests start too many processes is told why they were stopped, and can fix it', async () => {
  const limits = { tasks: 100, memoryBytes: null };
  const sandboxes = await withSharedAccess(noSandboxFactory, { passEnv: [], allowPaths: [], limits }, {});
  const verify = '[ -e calm ] || { i=0; while [ $i -lt 200 ]; do sleep 300 & i=$((i+1)); done; wait; }';
  // The agent reads what it is told on standard input.
  const agent = 'echo b > b.txt; if grep "at most 100 are allowed"; then echo > calm; fi';
  const { published, job } = pc.start(agent, jobFor(pc.task({ verify })), { sandboxes });
  await published();
  expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt', 'calm']);
});

test('the checks have their own time, however little the agent has left', async () => {
  const executor: Executor = {
    name: 'late',
    sessionFormat: null,
    checkUsability: async () => ({ isUsable: true }),
    run: async ({ cwd }) => {
      await writeFile(join(cwd, 'b.txt'), 'b');
      return { type: 'finished', summary: null };
    },
  };
  const task = pc.task({ verify: 'sleep 0.3', limits: { wallMs: 1, idleMs: 600_000, budgetUsd: null } });
  const { published } = pc.start('', jobFor(task), { executor });
  expect(await published()).toMatchObject({ verified: true });
});
