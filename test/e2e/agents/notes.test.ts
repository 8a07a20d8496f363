import { afterAll, beforeAll, expect, it } from 'vitest';
import { waitFor } from '../../support/wait.ts';
import { letGo, untilLetGo } from '../held-agents.ts';
import { names, Scene, slug } from '../support.ts';
import { commented, untilNextSecond, Webhooks } from '../webhooks.ts';

/** Writes down what it is asked to say, and answers comments. */
const says = 'printf "%s" "$prompt" | grep -o "Say [a-z]*" >> said.txt; sed -i s/helo/hello/ greeting.txt';
const answers = `printf '%s' "$prompt" | sed -n 's/.*a line .REPLY \\([0-9]*\\). .*/REPLY \\1\\nIt says so now./p'`;

let scene: Scene;
let webhooks: Webhooks;
beforeAll(async () => {
  webhooks = await Webhooks.create();
  scene = await Scene.start(webhooks.starts(), `prompt=$(cat); ${untilLetGo(`${says}; ${answers}`)}`);
  scene.github.addIssue({ number: 12, title: 'Say hello' });
});
afterAll(() => scene[Symbol.asyncDispose]());

it('a comment and a command reach the agent that works, once, although several PCs hear of it', async () => {
  const alpha = scene.peer('alpha');
  const watched = await alpha.cli(['watch', '--repo', slug]);
  expect(watched, watched.stderr).toMatchObject({ code: 0 });
  const task = await scene.submit('alpha', 12);
  await scene.task('alpha', task, 'an agent works', ({ progress }) => progress?.text === 'working');
  await untilNextSecond();
  const body = '/peer Say hola too.';
  const id = scene.github.comment(12, 'acme', body);
  const payload = commented(12, id, 'acme', body);
  await Promise.all([...names, ...names].map((name) => webhooks.send(name, payload)));
  const story = () =>
    scene.task('beta', task, 'the note', ({ history = [] }) => history.some(({ event }) => event === 'note'));
  expect((await story()).history?.filter(({ event }) => event === 'note')).toMatchObject([
    { detail: 'acme: Say hola too.' },
  ]);
  const told = await scene.peer('gamma').cli(['retry', '12', 'Say', 'salut', 'as', 'well.']);
  expect(told, told.stderr).toMatchObject({ code: 0, stdout: `${task.slice(0, 8)}\n` });
  expect(told.stderr).toContain('passed on to the agent');
  const isDone = async (): Promise<boolean> => {
    letGo(scene.mesh);
    return (await scene.status('alpha')).tasks.some(({ id: one, state }) => one === task && state === 'done');
  };
  await waitFor('it is done', isDone);
  const [pull] = scene.github.pulls();
  expect(scene.github.pulls()).toHaveLength(1);
  expect(scene.fileAt(pull?.commit ?? '', 'said.txt')).toBe('Say hello\nSay hello\nSay hola\nSay salut\n');
  expect(scene.github.reactions()).toContain('eyes on a comment on #12 by mesh-bot');
  const replies = scene.github.comments(pull?.number ?? 0).map((comment) => comment.body);
  expect(replies).toEqual([expect.stringMatching(new RegExp(`issues/12#issuecomment-${id}\\):\\n\\nIt says so now.`))]);
  expect(pull?.body).not.toContain('REPLY');
  const late = await alpha.cli(['answer', '12', 'Say', 'ciao.']);
  expect(late, late.stderr).toMatchObject({ code: 0 });
  expect(await alpha.json(['task', late.stdout.trim()])).toMatchObject({ retryOf: task, round: 2 });
  expect(scene.github.violations()).toEqual([]);
});
