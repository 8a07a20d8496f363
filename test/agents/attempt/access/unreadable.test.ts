// @module-tag slow

import { expect, test } from 'vitest';
import { usePc } from '../../pc.ts';

const pc = usePc();

// Root can read everything, so these tests prove more if another user runs them.
test.each([
  ['a folder that nobody may enter', 'mkdir d; echo 1 > d/f; chmod 0644 d', ['a.txt', 'd/f']],
  ['a file that nobody may read', 'echo 1 > f; chmod 000 f', ['a.txt', 'f']],
  [
    'only files and folders that nobody may read',
    'mkdir d; echo 1 > d/f; chmod 000 d/f d .git; chmod -R 000 .; true',
    ['a.txt', 'd/f'],
  ],
  ['a pipe in place of a file', 'rm a.txt; mkfifo a.txt; echo 1 > f', ['f']],
  ['a pipe beside its work', 'mkfifo p; echo 1 > f', ['a.txt', 'f']],
])('the work of an agent that leaves %s is published', async (_, command, files) => {
  const { published, job } = pc.start(command);
  await published();
  expect(pc.filesOf(job.task)).toEqual(files);
  expect(pc.clones()).toEqual([]);
});

test('pipes in place of git’s files do not hold up a checkpoint of a running agent', async () => {
  const pipes =
    'mkfifo .gitignore; mkdir d; mkfifo d/.gitattributes; git init -q n; rm n/.git/HEAD; mkfifo n/.git/HEAD';
  const { reports } = pc.start(`${pipes}; echo 1 > d/f; exec sleep 300`, undefined, { checkpointIntervalMs: 1_000 });
  const { checkpoint } = await reports.wait('checkpoint');
  expect(pc.filesSaved(checkpoint)).toEqual(['a.txt', 'd/f']);
});

test('an agent that removes its clone has failed', async () => {
  const { reports } = pc.start('rm -rf "$PWD"');
  expect(await reports.wait('failed')).toMatchObject({ final: false });
});
