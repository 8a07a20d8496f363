// @module-tag slow

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Executor } from '../../../src/agents/executors/executor.ts';
import { unpackChecks } from '../../../src/protocol/stored/result.ts';
import { noSandboxFactory } from '../../../src/sandbox/sandbox.ts';
import { withSharedAccess } from '../../../src/sandbox/sharing.ts';
import { usePc } from '../pc.ts';
import { jobFor } from '../support.ts';

const pc = usePc();

test('an agent whose tests start too many processes is told why they were stopped, and can fix it', async () => {
  const limits = { tasks: 100, memoryBytes: null };
  const sandboxes = await withSharedAccess(noSandboxFactory, { passEnv: [], allowPaths: [], limits }, {});
  // The tests of the base commit stay below the limit, so the change is to blame.
  const verify =
    '[ ! -e b.txt ] || [ -e calm ] || { i=0; while [ $i -lt 200 ]; do sleep 300 & i=$((i+1)); done; wait; }';
  // The agent reads what it is told on standard input.
  const agent = 'echo b > b.txt; if grep "at most 100 are allowed"; then echo > calm; fi';
  const { published, job } = pc.start(agent, jobFor(pc.task({ verify })), { sandboxes });
  await published();
  expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt', 'calm']);
});

describe.skipIf(process.platform !== 'linux')('tests that exceed the memory limit, which only Linux has', () => {
  const hog = `exec ${process.execPath} -e 'const all = Buffer.alloc(3e8, 1); setInterval(() => all, 1000)'`;

  async function check(oldTest: string, newTest: string) {
    const limits = { tasks: 4_096, memoryBytes: 0.2 * 1024 ** 3 };
    const sandboxes = await withSharedAccess(noSandboxFactory, { passEnv: [], allowPaths: [], limits }, {});
    pc.personPushes({ 'check.sh': oldTest });
    const agent = `echo b > b.txt; cat > check.sh <<'END'\n${newTest}\nEND`;
    const verify = { commands: { [pc.origin]: 'sh check.sh' }, maxFixes: 0 };
    const result = await pc.start(agent, jobFor(pc.task()), { sandboxes, verify }).published();
    return { ...result, rows: unpackChecks(result) };
  }

  test('are the failure of a change that leaks, and the result names the limit', async () => {
    const result = await check('echo ok 1', hog);
    expect(result).toMatchObject({ verified: false, rows: [{ result: 'failed', reason: 'memory-limit' }] });
    expect(result.testProblem).toBeUndefined();
  });

  test('are not run if the base commit exceeds the limit too', async () => {
    const result = await check(hog, hog);
    expect(result.verified).toBeUndefined();
    expect(result).toMatchObject({
      testProblem: { code: 'memory-limit', subject: '0.2 GiB' },
      rows: [{ result: 'not-run', reason: 'memory-limit' }],
    });
  });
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
