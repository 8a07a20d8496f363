import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, inject, test } from 'vitest';
import { testHandover } from '../contracts/handover.ts';
import { describeInAMesh, type ModelSetup } from '../contracts/model-mesh.ts';
import { Scene } from '../e2e/support.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { codexTools } from '../support/agents/codex-tools.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { conversation, says, turn } from '../support/messages-api/script.ts';
import { responsesApi } from '../support/responses-api/server.ts';
import { claudeEnv, codexEnv } from './peer-env.ts';
import { versions } from './support.ts';

const [newest = ''] = versions;

const setup: ModelSetup = {
  executor: 'codex',
  api: responsesApi,
  tools: codexTools,
  env: codexEnv,
  sessionIn: (log) => /^session ([0-9a-f-]{36})$/m.exec(log)?.[1],
};

describeInAMesh(setup);

testHandover(setup, {
  program: inject('codexPaths')[newest] ?? '',
  logIn: (home, apiUrl) => {
    const provider = `name = "own"\nbase_url = "${apiUrl}"\nwire_api = "responses"\nenv_key = "CODEX_API_KEY"`;
    mkdirSync(join(home, '.codex'));
    writeFileSync(
      join(home, '.codex', 'config.toml'),
      `model = "some-model"\nmodel_provider = "own"\n[model_providers.own]\n${provider}\n`,
    );
    return {};
  },
  args: (prompt, resume) => ['exec', '--dangerously-bypass-approvals-and-sandbox', ...(resume ?? []), prompt],
  paste: (prompt, path) => ({
    args: ['exec', '--dangerously-bypass-approvals-and-sandbox', '--image', path],
    stdin: prompt,
  }),
});

test('Codex finishes on another PC what Claude Code has begun, when the Claude plan has ended everywhere', async () => {
  const resetsAtS = Math.ceil(Date.now() / 1_000) + 7_200;
  const work = conversation([turn([claudeTools.bash('echo half > half.txt; git add half.txt; git commit -qm Half')])]);
  await using claude = await messagesApi.start((call) =>
    call.turnsSoFar === 0 ? work(call) : messagesApi.refusals.usageLimit(resetsAtS),
  );
  await using openAi = await responsesApi.start(
    conversation([
      turn([says('I look at what is there.'), codexTools.bash('ls; echo rest > rest.txt')]),
      turn([says('Both halves are there.')]),
      // The peer asks about the new file beside Claude Code's commit.
      turn([codexTools.bash('git add rest.txt; git commit -qm Rest')]),
      turn([says('Both halves are committed.')]),
    ]),
  );
  const withClaude = { args: ['--executor', 'claude-code', '--checkpoint-every', '1s'], env: claudeEnv(claude.url) };
  const withCodex = { args: ['--executor', 'codex'], env: codexEnv(openAi.url) };
  await using scene = await Scene.start(
    [
      { name: 'alpha', ...withClaude },
      { name: 'beta', ...withClaude },
      { name: 'gamma', ...withCodex },
    ],
    [],
  );
  // It would take the task at once.
  await scene.peer('gamma').cli(['pause']);
  const id = await scene.submit('alpha');
  await scene.task('alpha', id, 'the end of the plan on both PCs', ({ attempts }) => {
    return attempts.filter(({ outcome }) => outcome === 'quota').length === 2;
  });
  await scene.peer('gamma').cli(['resume']);
  const done = await scene.done('alpha', id);
  expect(done.attempts.map(({ outcome }) => outcome)).toEqual(['quota', 'quota', 'done']);
  expect(done.attempts.at(-1)?.worker).toBe(scene.peer('gamma').id);
  expect(scene.filesAt(done.result?.commit ?? '')).toEqual(['greeting.txt', 'half.txt', 'rest.txt']);
  expect(scene.pullsFor(7)).toBe(1);
  expect(JSON.stringify(openAi.calls.at(-1)?.messages)).toContain('half.txt');
});
