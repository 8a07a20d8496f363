import { expect, it } from 'vitest';
import { conversation, says, turn } from '../../support/messages-api/script.ts';
import { MessagesApi } from '../../support/messages-api/server.ts';
import { Scene, slug } from '../support.ts';

it("each command that leads to paid work says who pays, by the running peer's environment", async () => {
  await using api = await new MessagesApi(conversation([turn([says('It is right already.')])])).start();
  const env = { ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'sk-ant-billing' };
  await using scene = await Scene.start([{ name: 'alpha', env }], ['--executor', 'anthropic']);
  for (const args of [['watch'], ['submit', '7'], ['run', '8']]) {
    const { stderr } = await scene.peer('alpha').cli([...args, '--repo', slug]);
    expect(stderr, args[0]).toContain('On this PC, anthropic is paid by ANTHROPIC_API_KEY, for each API call.');
  }
  expect((await scene.peer('alpha').cli(['status'])).stdout).toMatch(/ PAID BY .*\nalpha .* anthropic +API key /);

  // With JSON logs, the peer prints no overview.
  await scene.peer('alpha').end('SIGTERM');
  const flags = ['--executor', 'anthropic', '--log-format', 'json', '--listen', '/ip4/127.0.0.1/tcp/0', '--no-mdns'];
  const { stderr } = await scene.peer('alpha').cli(['start', '--background', ...flags]);
  await scene.peer('alpha').cli(['stop']);
  expect(stderr).toContain('On this PC, anthropic is paid by ANTHROPIC_API_KEY');
});
