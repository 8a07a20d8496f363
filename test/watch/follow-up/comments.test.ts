import { expect, test } from 'vitest';
import { Setup } from '../../forge/github/setup.ts';
import { git } from '../../support/git/repository.ts';

test('a comment tells which lines it is about', async () => {
  await using setup = await Setup.start();
  git(setup.bare, 'branch', 'work', 'main');
  const pull = setup.github.openPull({ title: 'Work', head: 'work', base: 'main' });
  const places = [{ line: 5, start_line: 3 }, { line: 2, side: 'LEFT' }, {}, { subject_type: 'file' }] as const;
  for (const place of places) {
    setup.github.discussion().comment({ pull, path: 'a.txt', replyTo: null, author: 'ann', body: 'Why?', place });
  }
  const read = { comments: await setup.repository().reviews.listLineComments(pull) };
  expect(read).toMatchObject({
    comments: [
      { position: 'lines 3 to 5' },
      { position: 'line 2 before the change' },
      { position: 'lines that have changed since' },
      { position: 'the whole file' },
    ],
  });
});

test('every bot has a name that ends like those of apps, also Copilot, whose comments on lines do not', async () => {
  await using setup = await Setup.start();
  git(setup.bare, 'branch', 'work', 'main');
  const pull = setup.github.openPull({ title: 'Work', head: 'work', base: 'main' });
  for (const author of ['Copilot', 'rabbit[bot]', 'ann'])
    setup.github.discussion().comment({ pull, path: 'a.txt', replyTo: null, author, body: 'Why?' });
  const read = { comments: await setup.repository().reviews.listLineComments(pull) };
  expect(read).toMatchObject({ comments: [{ by: 'Copilot[bot]' }, { by: 'rabbit[bot]' }, { by: 'ann' }] });
});
