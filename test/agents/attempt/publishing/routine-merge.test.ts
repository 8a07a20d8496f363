// @module-tag slow
// @module-tag ci

import { expect, test } from 'vitest';
import type { Job } from '../../../../src/protocol/agent.ts';
import type { TaskBody } from '../../../../src/protocol/record.ts';
import { usePc } from '../../pc.ts';
import { type Files, jobFor, person } from '../../support.ts';

const pc = usePc();
const branch = 'peer/issue-7';
const source = { type: 'pull' as const, number: 12, url: 'u', branch, why: 'conflict' as const, threads: [] };
const agent =
  "for f in *.md *.txt; do grep -v '^[<=>]' $f > kept && cp kept $f; done; rm kept; git add -A; echo ran > agent.js";

const log = (...lines: readonly string[]): Files => ({
  'CHANGELOG.md': `# Log\n\n${[...lines, '- old'].join('\n')}\n`,
});
const list = (line: string): Files => ({ 'a.txt': `a\n${line}\n` });
const union = { '.gitattributes': '*.txt merge=union\n*.md merge=union\n' };
const fileOf = (path: string): string => person(pc.origin, 'show', `${branch}:${path}`);

/** The files of the common commit, and the changes of the pull request and of main. */
type Sides = readonly [ancestor: Files, ours: Files, theirs: Files];

function start([ancestor, ours, theirs]: Sides, job: Partial<Job> = {}, task: Partial<TaskBody> = {}) {
  pc.opensPullRequests();
  pc.personPushes(ancestor);
  pc.personPushes(ours, branch);
  person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', 'HEAD~1');
  pc.personPushes(theirs);
  return pc.start(agent, { ...jobFor(pc.task({ base: 'main', source, ...task })), ...job });
}

/** Returns who has resolved the conflict. */
async function resolve(...args: Parameters<typeof start>): Promise<'peer' | 'agent'> {
  const attempt = start(...args);
  await attempt.answered();
  person(pc.origin, 'merge-base', '--is-ancestor', 'main', branch);
  const hasAgentRun = person(pc.origin, 'ls-tree', '--name-only', branch).includes('agent.js');
  expect(attempt.reports.of('details').some(({ details }) => details.noAgent)).toBe(!hasAgentRun);
  expect(attempt.reports.of('details').some(({ details }) => details.noTurn)).toBe(!hasAgentRun);
  return hasAgentRun ? 'agent' : 'peer';
}

const newEntries: Sides = [log(), log('- ours'), log('- theirs')];

test.each<Partial<Job>>([{ spendableUsd: 0 }, { spendableUsd: 0, isUnfunded: true }])(
  'new entries of a change log are merged and checked without an agent or a comment, with %j',
  async (job) => {
    expect(await resolve(newEntries, job, { verify: 'grep -q theirs CHANGELOG.md' })).toBe('peer');
    expect(fileOf('CHANGELOG.md')).toBe('# Log\n\n- ours\n- theirs\n- old');
    expect(person(pc.origin, 'log', '-1', '--format=%B', branch)).toMatch(/Mesh-Verify: passed/);
    expect(pc.forge.replies).toEqual([]);
  },
);

test.each<readonly [string, Sides]>([
  ['has had it all along', [union, list('ours'), list('theirs')]],
  ['has just added it', [{}, list('ours'), { ...union, ...list('theirs') }]],
])('`merge=union` needs no agent if the base branch %s', async (_, sides) => {
  expect(await resolve(sides)).toBe('peer');
  expect(fileOf('a.txt')).toBe('a\nours\ntheirs');
});

const released = log('## 1.1', '');
const appended = { 'CHANGELOG.md': '# Log\n\n- old\n- ours\n' };

test.each<readonly [string, Sides]>([
  ['only the pull request has `merge=union`', [{}, { ...union, ...list('ours') }, list('theirs')]],
  ['another list conflicts too', [log(), { ...log('- ours'), ...list('- b') }, { ...log('- theirs'), ...list('- c') }]],
  ['a version was released', [log(), log('- ours'), released]],
  ['git would move the entry into a released version', [{ ...union, ...log() }, appended, released]],
])('an agent resolves the conflict if %s', async (_, sides) => {
  expect(await resolve(sides)).toBe('agent');
});

test('an agent repairs a routine merge whose checks fail', async () => {
  expect(await resolve(newEntries, {}, { verify: 'test -e agent.js || ! grep -q ours CHANGELOG.md' })).toBe('agent');
});

test('the log of a routine merge names no earlier attempt', async () => {
  const attempt = start(newEntries);
  await attempt.answered();
  expect(await attempt.log()).not.toContain('last turn in attempt');
});

test('the agent of a request finds the conflict in its files', async () => {
  const request = { source: { ...source, why: 'reviews', hasConflict: true } } as const;
  const attempt = start([{}, list('ours'), list('theirs')], {}, request);
  await attempt.answered();
  expect(fileOf('a.txt')).toBe('a\nours\ntheirs');
  expect(await attempt.log()).not.toContain('asking the agent for a fix');
});

test('a PC without funds leaves any other conflict to an agent', async () => {
  const { reports } = start([{}, list('ours'), list('theirs')], { spendableUsd: 0, isUnfunded: true });
  expect(await reports.wait('refused')).toMatchObject({ why: { needsAgent: true } });
});
