import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openInBrowser } from '../../src/cli/browser.ts';
import { cancel, initialState } from '../../src/protocol/state.ts';
import type { Draft } from '../../src/protocol/task/draft.ts';
import { type TaskKey, wallMs } from '../../src/protocol/values/ids.ts';
import { endedAs, FakeService, makeView } from '../peer/control/fake-service.ts';
import { testOnLinux } from '../support/system/linux.ts';
import { CliWorld } from './world.ts';

const issueUrl = 'https://github.com/acme/shop/issues/7';
const pullRequest = { number: 9, url: 'https://github.com/acme/shop/pull/9', state: 'open' } as const;
const result = { branch: 'peer/issue-8', commit: null, pullRequest, verified: true };
const done = endedAs({ type: 'done', result });
const cancelled = cancel(initialState, 'cancelled by a person', null, wallMs(1));
const source: Draft['source'] = { type: 'issue', number: 7, url: issueUrl, author: 'ann', labels: [] };
const prompt = makeView('a prompt');
const { number, url: pullUrl } = pullRequest;
const followUpSource: Draft['source'] = {
  type: 'pull',
  number,
  url: pullUrl,
  branch: 'peer/issue-8',
  why: 'checks',
  threads: [],
};
const followUp = makeView('more work', {}, { key: 'github:acme/shop!9:checks:1' as TaskKey, source: followUpSource });
const world = new CliWorld();

beforeAll(async () => {
  const views = [
    makeView('open', {}, { key: 'github:acme/shop#7' as TaskKey, source }),
    makeView('done', { state: done }, { key: 'github:acme/shop#8' as TaskKey, source }),
    makeView('again', { state: cancelled }, { key: 'github:acme/shop#8' as TaskKey, source, round: 2 }),
    prompt,
    followUp,
  ];
  await world.serve(new FakeService(...views));
});
afterAll(() => world[Symbol.asyncDispose]());

it.each([
  ['open 7', issueUrl],
  ['open 7 --print', issueUrl],
  ['open 8', pullRequest.url],
  ['open 7 --repo acme/shop', issueUrl],
  ['open --repo https://github.com/acme/shop 8', pullRequest.url],
  ['open acme/shop#7 --repo acme/tools', issueUrl],
  [`open ${pullRequest.url}`, pullRequest.url],
  [`open ${followUp.task.id}`, pullRequest.url],
])('without a terminal, `peer %s` prints the address', async (line, url) => {
  world.stdout.length = 0;
  expect(await world.run(line.split(' '))).toBe(0);
  expect(world.stdout).toEqual([url]);
});

it.each(['task', 'logs', 'diff', 'checkout', 'open', 'answer', 'cancel', 'retry', 'dismiss', 'adopt'])(
  '`peer %s 7 --repo` does not take the issue of another repository',
  async (command) => {
    expect(await world.run([command, '7', ...(command === 'answer' ? ['yes'] : []), '--repo', 'acme/tools'])).not.toBe(
      0,
    );
    expect(world.stderr.splice(0).join()).toContain('acme/tools#7');
  },
);

it('a task that has neither a pull request nor an issue cannot be opened, and the error says so', async () => {
  const short = prompt.task.id.slice(0, 8);
  expect(await world.run(['open', short])).toBe(1);
  expect(world.stderr).toEqual([`peer: ${short} has no pull request and no issue: see \`peer task ${short}\``]);
});

testOnLinux('the browser is opened only if there is a display', async () => {
  const opened = join(world.folder, 'opened');
  writeFileSync(join(world.folder, 'xdg-open'), `#!/bin/sh\necho "$1" > '${opened}'\n`, { mode: 0o755 });
  const env = { PATH: `${world.folder}${delimiter}${process.env.PATH}` };
  expect(await openInBrowser(issueUrl, env, false)).toBe(false);
  expect(existsSync(opened)).toBe(false);
  expect(await openInBrowser(issueUrl, { ...env, DISPLAY: ':0' }, false)).toBe(true);
  await expect.poll(() => readFileSync(opened, 'utf8')).toBe(`${issueUrl}\n`);
});
