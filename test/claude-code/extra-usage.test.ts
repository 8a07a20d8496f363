import { expect, inject, test } from 'vitest';
import { Scene, slug } from '../e2e/support.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { conversation, says, turn } from '../support/messages-api/script.ts';
import { MessagesApi } from '../support/messages-api/server.ts';
import { claudePath } from './support.ts';

const limit = { status: 'rejected', reset: Math.floor(Date.now() / 1_000) + 7_200, 'overage-status': 'allowed' };
const headers = Object.fromEntries(
  Object.entries(limit).map(([name, value]) => [`anthropic-ratelimit-unified-${name}`, String(value)]),
);
/** Each call costs $1. */
const billed = { headers, usage: { input: 0, output: 100_000 } };
const work = (turnCount: number, command: string) => [
  ...Array.from({ length: turnCount }, () => turn([claudeTools.bash(command)], billed)),
  turn([says('Done.')], billed),
];

async function start(api: MessagesApi, config: object = {}) {
  const env = {
    HOME: inject('emptyHome'),
    CLAUDE_CODE_PATH: claudePath,
    CLAUDE_CODE_OAUTH_TOKEN: 'sk-ant-oat01-of-ann',
    ANTHROPIC_BASE_URL: api.url,
    HTTPS_PROXY: 'http://127.0.0.1:9',
    NO_PROXY: '127.0.0.1,localhost',
  };
  return Scene.start([{ name: 'alpha', env, config }], ['--executor', 'claude-code']);
}

test('extra usage is named in the output and the status, and counts in `peer cost`', async () => {
  await using api = await new MessagesApi(conversation(work(1, 'echo hello > greeting.txt'))).start();
  await using scene = await start(api, { effort: 'low' });
  const alpha = scene.peer('alpha');
  const notice = /billed as extra usage.*planReservePercent/s;
  expect((await alpha.cli(['submit', '7', '--repo', slug, '--follow'])).stdout).toMatch(notice);
  expect((await alpha.cli(['status'])).stdout).toMatch(notice);
  expect(await alpha.json(['cost'])).toMatchObject({ costs: [{ costUsd: expect.closeTo(2) }] });
  expect(api.calls.at(-1)?.body).toMatchObject({ output_config: { effort: 'low' } });
});

test.for([
  { config: { planReservePercent: 1 }, outcome: 'quota', maxUsd: 9 },
  { config: { dailyBudgetUsd: 2 }, outcome: 'quota', maxUsd: 9 },
  { config: {}, outcome: 'failed', maxUsd: 15 },
])('with the settings $config, extra usage ends an attempt as $outcome', async ({ config, outcome, maxUsd }) => {
  await using api = await new MessagesApi(conversation(work(30, 'sleep 0.2'))).start();
  await using scene = await start(api, config);
  const id = await scene.submit('alpha');
  const { attempts } = await scene.task(
    'alpha',
    id,
    'the attempt has ended',
    (task) => task.attempts[0]?.outcome != null,
  );
  expect(attempts[0]).toMatchObject({ outcome, extraUsage: true });
  expect(attempts[0]?.costUsd).toBeGreaterThanOrEqual(1);
  expect(attempts[0]?.costUsd).toBeLessThanOrEqual(maxUsd);
});
