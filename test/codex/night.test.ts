import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { ToolSpelling } from '../contracts/model-executor.ts';
import { Scene, slug } from '../e2e/support.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { codexTools } from '../support/agents/codex-tools.ts';
import { GiteaRepository } from '../support/gitea/repository.ts';
import { Gitea, lacksGitea } from '../support/gitea/server.ts';
import { Mesh } from '../support/mesh.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { broken, conversation, familyLimit, type Script, says, turn } from '../support/messages-api/script.ts';
import { responsesApi } from '../support/responses-api/server.ts';
import { waitFor } from '../support/wait.ts';
import { claudeEnv, codexEnv } from './peer-env.ts';

/** Commits one file that is named after the model, and is then done. */
const modelWith =
  (tools: ToolSpelling): Script =>
  (call) => {
    const work = tools.bash(`date +%N > ${call.model}.txt; git add -A; git commit -qm 'Add a note'`);
    return conversation([turn([work]), turn([says('The note is there.')])])(call);
  };

test.skipIf(lacksGitea)('twelve issues get through a night with an outage and a limit on Opus', async () => {
  // These headers make both agents give up without their minutes of retries.
  const outage = { ...broken(), headers: { 'x-should-retry': 'false', 'retry-after': '600' } };
  const resetsAtSeconds = Math.ceil(Date.now() / 1_000) + 5 * 86_400;
  let isDown = true;
  await using claude = await messagesApi.start((call) => {
    if (isDown) return outage;
    return call.model.includes('opus') && call.turnsSoFar > 0
      ? familyLimit(resetsAtSeconds)
      : modelWith(claudeTools)(call);
  });
  await using openAi = await responsesApi.start((call) => (isDown ? outage : modelWith(codexTools)(call)));
  await using gitea = new Gitea();
  await gitea.start();
  const repository = await GiteaRepository.create(gitea, { 'notes.txt': 'Notes\n' });
  const starts = [
    { name: 'desktop', args: ['--executor', 'claude-code'], env: claudeEnv(claude.url) },
    { name: 'laptop', args: ['--executor', 'codex'], env: codexEnv(openAi.url) },
  ];
  await using mesh = await Mesh.start(starts, gitea.envOf());
  const peer = mesh.peer('desktop');
  const until = <T>(what: string, find: () => Promise<T | undefined | false>): Promise<T> =>
    waitFor(
      what,
      () => delay(1_000).then(find),
      () => peer.status(),
    );
  const saysOn = async (issue: number, text: string) =>
    (await repository.comments(issue)).some(({ body }) => body.includes(text));
  await peer.json(['watch', '--repo', repository.url]);

  for (let number = 1; number <= 12; number += 1) {
    const issue = await repository.openIssue(`Add note ${number}`, 'One line is enough.');
    await (number <= 2 ? repository.comment(issue, '/peer --model opus') : repository.label(issue, 'peer'));
  }
  await until('both agents have met the outage', async () => {
    const { tasks } = await peer.status();
    const failed = tasks.flatMap(({ attempts }) => attempts.filter(({ why }) => why?.code === 'api-down'));
    return new Set(failed.map(({ worker }) => worker)).size === 2;
  });
  isDown = false;
  for (let count = 1; count <= 10; count += 1)
    await until(`${count} pull requests`, async () => (await repository.pulls()).length >= count);
  for (const issue of [1, 2])
    await until(`the advice on #${issue}`, () => saysOn(issue, '`/peer retry --model sonnet`'));

  const { tasks } = await peer.status();
  expect(tasks.filter(({ model }) => model === 'opus').map(({ state }) => state)).toEqual(['open', 'open']);
  expect(tasks.flatMap(({ attempts }) => attempts.map(({ outcome }) => outcome))).not.toContain('failed');
  const { stdout } = await peer.cli(['status']);
  expect(stdout).toMatch(/weekly limit: 50% left.*\n.*weekly opus limit: 0% left/);
  expect(stdout).toMatch(/its opus limit \(until .*`peer retry \w+ --model sonnet`/);

  const begun = tasks.find(({ attempts }) => attempts.some(({ why }) => why?.code === 'model-limit'));
  const issue = Number(begun?.key.split('#')[1]);
  await repository.comment(issue, '/peer retry --model sonnet');
  const moved = await until('the result of Sonnet', async () =>
    (await peer.status()).tasks.find(({ model, state }) => model === 'sonnet' && state === 'done'),
  );
  expect(moved.attempts.map(({ model }) => model)).toEqual([expect.stringContaining('sonnet')]);
  expect((await peer.cli(['diff', moved.id])).stdout).toMatch(/claude-opus.*\.txt/);
  expect(await repository.pulls()).toHaveLength(11);
  expect(await saysOn(issue, 'failed')).toBe(false);
});

test('a mesh with only Codex finishes a task for Opus, and says which model has run', async () => {
  await using openAi = await responsesApi.start(modelWith(codexTools));
  const starts = ['alpha', 'beta'].map((name) => ({ name, env: codexEnv(openAi.url) }));
  await using scene = await Scene.start(starts, ['--executor', 'codex']);
  const { stdout, stderr } = await scene.peer('alpha').cli(['submit', `${slug}#7`, '--model', 'opus', '--follow']);
  expect(stdout + stderr).toMatch(/model: gpt\S+ instead of opus/);
  expect(scene.pullsFor(7)).toBe(1);
});
