import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { waitFor } from '../../support/wait.ts';
import { beginWork, cloneIn } from '../person.ts';
import { Scene, slug } from '../support.ts';
import { commented, examples, labeled, Webhooks } from '../webhooks.ts';

const steps = Array.from({ length: 200 }, (_, index) => `Step ${index}: 改 the greeting 🙂, and test it.`);

/** It ignores the request to change nothing, and writes no QUESTION line. Its session counts its runs. */
const agent = `
prompt=$(cat); echo once >> "$PEER_SESSION_DIR/runs"; run=$(grep -c . "$PEER_SESSION_DIR/runs")
case "$prompt" in
  *'Plan first'*)
    echo early > committed.txt; git add committed.txt; git commit -qm 'Too early'; echo early > loose.txt
    echo "Plan $run"; seq -f 'Step %g: 改 the greeting 🙂, and test it.' 0 199
    case "$prompt" in *'Be brief'*) echo 'Briefly.' ;; esac ;;
  *) printf '%s\\n' "$prompt" > prompt.txt; echo "$run" > runs.txt; echo fixed ;;
esac`;

let scene: Scene;
let webhooks: Webhooks;
beforeAll(async () => {
  webhooks = await Webhooks.create();
  scene = await Scene.start(webhooks.starts().slice(0, 2), agent);
  scene.github.addIssue({ number: 9, title: 'Handed over' });
});
afterAll(() => scene[Symbol.asyncDispose]());

const taskOf = (name: string, id: string) => scene.peer(name).json<TaskJson>(['task', id]);

const whenStatus = (name: string, issue: number, round: number, status: string): Promise<TaskJson> =>
  waitFor(
    `round ${round} of #${issue} is ${status}`,
    async () => {
      const tasks = await scene.peer(name).json<TaskJson[]>(['tasks']);
      return tasks.find((task) => task.key.endsWith(`#${issue}`) && task.round === round && task.status === status);
    },
    () => scene.status(name),
  );

async function run(name: string, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await scene.peer(name).cli(args);
  expect(code, stderr).toBe(0);
  return stdout;
}

it('presents whole plans until one is approved, and publishes nothing from before that', async () => {
  await run('beta', 'pause');
  await run('alpha', 'submit', '7', '--repo', slug, '--plan');
  const first = await whenStatus('beta', 7, 1, 'needs-answer');
  expect(first.plan).toBe(['Plan 1', ...steps].join('\n'));
  expect(await run('beta', 'task', '7')).toContain(steps.map((step) => `| ${step}`).join('\n'));
  expect(first.history.map(({ event }) => event)).not.toContain('plan');

  await run('beta', 'resume');
  await run('alpha', 'pause');
  await run('beta', 'answer', '7', 'Yes, I approve. Be brief.');
  const second = await whenStatus('alpha', 7, 2, 'needs-answer');
  expect(second.plan).toBe(['Plan 2', ...steps, 'Briefly.'].join('\n'));
  expect(Object.keys(scene.branches())).toEqual(['main']);
  const stale = await scene.peer('alpha').cli(['answer', first.id, '--approve']);
  expect(stale).toMatchObject({ code: 1, stderr: expect.stringContaining('no plan of this task waits') });

  await run('alpha', 'resume');
  await scene.peer('alpha').end('SIGTERM');
  await scene.peer('alpha').start();
  expect((await taskOf('alpha', second.id)).plan).toBe(second.plan);
  await run('alpha', 'answer', '7', 'approve');
  const commit = (await whenStatus('alpha', 7, 3, 'in-review')).result?.commit ?? '';
  expect(scene.filesAt(commit)).toEqual(['greeting.txt', 'prompt.txt', 'runs.txt']);
  expect(scene.fileAt(commit, 'runs.txt')).toBe('3\n');
  expect(scene.fileAt(commit, 'prompt.txt')).toContain(`<plan>\n${second.plan}\n</plan>`);
  expect(scene.fileAt(commit, 'prompt.txt')).not.toContain('Plan 1');
});

it('keeps the commits that a person handed over', async () => {
  const cwd = beginWork(cloneIn(scene.mesh.folder, scene));
  const { code, stderr } = await scene.peer('alpha').cli(['submit', '9', '--here', '--plan'], { cwd });
  expect(code, stderr).toBe(0);
  await whenStatus('alpha', 9, 1, 'needs-answer');
  await run('alpha', 'answer', '9', '--approve', 'Go on.');
  const commit = (await whenStatus('alpha', 9, 2, 'in-review')).result?.commit ?? '';
  expect(scene.filesAt(commit)).toEqual(['greeting.txt', 'lexer.txt', 'parser.txt', 'prompt.txt', 'runs.txt']);
});

it('starts with the label peer:plan, shows the plan on the issue, and takes only `/peer approve` for approval', async () => {
  const { github } = scene;
  await run('alpha', 'watch', '--repo', slug);
  github.label(8, 'peer:plan', 'acme');
  const label = { ...examples['issues labeled'].label, name: 'peer:plan' };
  // If both PCs submit the issue, one task ends as a duplicate. The comments are for the other one.
  await Promise.all(['alpha', 'beta'].map((name) => webhooks.send(name, { ...labeled(8, 'acme'), label })));
  const comment = async (body: string): Promise<void> => {
    // GitHub's times have whole seconds, and nobody answers within the second of the plan.
    await delay(1_000);
    await webhooks.send('beta', commented(8, github.comment(8, 'acme', body), 'acme', body));
  };
  const whenPosted = (title: string) =>
    waitFor(
      `the issue shows ${title}`,
      async () => github.comments(8).find(({ body }) => body.includes(title)),
      () => github.comments(8).map(({ body }) => body.slice(0, 300)),
    );
  const notice = await whenPosted('Plan 1');
  expect(notice.body).toContain('`/peer approve`');
  expect(notice.body).toContain(steps.join('\n'));
  await comment('/peer approve it if you think that it is good');
  await whenPosted('Plan 2');
  expect(scene.pullsFor(8)).toBe(0);
  await comment('/peer Approve');
  const commit = (await whenStatus('alpha', 8, 3, 'in-review')).result?.commit ?? '';
  expect(scene.filesAt(commit)).toEqual(['greeting.txt', 'prompt.txt', 'runs.txt']);
});
