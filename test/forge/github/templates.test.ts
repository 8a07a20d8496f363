// @module-tag slow

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useFolder } from '../../agents/support.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { Setup } from './setup.ts';

const folder = useFolder();
const common = { '.github/pull_request_template.md': '## Why (everywhere)\n' };

test.each([
  ['that of its owner', {}, '## Why (everywhere)'],
  ['its own', { 'docs/PULL_REQUEST_TEMPLATE.md': '## Why here\n' }, '## Why here'],
  // These are only offered, and they replace those of the owner.
  ['none, if it has several to choose from', { '.github/PULL_REQUEST_TEMPLATE/big.md': '## Big\n' }, null],
])('the template for pull requests of a repository is %s', async (_, files, template) => {
  const gitDir = makeBareRepository(join(folder.path, 'own.git'), { 'a.txt': 'a', ...files });
  const others = [{ name: '.github', gitDir: makeBareRepository(join(folder.path, 'common.git'), common) }];
  await using setup = await Setup.start({ gitDir }, undefined, Date.now, others);
  expect(await setup.forge().fetchPullTemplate()).toBe(template);
});

test('no work fails if GitHub does not show the templates', async () => {
  await using setup = await Setup.start({ gitDir: makeBareRepository(join(folder.path, 'own.git'), common) });
  for (const status of [502, 502, 502]) setup.github.plan('graphql', { type: 'answer', status });
  expect(await setup.forge().fetchPullTemplate()).toBeNull();
});
