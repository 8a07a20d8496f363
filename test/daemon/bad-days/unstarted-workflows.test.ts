// @module-tag slow

import { expect, test } from 'vitest';
import { commitFiles, git } from '../../support/git/repository.ts';
import { startWithOthersPull, updateBranch } from '../watching/open-pull.ts';

const minute = 60_000;
const file = '.github/workflows/ci.yml';
const workflow = (trigger: string): string => `name: CI\non: ${trigger}\n`;
type Files = Readonly<Record<string, string | null>>;

/** The workflow has run long ago, on another branch. The pull request has one head, and an approval. */
async function start(trigger = 'pull_request', change: Files = { 'src/a.js': 'a' }, hasRunBefore = true) {
  const mesh = await startWithOthersPull(false, {}, 'anna');
  commitFiles(mesh.bare, 'main', { [file]: workflow(trigger) });
  git(mesh.bare, 'update-ref', `refs/heads/${updateBranch}`, 'main');
  commitFiles(mesh.bare, updateBranch, change);
  if (hasRunBefore) mesh.github.discussion().workflowRun('a'.repeat(40), { id: 1, status: 'completed' });
  await mesh.say('/peer merge');
  /** Passes the mesh's own test of the pull request. */
  const decide = async () => {
    await mesh.settle();
    if (mesh.openStep()) mesh.endStep();
    return mesh.reason();
  };
  return { ...mesh, decide };
}
type Mesh = Awaited<ReturnType<typeof start>>;

test.each([
  ['runs', (mesh: Mesh) => mesh.passCi()],
  ['is accepted', (mesh: Mesh) => mesh.say('/peer merge')],
  ['is disabled', (mesh: Mesh) => mesh.github.discussion().disabledWorkflows.add(1)],
])('a workflow that has not started after five minutes is a warning, until it %s', async (_, end) => {
  await using mesh = await start('{ pull_request: { paths: ["src/**"] } }');
  expect(await mesh.decide()).toBe('checks-running');
  await mesh.clock.pass(5 * minute);
  expect(await mesh.decide()).toBe('check-missing');
  expect(mesh.notices().at(-1)).toMatch(/`CI` .* has not started/);
  await end(mesh);
  expect(await mesh.decide()).toBe('merged');
});

test('another check that has passed does not replace the workflow', async () => {
  await using mesh = await start();
  mesh.github.discussion().check(mesh.head(), [{ name: 'preview', log: null, conclusion: 'success' }]);
  await mesh.clock.pass(6 * minute);
  expect(await mesh.decide()).toBe('check-missing');
});

function amendMessage({ bare }: Mesh, message: string): void {
  const commit = git(bare, 'commit-tree', `${updateBranch}^{tree}`, '-p', 'main', '-m', message);
  git(bare, 'update-ref', `refs/heads/${updateBranch}`, commit);
}

test.each([
  ['Update\n\n\nskip-checks: true', 'merged'],
  ['Update\n\n\nskip-checks: true\n\nis now documented', 'check-missing'],
])('only the last trailer skips the workflows: %j', async (message, reason) => {
  await using mesh = await start();
  amendMessage(mesh, message);
  await mesh.clock.pass(minute);
  await mesh.decide();
  await mesh.say('/peer merge');
  await mesh.decide();
  await mesh.clock.pass(6 * minute);
  expect(await mesh.decide()).toBe(reason);
});

const manyFiles = Object.fromEntries(Array.from({ length: 300 }, (_, index) => [`src/${index}.js`, '']));

test.each<[string, Parameters<typeof start>, ((mesh: Mesh) => unknown)?]>([
  ['its path filter excludes the change', ['{ pull_request: { paths-ignore: ["src/**"] } }']],
  ['GitHub does not list all changed files', ['{ pull_request: { paths: ["src/**"] } }', manyFiles]],
  ['it has never run', ['pull_request', undefined, false]],
  ['the change deletes it', ['pull_request', { [file]: null }]],
  ['main has narrowed it since', [], (mesh) => commitFiles(mesh.bare, 'main', { [file]: workflow('push') })],
  [
    'the commit says [skip ci]',
    [],
    async (mesh) => {
      amendMessage(mesh, 'Update [skip ci]');
      await mesh.clock.pass(minute);
      await mesh.decide();
      await mesh.say('/peer merge');
    },
  ],
  ['the watch ignores it', [], (mesh) => Object.assign(mesh.watch, { ignored: ['CI'] })],
  [
    'its run was skipped',
    [],
    (mesh) => mesh.github.discussion().workflowRun(mesh.head(), { id: 2, status: 'completed', conclusion: 'skipped' }),
  ],
])('a workflow is not awaited if %s', async (_, options, prepare) => {
  await using mesh = await start(...options);
  await prepare?.(mesh);
  expect(await mesh.decide()).toBe('merged');
});
