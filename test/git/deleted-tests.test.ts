import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findDeletedTests } from '../../src/git/commit/checks/deleted-tests.ts';
import type { CommitId } from '../../src/protocol/values/ids.ts';
import { makeRepository, person, useFolder } from '../agents/support.ts';

const folder = useFolder();

test('tests that a commit deletes are named, but not those that it edits or moves', async () => {
  makeRepository(folder.path, {
    'a.test.ts': "test('a', run);\ntest.skip('b', run);\n",
    'd_test.go': 'func TestD(t *testing.T) {}\n',
    'moved.test.ts': "test('moved', () => expect(1).toBe(1));\n",
    'src/contest.ts': 'export {};\n',
  });
  const repository = join(folder.path, 'checkout');
  const from = person(repository, 'rev-parse', 'HEAD') as CommitId;
  const write = (path: string, text: string): void => writeFileSync(join(repository, path), text);
  write('a.test.ts', "test('a', run);\ntest('b', run);\n");
  rmSync(join(repository, 'd_test.go'));
  rmSync(join(repository, 'src/contest.ts'));
  mkdirSync(join(repository, 'new'));
  person(repository, 'mv', 'moved.test.ts', 'new/moved.test.ts');
  person(repository, 'add', '--all');
  person(repository, 'commit', '--quiet', '-m', 'less');
  const to = person(repository, 'rev-parse', 'HEAD') as CommitId;
  expect(await findDeletedTests(from, to, { gitDir: join(repository, '.git') })).toEqual(['d_test.go']);
});
