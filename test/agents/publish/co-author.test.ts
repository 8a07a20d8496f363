// @module-tag slow

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ClaudeCodeExecutor } from '../../../src/agents/executors/claude-code/executor.ts';
import { readClaudeCodeSettings } from '../../../src/agents/executors/claude-code/settings.ts';
import { meshIdentity } from '../../../src/git/commit/commit.ts';
import { asModel, usePc } from '../pc.ts';
import { writeFiles } from '../specialists/files.ts';
import { jobFor, personPushes, savedWork } from '../support.ts';

const pc = usePc();
const claude = 'Claude <noreply@anthropic.com>';
const commits = `touch b.txt; git add .; git commit -qm Add -m 'Co-Authored-By: ${claude}'`;
const off = { attribution: { commit: '' } };

test.each<[string, { coAuthor?: boolean; user?: object; repository?: object; model?: string }, string]>([
  ['nothing is set', {}, claude],
  ['coAuthor is false', { coAuthor: false }, ''],
  ["the user's attribution is off", { user: off }, ''],
  ['its older setting is off', { user: { includeCoAuthoredBy: false } }, ''],
  ["the repository's attribution is off", { repository: off }, ''],
  ['coAuthor overrides the attribution', { coAuthor: true, user: off }, claude],
  ['the attribution speaks for a person', { repository: { attribution: { commit: 'Reviewed-by: Ann' } } }, claude],
  ['another model does the work', { coAuthor: true, model: 'qwen3' }, ''],
])('the co-author if %s', async (_, { coAuthor, user = {}, repository = {}, model }, expected) => {
  writeFiles(pc.folder, { '.claude/settings.json': JSON.stringify(user) });
  personPushes(pc.folder, { '.claude/settings.json': JSON.stringify(repository) });
  const { isCoAuthorsModel, readAttribution } = new ClaudeCodeExecutor(readClaudeCodeSettings({ HOME: pc.folder }));
  const executor = Object.assign(asModel(commits), { isCoAuthorsModel, readAttribution });
  const identityFor = async () => ({ ...meshIdentity, creditsAgent: coAuthor });
  const task = pc.task();
  await pc.start(executor, jobFor(task), { identityFor, model: model ?? null }).published();
  expect(pc.trailerOf(task, 'Co-authored-by')).toBe(expected);
});

test.each([
  ['Claude', asModel(commits), 'true', claude],
  ['another agent', 'touch b.txt', asModel('true'), ''],
])(
  'finished work of %s keeps its credit if a PC with a different agent publishes it',
  async (_, author, other, expected) => {
    const task = pc.task();
    const { agents, reports, job } = pc.start(author, jobFor(task));
    await reports.wait('ready');
    agents.stop(job.run, 'moved');
    await reports.wait('stopped');
    const next = { ...jobFor(task, 2), saved: savedWork(task, reports.lastCheckpoint) };
    await pc.start(other, next, { home: join(pc.folder, 'other') }).published();
    expect(pc.trailerOf(task, 'Co-authored-by')).toBe(expected);
  },
);

test.each([
  ['has written it', "touch b.txt; git add .; git commit -qm Add -m 'Assisted-by: Claude Code'"],
  ['has not committed', 'touch b.txt'],
])("the user's own trailer replaces the co-author, once, if the agent %s", async (_, agent) => {
  writeFiles(pc.folder, { '.claude/settings.json': '{"attribution": {"commit": "Assisted-by: Claude Code"}}' });
  const { readAttribution } = new ClaudeCodeExecutor(readClaudeCodeSettings({ HOME: pc.folder }));
  const task = pc.task({ verify: 'true' });
  await pc.start(Object.assign(asModel(agent), { readAttribution }), jobFor(task)).published();
  expect([pc.trailerOf(task, 'Assisted-by'), pc.trailerOf(task, 'Co-authored-by')]).toEqual(['Claude Code', '']);
});

test('the attribution of a pull request’s head does not count', async () => {
  const branch = 'peer/issue-7';
  const setTrailer = (commit: string) => ({ '.claude/settings.json': JSON.stringify({ attribution: { commit } }) });
  pc.personPushes(setTrailer('Assisted-by: Claude Code'));
  pc.personPushes(setTrailer('Assisted-by: Nobody'), branch);
  const { readAttribution } = new ClaudeCodeExecutor(readClaudeCodeSettings({ HOME: pc.folder }));
  const task = pc.task({ source: { type: 'prompt', continues: { branch, pull: null } } });
  await pc.start(Object.assign(asModel('touch b.txt'), { readAttribution }), jobFor(task)).published();
  expect(pc.trailerOf(task, 'Assisted-by')).toBe('Claude Code');
});
