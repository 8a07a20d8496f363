// @module-tag promise (a turn that has ended is never paid again)

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { says, stalledStream, turn, uses } from '../../support/messages-api/script.ts';
import { MessagesApi } from '../../support/messages-api/server.ts';
import { isLongRun } from '../../support/vitest/long-run.ts';
import { waitFor } from '../../support/wait.ts';
import { generalists, Scene, slug } from '../support.ts';

const firstMessage = 'Rebuild the index before you deploy.';

/** The model writes `firstWord`, repairs that, and reviews. It never answers its first repair or its first review. */
async function startModel(firstWord: string) {
  const answered: string[] = [];
  const held = new Set<string>();
  const api = await new MessagesApi(({ messages }) => {
    const all = JSON.stringify(messages);
    const subject = all.includes('# Review a change') ? 'review' : all.includes('is not ready') ? 'repair' : 'task';
    if (subject !== 'task' && !held.has(subject)) {
      held.add(subject);
      return stalledStream();
    }
    answered.push(subject);
    const [word, message] = subject === 'task' ? [firstWord, firstMessage] : ['hello', 'Repaired.'];
    const isAfterTool = JSON.stringify(messages.at(-1)).includes('tool_result');
    if (subject !== 'review' && !isAfterTool) return turn([uses('bash', { command: `echo ${word} > greeting.txt` })]);
    return turn([says(subject === 'review' ? 'NO REMARKS' : message)], { usage: { input: 100_000 } });
  }).start();
  return { api, answered, held, [Symbol.asyncDispose]: () => api.close() };
}

function startScene(api: MessagesApi, count: number, config: object): Promise<Scene> {
  const env = { ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'sk-ant-for-tests' };
  const starts = generalists.slice(0, count).map((start) => ({ ...start, env, config }));
  return Scene.start(starts, ['--executor', 'anthropic', '--sandbox', 'off']);
}

/** The first run of the checks never ends. */
async function submit(scene: Scene, ...flags: string[]) {
  const file = join(scene.mesh.folder, 'checking');
  const verify = `[ -e ${file} ] || { touch ${file}; sleep 600; }; grep -q hello greeting.txt`;
  const { id } = await scene
    .peer('alpha')
    .json<{ id: string }>(['submit', '--issue', '7', '--repo', slug, '--verify', verify, ...flags]);
  await waitFor('the checks', () => existsSync(file));
  return id;
}

/** Ends the worker once its checkpoint is stored. It comes back after another PC has taken over, if there is one. */
async function interrupt(scene: Scene, id: string, how: 'kill -9' | 'peer stop'): Promise<void> {
  const saved = await scene.task('alpha', id, 'a checkpoint', ({ attempts }) => {
    const attempt = attempts.at(-1);
    return attempt?.outcome === null && attempt.checkpoints.length > 0;
  });
  const worker = scene.peer(saved.worker ?? '');
  if (how === 'kill -9') await worker.end('SIGKILL');
  else await Promise.all([worker.ended(), worker.cli(['stop'])]);
  const next = scene.mesh.peers.find((peer) => peer !== worker) ?? worker;
  if (next === worker) await worker.start();
  const hasGoneOn = ({ attempts }: typeof saved): boolean => attempts.length > saved.attempts.length;
  await next.taskWhere(id, 'the next attempt', hasGoneOn);
  await scene.mesh.makeWhole();
  await scene.task('alpha', id, 'the next attempt', hasGoneOn);
}

const interruptions = [
  ['peer stop', 1],
  ['kill -9', 2],
  ['kill -9', 1],
  ['peer stop', 2],
] as const;
/** The first two cases have each way to stop, and each size of the mesh. */
const cases = isLongRun ? interruptions : interruptions.slice(0, 2);

it.each(cases)('%s during the checks, a repair and a review repeats no ended turn, with %d PCs', async (how, count) => {
  await using model = await startModel('hallo');
  await using scene = await startScene(model.api, count, { review: 'anthropic', maxFixes: 1 });
  const id = await submit(scene);
  await interrupt(scene, id, how);
  for (const subject of ['repair', 'review']) {
    await waitFor(`the ${subject}`, () => model.held.has(subject));
    await interrupt(scene, id, how);
  }
  const { result, attempts, costUsd } = await scene.done('alpha', id);
  expect(model.answered).toEqual(['task', 'task', 'repair', 'repair', 'review']);
  expect(result).toMatchObject({ verified: true, secondLook: { remarks: 0 } });
  expect(scene.github.pulls()).toMatchObject([{ body: expect.stringContaining(firstMessage) }]);
  // The last calls of the task, the repair and the review cost the same, and all other calls almost nothing.
  expect(Math.round((costUsd ?? 0) / (attempts.at(-1)?.review?.costUsd ?? 0))).toBe(3);
});

it('work whose last call has spent the budget is checked and published after a restart', async () => {
  await using model = await startModel('hello');
  await using scene = await startScene(model.api, 1, {});
  const id = await submit(scene, '--budget-usd', '0.1');
  await interrupt(scene, id, 'peer stop');
  const { result, costUsd } = await scene.done('alpha', id);
  expect([result?.verified, model.answered]).toEqual([true, ['task', 'task']]);
  expect(costUsd).toBeGreaterThan(0.1);
});
