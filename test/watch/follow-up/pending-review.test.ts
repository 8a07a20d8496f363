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

test('a line comment that was drafted before the mesh replied in its thread, and submitted later, is a request', async () => {
  await using followed = await Followed.start();
  const { github, pull } = followed;
  const discussion = github.discussion();
  const onLine = { pull, author: 'anna', path: 'a.txt' };
  const first = discussion.comment({ ...onLine, body: 'Why?', replyTo: null });
  await followed.look(3 * minute);
  const drafted = discussion.comment({ ...onLine, body: 'Rename it, too.', replyTo: first.id });
  discussion.comments.pop();
  await followed.look(minute);
  followed.end(null);
  const body = 'Because.\n\n<!-- issue-mesh: event 0123456789abcdef -->';
  discussion.comment({ ...onLine, author: 'mesh-bot', body, replyTo: first.id });
  await followed.look(minute);
  const review = discussion.review({ pull, author: 'anna', body: '', state: 'COMMENTED' });
  discussion.comments.splice(1, 0, { ...drafted, review });
  await followed.look(3 * minute);
  expect(followed.tasks.map(({ key }) => key.split(':').at(-1))).toEqual([`${first.id}`, `${drafted.id}`]);
});

test('a line comment counts once its review is submitted', async () => {
  await using followed = await Followed.start();
  const { github, pull } = followed;
  const discussion = github.discussion();
  const review = discussion.review({ pull, author: 'anna', body: '', state: 'PENDING' });
  const { id } = discussion.comment({ pull, author: 'anna', path: 'a.txt', body: 'Rename it.', replyTo: null, review });
  await followed.look(3 * minute);
  await followed.look(3 * minute);
  expect(followed.tasks).toEqual([]);
  Object.assign(discussion.reviews[0] ?? {}, { state: 'COMMENTED' });
  await followed.look(24 * 60 * minute);
  expect(followed.tasks).toMatchObject([{ source: { threads: [id] } }]);
});
