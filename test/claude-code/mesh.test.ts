import { readFileSync } from 'node:fs';
import { expect, inject, test } from 'vitest';
import { testHandover } from '../contracts/handover.ts';
import { describeInAMesh, type ModelSetup } from '../contracts/model-mesh.ts';
import { Scene } from '../e2e/support.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { conversation, says, turn } from '../support/messages-api/script.ts';
import { claudePath } from './support.ts';

const env = (apiUrl: string) => ({
  HOME: inject('emptyHome'),
  CLAUDE_CODE_PATH: claudePath,
  ANTHROPIC_BASE_URL: apiUrl,
});

const setup = {
  executor: 'claude-code',
  api: messagesApi,
  tools: claudeTools,
  env: (apiUrl, key) => ({ ...env(apiUrl), ANTHROPIC_API_KEY: key }),
  // Nothing of an invented login may reach Anthropic.
  planEnv: (apiUrl, token) => ({
    ...env(apiUrl),
    CLAUDE_CODE_OAUTH_TOKEN: token,
    HTTPS_PROXY: 'http://127.0.0.1:9',
    NO_PROXY: '127.0.0.1,localhost',
  }),
  sessionIn: (log) => /^session ([0-9a-f-]{36}) /m.exec(log)?.[1],
} satisfies ModelSetup;

describeInAMesh(setup);

testHandover(setup, {
  program: claudePath,
  logIn: () => ({ CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1', DISABLE_AUTOUPDATER: '1' }),
  args: (prompt, resume) => [
    '-p',
    prompt,
    ...(resume ?? []),
    '--permission-mode',
    'acceptEdits',
    '--allowedTools',
    'Bash',
  ],
  paste: (text, path) => {
    const source = { type: 'base64', media_type: 'image/png', data: readFileSync(path, 'base64') };
    const message = {
      role: 'user',
      content: [
        { type: 'text', text },
        { type: 'image', source },
      ],
    };
    return {
      args: '-p --input-format stream-json --output-format stream-json --verbose --permission-mode acceptEdits --allowedTools Bash'.split(
        ' ',
      ),
      stdin: `${JSON.stringify({ type: 'user', message })}\n`,
    };
  },
});

test('a session with a long tool result moves from a subscription to a key, and the work moves back', async () => {
  await using api = await messagesApi.start((call) => {
    const saved = /saved to: (\S+\.txt)/.exec(JSON.stringify(call.body))?.[1];
    const readSaved = turn([claudeTools.bash(`tail -n 1 ${saved} >> seen.txt`)]);
    const done = turn([says('Done.')]);
    return conversation([turn([claudeTools.bash('seq 40000')]), readSaved, done, readSaved, done, readSaved, done])(
      call,
    );
  });
  const starts = [
    { name: 'subscriber', env: setup.planEnv(api.url, 'sk-ant-oat01-of-ann') },
    { name: 'server', env: setup.env(api.url, 'sk-ant-of-ann') },
  ];
  await using scene = await Scene.start(starts, ['--executor', 'claude-code']);
  const [subscriber, server] = [scene.peer('subscriber'), scene.peer('server')];
  await server.cli(['pause']);
  let task = await subscriber.done(await scene.submit('subscriber'));
  for (const [worker, other] of [
    [server, subscriber],
    [subscriber, server],
  ] as const) {
    await other.cli(['pause']);
    await worker.cli(['resume']);
    task = await worker.done((await other.json<{ id: string }>(['answer', task.id, 'Read it again'])).id);
    expect(task.worker).toBe(worker.id);
  }
  expect(scene.fileAt(task.result?.commit ?? '', 'seen.txt')).toBe('40000\n'.repeat(3));
  // Claude Code takes no conversation from a key to a subscription without a person, so the last one is new.
  const turns = api.calls.filter(({ tools }) => tools.length > 0).map(({ turnsSoFar }) => turnsSoFar);
  expect(turns).toEqual([0, 1, 2, 3, 4, 0, 1, 2]);
});
