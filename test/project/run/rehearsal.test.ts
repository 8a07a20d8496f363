// @module-tag slow

import { beforeEach, describe, expect, test, vi } from 'vitest';
import { Rehearsal } from '../../../src/project/run/rehearse.ts';
import { job, workflow } from '../support.ts';
import { lint, suite, useRepository } from './repository.ts';

const { verify, rehearse } = useRepository();

/** The baseline run's tests end with `ending` once the change's tests have run. Later runs pass, unless `a.c` has a bug. */
const projectWith = (ending: string) => ({
  ...suite,
  ...workflow({ lint: job([lint]) }),
  'run.sh': `if mkdir "$HOME/rehearsing"; then until [ -e "$HOME/tested" ]; do sleep 0.05; done; ${ending}; fi
    if grep -q bug a.c; then echo not ok 1; exit 1; fi; touch "$HOME/tested"; echo ok 1`,
});
const listTestRuns = (ran: readonly string[]) => ran.filter((line) => !line.startsWith('change: !'));

describe('a baseline run that is still testing when the checks start', () => {
  // A slow machine must not end the wait.
  beforeEach(() => {
    vi.spyOn(Rehearsal.prototype, 'stopAfter').mockReturnValue();
    return () => void vi.restoreAllMocks();
  });

  test('spares the count of the base commit, and starts no other job', async () => {
    const files = projectWith(':');
    const { type, ran } = await verify(files, { 'a.c': 'int a;' }, { rehearses: files });
    expect([type, listTestRuns(ran)]).toEqual(['passed', ['baseline: make test', 'change: make test']]);
    expect(await rehearse(files)).toEqual([`start: ${lint}`]);
  });

  test('keeps its pass if a later step of the same job is stopped', async () => {
    const hangsOnce = 'if mkdir "$HOME/rehearsing"; then sleep 600; fi # eslint';
    const files = { ...suite, ...workflow({ test: job(['make test', hangsOnce]) }) };
    const { type, ran } = await verify(files, { 'a.c': 'int a;' }, { rehearses: files });
    expect([type, ran.filter((line) => line.endsWith('make test'))]).toEqual([
      'passed',
      ['baseline: make test', 'change: make test'],
    ]);
  });

  test('shows that the change has lost a test', async () => {
    const files = projectWith('echo ok 0');
    expect((await verify(files, { 'a.c': 'int a;' }, { rehearses: files })).problem?.code).toBe('removed');
  });

  test('is forgotten if it fails', async () => {
    const files = projectWith('echo not ok 1; exit 1');
    const { ran, start } = await verify(files, { 'a.c': 'int a;' }, { rehearses: files });
    expect(listTestRuns(ran)).toEqual(['baseline: make test', 'change: make test', 'start: make test']);
    expect(Object.values(start.results).flatMap(({ steps }) => steps.map(({ type }) => type))).toEqual(['passed']);
  });

  test("is stopped if the change's tests fail", async () => {
    const files = projectWith(':');
    const { type, ran } = await verify(files, { 'a.c': 'bug' }, { rehearses: files });
    expect([type, ran.slice(1)]).toEqual(['failed', ['change: make test', 'start: make test', 'change: make test']]);
  });

  test('is stopped if the base branch has moved', async () => {
    const files = projectWith('sleep 600');
    const { ran } = await verify({ ...files, 'b.c': '' }, { 'a.c': 'int a;' }, { rehearses: files });
    expect(listTestRuns(ran)).toEqual(['baseline: make test', 'change: make test', 'start: make test']);
  });
});

test('a baseline run that takes longer than a new count gives way to that count', async () => {
  const files = projectWith('sleep 6000');
  const { type, ran } = await verify(files, { 'a.c': 'int a;' }, { rehearses: files });
  expect([type, listTestRuns(ran)]).toEqual([
    'passed',
    ['baseline: make test', 'change: make test', 'start: make test'],
  ]);
});
