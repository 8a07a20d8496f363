import { expect, it } from 'vitest';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug, tokenOf } from '../support.ts';
import { examples, labeled, Webhooks } from '../webhooks.ts';

const agent = 'cat > /dev/null; echo hello > greeting.txt';

it('one person with their own token gets from a label to the merge, in a private repository on the free plan', async () => {
  const webhooks = await Webhooks.create();
  await using scene = await Scene.start(webhooks.starts().slice(0, 1), agent, {
    isOnFreePlan: true,
    people: {},
    tokens: [{ token: tokenOf('alpha'), login: 'acme', rights: 'write' }],
  });
  const { github } = scene;
  const tasks = async () => (await scene.status('alpha')).tasks;
  /** Any webhook about a pull request makes the PC poll. */
  const until = (what: string, condition: () => Promise<boolean> | boolean) =>
    waitFor(what, () => webhooks.send('alpha', examples['check_suite completed']).then(condition), tasks);
  const waitsFor = (wait: string) =>
    until(`the merge waits for: ${wait}`, async () =>
      (await tasks()).some(({ result }) => result?.pullRequest?.merge === wait),
    );
  const watched = await scene.peer('alpha').cli(['watch', '--repo', slug]);
  expect(watched.stdout + watched.stderr).not.toMatch(/auto-merge|rule/);
  await waitFor('the PC polls', async () => (await scene.status('alpha')).watches[0]?.poller);

  github.label(7, 'peer', 'acme');
  await webhooks.send('alpha', labeled(7, 'acme'));
  const { number, commit, body, author } = await waitFor('the pull request', () => github.pulls()[0], tasks);
  expect([author, body]).toEqual(['acme', expect.stringContaining('`/peer merge` approves its merge')]);
  await waitsFor('person');
  expect((await scene.peer('alpha').cli(['task', '7'])).stdout).toContain(
    'waits for you: merge the pull request, or comment',
  );

  const ci = { name: 'test', step: 'Run', log: '' };
  github.discussion().check(commit, [{ ...ci, conclusion: null }]);
  const base = scene.push('main', 'other.txt', 'More.\n');
  github.comment(number, 'acme', '/peer merge');
  await waitsFor('ci');
  github.comment(number, 'acme', 'Wait, do not merge yet.');
  github.discussion().check(commit, [{ ...ci, conclusion: 'success' }]);
  await waitsFor('consent');
  github.comment(number, 'acme', '/peer merge');
  await until('the merge', () => github.pulls()[0]?.state === 'merged');

  expect(scene.parentsOf('main')).toEqual([base, commit]);
  expect(github.comments(number).map(({ body }) => body)).toEqual([
    '/peer merge',
    'Wait, do not merge yet.',
    expect.stringContaining('the pull request needs a `/peer merge` after what acme has written'),
    '/peer merge',
  ]);
  const steps = (await tasks()).map(({ key }) => key).sort();
  expect(steps).toEqual([expect.stringContaining(`:recheck:${commit}-${base.slice(0, 12)}`), `github:${slug}#7`]);
  expect(github.violations()).toEqual([]);
});
