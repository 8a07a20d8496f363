import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { useVerify } from './support.ts';

const { pc, start } = useVerify();

/** Leaves only the system's own programs on the PATH, and adds these, which do nothing but end with an exit code. */
const before = process.env.PATH;
const has = (programs: Readonly<Record<string, number>>): void => {
  const folder = join(pc.folder, 'bin');
  mkdirSync(folder);
  for (const [name, code] of Object.entries(programs)) {
    writeFileSync(join(folder, name), `#!/bin/sh\nexit ${code}\n`);
    chmodSync(join(folder, name), 0o755);
  }
  process.env.PATH = `${folder}:/usr/bin:/bin`;
};
beforeEach(() => has({ python3: 1 }));
afterEach(() => {
  process.env.PATH = before;
});

const mustTest = { job: { mustTest: true } };
const executor = 'echo b > b.txt; echo paid';

describe('a PC that lacks what the tests need', () => {
  test.each([
    ['Python without pytest', { 'pytest.ini': '' }, undefined, 'pytest'],
    ['uv', { 'pytest.ini': '', 'uv.lock': '' }, undefined, 'uv run pytest'],
    ['Go', { 'go.mod': '' }, undefined, 'go test ./...'],
    ['the program of a given command', { 'a.txt': 'x' }, 'nosuchtool --all', 'nosuchtool --all'],
  ])('refuses before its agent costs anything, if another PC may have it: %s', async (_, files, verify, command) => {
    pc.personPushes(files);
    const { reports, log } = start({ executor, ...mustTest, ...(verify !== undefined && { body: { verify } }) });
    expect(await reports.wait('refused')).toEqual({ type: 'refused', why: { code: 'cannot-test', command } });
    expect(await log()).not.toContain('paid');
    expect(pc.clones()).toEqual([]);
  });

  test('does the work all the same if no other PC can, and the pull request says that nothing was tested', async () => {
    pc.personPushes({ 'pytest.ini': '' });
    const { reports, published } = start({ executor });
    await published();
    expect(pc.forge.pulls).toMatchObject([{ draft: false, body: expect.stringMatching(/Not verified: .*`pytest`/) }]);
    expect(await reports.wait('done')).toMatchObject({ cannotTest: { code: 'cannot-test', command: 'pytest' } });
  });

  test('reports a program that turns out to be missing when the tests run, so that the next task goes to another PC', async () => {
    const verify = 'cd . && nosuchtool';
    const { reports, published } = start({ executor, ...mustTest, body: { verify } });
    await published();
    expect(await reports.wait('done')).toMatchObject({ cannotTest: { code: 'cannot-test', command: verify } });
  });
});
