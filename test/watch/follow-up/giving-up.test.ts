// @module-tag slow
// @module-tag ci

import { expect, test } from 'vitest';
import { Followed, minute } from './followed.ts';

async function review(followed: Followed): Promise<void> {
  followed.github.discussion().review({ pull: followed.pull, author: 'anna', state: 'COMMENTED', body: 'Rename it.' });
  await followed.look(3 * minute);
}

test('a pull request says once that its budget is spent', async () => {
  await using followed = await Followed.start();
  followed.isBudgetSpent = true;
  for (const _ of ['first', 'second']) await review(followed);
  expect(followed.said()).toEqual([expect.stringContaining('has spent the budget for this pull request')]);
});

test('a pull request says once that it has had all its follow-ups', async () => {
  await using followed = await Followed.start();
  for (let count = 0; count < 22; count += 1) {
    await review(followed);
    followed.end(null);
  }
  expect(followed.tasks).toHaveLength(20);
  expect(followed.said()).toEqual([
    'This pull request has reached the limit of 20 follow-ups by agents. Make any further changes yourself.',
  ]);
});

test('a pull request says once that a thread gets no more replies, but only if somebody asks for one', async () => {
  await using followed = await Followed.start();
  const comment = (author: string, body: string, replyTo: number | null) =>
    followed.github.discussion().comment({ pull: followed.pull, path: 'a.txt', author, body, replyTo }).id;
  const thread = comment('anna', 'Rename it.', null);
  for (let count = 0; count < 5; count += 1) comment('mesh-bot', `No. <!-- issue-mesh: event ${count} -->`, thread);
  await followed.look(3 * minute);
  expect(followed.said()).toEqual([]);
  for (const _ of ['first', 'second']) {
    comment('anna', 'Rename it anyway.', thread);
    await followed.look(3 * minute);
  }
  expect(followed.said()).toEqual([expect.stringContaining('has replied 5 times in a thread on `a.txt`')]);
  expect(followed.tasks).toEqual([]);
});
