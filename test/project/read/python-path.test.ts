import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { findProjects } from '../../../src/project/read/projects.ts';
import { type Texts, treeOf } from '../support.ts';

/** Runs the detected command with a `pytest` that only prints its search path. */
async function pythonPathOf(files: Texts, env: Texts = {}): Promise<string> {
  const [project] = await findProjects(treeOf({ 'pytest.ini': '', ...files }));
  const script = `pytest() { printf %s "$PYTHONPATH"; }; PWD=/shop; ${project?.suites[0]?.line}`;
  return execFileSync('/bin/sh', ['-c', script], { env, encoding: 'utf8' });
}

test.each<[string, Texts, string]>([
  ['has the project', { 'shop/__init__.py': '' }, '/shop'],
  ['has `src` first', { 'src/shop/calendar.py': '' }, '/shop/src:/shop'],
  ['lacks a `src` with a package named like a standard one', { 'src/calendar/__init__.py': '' }, '/shop'],
  ['lacks a `src` with such a module', { 'src/types.py': '' }, '/shop'],
  ['lacks a project with such a module', { 'email.py': '', 'src/shop.py': '' }, '/shop/src'],
  [
    'lacks a `src` that the tests import as a package, since its modules may be named like dependencies',
    { 'src/redis.py': '', 'tests/test_a.py': 'from src.redis import get' },
    '/shop',
  ],
])('PYTHONPATH %s', async (_, files, expected) => {
  expect(await pythonPathOf(files)).toBe(expected);
});

test('PYTHONPATH keeps what the job has set', async () => {
  expect(await pythonPathOf({}, { PYTHONPATH: 'lib' })).toBe('/shop:lib');
});
