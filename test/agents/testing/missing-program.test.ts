// @module-tag slow

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { barePath } from '../../project/support.ts';
import { useVerify } from './support.ts';

const { pc, start } = useVerify();

const before = process.env.PATH;
beforeEach(() => {
  process.env.PATH = barePath(pc.folder);
});
afterEach(() => {
  process.env.PATH = before;
});

const mustTest = { job: { mustTest: true } };
const executor = 'echo b > b.txt; echo paid';

describe('a PC that lacks what the tests need', () => {
  test.each([
    ['Python without pytest', { 'pytest.ini': '' }, undefined, 'pytest'],
    ['uv', { 'pytest.ini': '', 'uv.lock': '' }, undefined, 'uv run pytest'],
    ['Go', { 'go.mod': '', 'a_test.go': '' }, undefined, 'go test ./...'],
    ['the program of a given command', { 'a.txt': 'x' }, 'nosuchtool --all', 'nosuchtool --all'],
  ])('refuses before its agent costs anything, if another PC may have it: %s', async (_, files, verify, command) => {
    pc.personPushes(files);
    const { reports, log } = start({ executor, ...mustTest, ...(verify !== undefined && { body: { verify } }) });
    const why = { code: 'cannot-test', command };
    expect(await reports.wait('refused')).toEqual({ type: 'refused', why, isBeforeAgent: true });
    expect(await log()).not.toContain('paid');
    expect(pc.clones()).toEqual([]);
  });

  test('does the work all the same if no other PC can, and the pull request says that nothing was tested', async () => {
    pc.personPushes({ 'pytest.ini': '' });
    const { reports, published } = start({ executor });
    await published();
    expect(pc.forge.pulls).toMatchObject([
      { isDraft: false, body: expect.stringMatching(/No test result: .*`pytest`/) },
    ]);
    expect(await reports.wait('done')).toMatchObject({ cannotTest: { code: 'cannot-test', command: 'pytest' } });
  });

  test('reports a program that turns out to be missing when the tests run, so that the next task goes to another PC', async () => {
    const verify = 'cd . && nosuchtool';
    const { reports, published } = start({ executor, ...mustTest, body: { verify } });
    await published();
    expect(await reports.wait('done')).toMatchObject({ cannotTest: { code: 'cannot-test', command: verify } });
  });
});
