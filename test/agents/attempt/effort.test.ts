// @module-tag slow
// @module-tag ci

import { expect, test, vi } from 'vitest';
import { launch } from '../../../src/base/processes/launcher.ts';
import { run } from '../../../src/base/processes/run.ts';
import { secrets } from '../../../src/base/secrets/secrets.ts';
import { name, Setup } from '../../forge/github/setup.ts';
import { sandboxesFor, whyNoSandbox } from '../../sandbox/support.ts';
import { GitCalls } from '../../support/git/git-calls.ts';
import { usePc } from '../pc.ts';
import { jobFor } from '../support.ts';

// Test files share their modules, and those that an earlier file has loaded would bypass the spies.
vi.hoisted(() => vi.resetModules());
vi.mock('../../../src/base/processes/launcher.ts', { spy: true });
vi.mock('../../../src/base/processes/run.ts', { spy: true });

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

test('a task in a sandbox, with a session and an output, starts no more programs than before', async ({ skip }) => {
  skip((await whyNoSandbox()) !== null);
  secrets.register('the key of this peer', 'k3y'.repeat(12));
  const sandboxes = await sandboxesFor(pc.home);
  const starters = [vi.mocked(launch), vi.mocked(run)];
  for (const starter of starters) starter.mockClear();
  const agent = 'echo b > b.txt; echo said > "$PEER_SESSION_DIR/log"; echo seen > "$PEER_OUTPUT_DIR/notes.txt"';
  await pc.start(agent, jobFor(pc.task()), { sandboxes }).published();
  const commands = starters
    .flatMap(({ mock }) => mock.calls.map(([file, args]) => `${file} ${args.join(' ')}`))
    // Some programs run once for each peer, and folders are removed in the background.
    .filter((command) => !/^(?:git --version|docker |podman |nice )/.test(command));
  const counts = Object.entries(Object.groupBy(commands, (command) => command.split(' ', 1).join()));
  expect(Object.fromEntries(counts.map(([name, all = []]) => [name, all.length])), commands.join('\n')).toEqual({
    git: 32,
    find: 3,
    mkfifo: 1,
  });
});
