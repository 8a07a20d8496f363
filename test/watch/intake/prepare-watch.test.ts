import { expect, test } from 'vitest';
import { openForge } from '../../../src/forge/open.ts';
import { prepareWatch } from '../../../src/watch/intake/prepare-watch.ts';
import { name, Setup } from '../../forge/github/setup.ts';

test('issues that have the label already are counted, because they start nothing by themselves', async () => {
  await using setup = await Setup.start();
  const octokit = openForge(setup.env());
  const notes = async (options = {}): Promise<readonly string[]> =>
    (await prepareWatch(octokit, { ...name, label: 'agent', ...options }, null)).notes;
  expect(await notes()).toEqual(['created the label agent', 'created the label agent:plan']);
  expect(await notes()).toEqual([]);
  setup.github.addIssue({ number: 7, title: 'Fix it', body: '' });
  setup.github.label(7, 'agent', 'anna');
  const [note = ''] = await notes();
  expect(note).toMatch(/^an open issue has the label already: .*--backlog/);
  setup.github.addIssue({ number: 8, title: 'Plan it', body: '' });
  for (const issue of [7, 8]) setup.github.label(issue, 'agent:plan', 'anna');
  expect(await notes()).toEqual([expect.stringMatching(/^2 open issues have/)]);
  expect(await notes({ backlog: true })).toEqual([]);
  const { watch } = await prepareWatch(octokit, { ...name, label: 'agent' }, null);
  // It is only changed.
  expect((await prepareWatch(octokit, { ...name, budgetUsd: 2 }, watch)).notes).toEqual([]);
});

test('a plan label that is too long for GitHub does not prevent the watch', async () => {
  await using setup = await Setup.start();
  const label = 'a'.repeat(50);
  await setup.repository().tracker.createLabel(label, '', 'ededed');
  setup.github.plan('issues/create-label', { type: 'answer', status: 422 });
  const { notes } = await prepareWatch(openForge(setup.env()), { ...name, label }, null);
  expect(notes).toEqual([expect.stringContaining(`has no label ${label}:plan`)]);
});

test('ignored checks stay until they are replaced, and must fit into the watch', async () => {
  await using setup = await Setup.start({ requiredChecks: ['test'], labels: ['peer', 'peer:plan'] });
  const server = openForge(setup.env());
  const { watch, notes } = await prepareWatch(server, { ...name, ignoredChecks: ['upload', 'test', 'upload'] }, null);
  expect(notes).toEqual(['main requires the check test, so that check still counts there']);
  expect((await prepareWatch(server, { ...name, budgetUsd: 2 }, watch)).watch.ignored).toEqual(['upload', 'test']);
  expect((await prepareWatch(server, { ...name, ignoredChecks: [] }, watch)).watch.ignored).toBeUndefined();
  const tooMany = prepareWatch(server, { ...name, ignoredChecks: ['é'.repeat(70), 'ü'.repeat(70)] }, watch);
  await expect(tooMany).rejects.toThrow(/--ignore-check need more than 256 bytes together/);
});
