import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findWeakenedTests } from '../../src/git/commit/checks/weakened-tests.ts';
import type { CommitId } from '../../src/protocol/values/ids.ts';
import { makeRepository, person, useFolder } from '../agents/support.ts';

const folder = useFolder();

test('tests that a commit deletes or leaves out are named, also in other languages', async () => {
  makeRepository(folder.path, {
    'a.test.ts': "test('a', run);\ntest.skip('b', run);\n",
    'b.spec.js': "it('b', run);\n",
    'test_c.py': 'def test_c(): pass\n',
    'd_test.go': 'func TestD(t *testing.T) {}\n',
    'moved.test.ts': "test('moved', () => expect(1).toBe(1));\n",
    'src/contest.ts': 'export {};\n',
  });
  const repository = join(folder.path, 'checkout');
  const from = person(repository, 'rev-parse', 'HEAD') as CommitId;
  const write = (path: string, text: string): void => writeFileSync(join(repository, path), text);
  write('a.test.ts', "test('a', run);\ntest('b', run);\n");
  write('b.spec.js', "it.only('b', run);\n");
  write('test_c.py', '@pytest.mark.skip\ndef test_c(): pass\n');
  rmSync(join(repository, 'd_test.go'));
  rmSync(join(repository, 'src/contest.ts'));
  mkdirSync(join(repository, 'new'));
  person(repository, 'mv', 'moved.test.ts', 'new/moved.test.ts');
  person(repository, 'add', '--all');
  person(repository, 'commit', '--quiet', '-m', 'less');
  const to = person(repository, 'rev-parse', 'HEAD') as CommitId;
  expect(await findWeakenedTests(from, to, { gitDir: join(repository, '.git') })).toEqual({
    deletedFiles: ['d_test.go'],
    filesWithNewSkips: ['b.spec.js', 'test_c.py'],
  });
});
