import { expect, test } from 'vitest';
import { openForge } from '../../../src/forge/open.ts';
import { prepareWatch } from '../../../src/watch/intake/prepare-watch.ts';
import { name, Setup } from '../../forge/github/setup.ts';

test('issues that have the label already are counted, because they start nothing by themselves', async () => {
  await using setup = await Setup.start();
  const octokit = openForge(setup.env());
  const notes = async (options = {}): Promise<readonly string[]> =>
    (await prepareWatch(octokit, { ...name, label: 'agent', ...options }, null)).notes;
  expect(await notes()).toEqual(['created the label agent']);
  expect(await notes()).toEqual([]);
  setup.github.addIssue({ number: 7, title: 'Fix it', body: '' });
  setup.github.label(7, 'agent', 'anna');
  const [note = ''] = await notes();
  expect(note).toMatch(/^an open issue has the label already: .*--backlog/);
  expect(await notes({ backlog: true })).toEqual([]);
  const { watch } = await prepareWatch(octokit, { ...name, label: 'agent' }, null);
  // It is only changed.
  expect((await prepareWatch(octokit, { ...name, budgetUsd: 2 }, watch)).notes).toEqual([]);
});
