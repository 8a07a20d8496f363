import { join } from 'node:path';
import { describe, expect, inject, it } from 'vitest';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { git, makeBareRepository } from '../support/git/repository.ts';
import { Mesh } from '../support/mesh.ts';
import { type Reply, refusal, says, type Turn, turn } from '../support/messages-api/script.ts';
import { MessagesApi } from '../support/messages-api/server.ts';
import { claudePath } from './support.ts';

/** Each file in `test/` is a test, which passes if `a.c` contains its text. */
const files = {
  Makefile: '.PHONY: test\ntest:\n\t@for f in test/*; do grep -qf $$f a.c || exit 1; echo ok $$f; done\n',
  'a.c': 'sum\n',
  'test/sum': 'sum\n',
};

const commits = (command: string): Turn => turn([claudeTools.bash(`${command} && git add -A && git commit -qm Work`)]);

/** The first turn adds a test that also passes on the old code. */
async function work(secondTurn: readonly Turn[], afterwards: Reply = turn([says('Nothing else.')])) {
  const steps = [commits('echo fixed >> a.c && echo su > test/new'), turn([says('Fixed.')]), ...secondTurn];
  await using api = await new MessagesApi(({ tools }) =>
    tools.length > 0 ? (steps.shift() ?? afterwards) : turn([says('ok')]),
  ).start();
  await using mesh = await Mesh.start([{ name: 'alpha', args: ['--executor', 'claude-code'] }], {
    HOME: inject('emptyHome'),
    CLAUDE_CODE_PATH: claudePath,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'sk-ant-made-up-0123456789',
  });
  const [alpha, repo] = [mesh.peer('alpha'), makeBareRepository(join(mesh.folder, 'shop.git'), files)];
  const { id } = await alpha.json<{ id: string }>(['submit', '--prompt', 'Fix the sum', '--repo', repo]);
  const { result, attempts } = await alpha.done(id);
  const conversation = JSON.stringify(api.calls.findLast(({ tools }) => tools.length > 0)?.messages);
  expect([result?.verified, attempts.length]).toEqual([true, 1]);
  expect(conversation).toContain('Fix the sum');
  expect(conversation.split('changing nothing is right').length - 1).toBe(1);
  return { proof: result?.proof, test: git(repo, 'show', `${result?.branch}:test/new`) };
}

describe('new tests that also pass on the old code go back to the real Claude Code once', () => {
  it('publishes the better test', async () => {
    const found = await work([commits('echo fixed > test/new'), turn([says('The test now needs the fix.')])]);
    expect(found).toEqual({ proof: 'fails-without', test: 'fixed' });
  });

  const earlierWork = { proof: 'passes-without', test: 'su' };

  it('leaves a refactoring verified', async () => {
    expect(await work([turn([says('It is a refactoring.')])])).toEqual(earlierWork);
  });

  it('publishes the earlier work if the turn breaks the tests', async () => {
    expect(await work([commits('echo broken > test/new')])).toEqual(earlierWork);
  });

  it('publishes the earlier work if the agent fails', async () => {
    expect(await work([commits('echo fixed > test/new')], refusal(404, 'not_found_error', 'Not found'))).toEqual(
      earlierWork,
    );
  });
});
