import { expect, test } from 'vitest';
import { openForge } from '../../src/forge/open.ts';
import { Followed } from '../watch/follow-up/followed.ts';

test('a line comment that a list lacks is gone only if its own address answers 404', async () => {
  await using followed = await Followed.start();
  const { github, pull } = followed;
  const env = { GITHUB_API_URL: github.apiUrl, GITHUB_TOKEN: 'writer' };
  const { reviews } = openForge(env).repository({ owner: 'acme', name: 'widgets' });
  const { comments } = github.discussion();
  const comment = github.discussion().comment({ pull, author: 'anna', body: 'Why?', path: 'a.txt', replyTo: null });
  const listed = await reviews.listLineComments(pull);
  github.plan('pulls/list-review-comments', {
    type: 'first',
    run() {
      comments.pop();
      return async () => void comments.push(comment);
    },
  });
  expect([listed.length, await reviews.listLineComments(pull)]).toEqual([1, listed]);
  comments.pop();
  expect(await reviews.listLineComments(pull)).toEqual([]);
});
