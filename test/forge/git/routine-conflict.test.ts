import { join } from 'node:path';
import { expect, test } from 'vitest';
import { isConflictRoutine } from '../../../src/forge/git/routine-conflict.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { useFolder } from '../../agents/support.ts';
import { commitFiles, git, makeBareRepository } from '../../support/git/repository.ts';

const folder = useFolder();

const filesWith = (paths: readonly string[], entry: string) =>
  Object.fromEntries(paths.map((path) => [path, `# Unreleased\n\n${entry}- Old entry\n`]));

test.each([
  [['CHANGELOG.md'], true],
  [['united.txt'], true],
  [['CHANGELOG.md', 'todo.md'], false],
  [[], false],
])('a conflict in %j needs no agent: %s', async (paths, isRoutine) => {
  const url = makeBareRepository(join(folder.path, 'origin.git'), {
    ...filesWith(['CHANGELOG.md', 'united.txt', 'todo.md'], ''),
    '.gitattributes': 'united.txt merge=union\n',
  });
  const mergeBase = git(url, 'rev-parse', 'main') as CommitId;
  const head = commitFiles(url, 'work', { ...filesWith(paths, '- Ours\n'), 'a.js': '' }, ['main']) as CommitId;
  const tip = commitFiles(url, 'main', filesWith(paths, '- Theirs\n')) as CommitId;
  const remote = { url, authorization: null };
  expect(await isConflictRoutine(remote, { head, mergeBase }, tip, folder.path)).toBe(isRoutine);
});
