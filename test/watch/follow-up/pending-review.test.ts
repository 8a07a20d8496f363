import { expect, test } from 'vitest';
import { readLastMessage } from '../../../src/agents/prompt/last-message.ts';
import { openForge } from '../../../src/forge/open.ts';
import { PullRequestForge } from '../../../src/forge/pull-request-forge.ts';
import { buildReplies } from '../../../src/forge/text/replies.ts';
import { Followed, minute } from './followed.ts';

test('while the reviewer has a pending review, the answer goes to the conversation, and only once', async () => {
  await using followed = await Followed.start();
  const { github, pull } = followed;
  const ask = (body: string) =>
    github.discussion().comment({ pull, author: 'anna', body, path: 'a.txt', replyTo: null });
  const first = ask('Why?');
  const env = { GITHUB_API_URL: github.apiUrl, GITHUB_TOKEN: 'writer' };
  const forge = new PullRequestForge(openForge(env).repository({ owner: 'acme', name: 'widgets' }));
  const changes = { commit: followed.head(), files: [] };
  const replies = buildReplies({ threads: [first.id], url: 'u' }, readLastMessage('Because.'), 'e1', changes);
  const message = 'user_id can only have one pending review per pull request';
  github.plan('pulls/create-reply-for-review-comment', { type: 'answer', status: 422, message });
  for (const _ of ['the attempt', 'the next one']) await forge.postReplies(pull, replies);
  expect(followed.said()).toEqual([`About [this comment](#discussion_r${first.id}):\n\nBecause.`]);
  expect(github.discussion().comments).toHaveLength(1);

  const second = ask('And this?');
  await followed.look(3 * minute);
  expect(followed.tasks).toMatchObject([{ source: { threads: [second.id] } }]);
});
