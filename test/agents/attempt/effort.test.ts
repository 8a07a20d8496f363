// @module-tag slow

import { expect, test } from 'vitest';
import { secrets } from '../../../src/base/secrets/secrets.ts';
import { name, Setup } from '../../forge/github/setup.ts';
import { GitCalls } from '../../support/git/git-calls.ts';
import { usePc } from '../pc.ts';
import { jobFor } from '../support.ts';

const pc = usePc();

/**
 * What a person waits for besides the agent's work, counted instead of timed. If a change needs more than the limits here,
 * find out whether somebody needs it: each git command takes a few milliseconds, and each question to a server a tenth of
 * a second.
 */
test('a small change costs no more git commands and questions than before', async () => {
  await using setup = await Setup.start();
  using calls = new GitCalls();
  pc.opensPullRequests();
  // Like each running peer, this one knows a secret, and looks for it in every commit.
  secrets.register('the key of this peer', 'k3y'.repeat(12));
  const costOf = async (number: number) => {
    const url = `https://github.com/acme/widgets/issues/${number}`;
    const task = pc.task({
      repository: { type: 'github', ...name },
      source: { type: 'issue', number, url, author: 'anna', labels: [] },
      nonce: `${number}`.repeat(16),
    });
    const attempt = pc.start('echo more >> a.txt; echo b > b.txt', jobFor(task), { forgeFor: () => setup.forge() });
    expect(await attempt.published()).toMatchObject({ pullRequest: { state: 'open' } });
    const all = calls.take();
    const asked = setup.github.requests.splice(0).map(({ operation }) => operation);
    return {
      commands: all.length,
      remote: all.filter((one) => one.includes(setup.github.serverUrl)).map((one) => one.split(' ')[0]),
      api: asked.filter((operation) => operation !== 'git').toSorted(),
      all,
    };
  };
  const remote = ['fetch', 'fetch', 'push'];
  // The rules of the task's branch and of its base, asked together, so that no agent works for a push that is refused.
  const rules = ['repos/get-branch-rules', 'repos/get-branch-rules'];
  const api = ['graphql', 'pulls/create', 'pulls/list', 'pulls/list', 'repos/get', 'repos/get', ...rules];
  const [first, next] = [await costOf(7), await costOf(8)];
  for (const { all, ...cost } of [first, next]) expect(cost, all.join('\n')).toMatchObject({ remote, api });
  expect(first.commands, first.all.join('\n')).toBe(28);
  expect(next.commands, next.all.join('\n')).toBe(24);
});
