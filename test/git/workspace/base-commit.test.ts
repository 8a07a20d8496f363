// @module-tag slow

import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { readCommitSpecialists } from '../../../src/agents/specialists/read-specialists.ts';
import type { Workspace } from '../../../src/git/workspace/workspace.ts';
import type { TaskSource } from '../../../src/protocol/task/source.ts';
import { specialistFile } from '../../agents/specialists/files.ts';
import { person, personPushes, taskFor } from '../../agents/support.ts';
import { agent, requestFor, signal, useWorkspaces, workspacesIn } from '../support.ts';

const at = useWorkspaces();
const branch = 'peer/issue-7';
const source: TaskSource = {
  type: 'pull',
  number: 12,
  url: 'https://forge.example/12',
  branch,
  why: 'conflict',
  threads: [],
};
const withModel = (model: string): string => specialistFile('general', 'Work.', `model: ${model}\n`);
const inCheckout = (...args: readonly string[]) => person(join(at.folder, 'checkout'), ...args);

async function readModels({ target }: Workspace) {
  const { specialists, problems } = await readCommitSpecialists(await target.readBaseCommit(signal), at.folder);
  return [...specialists.map(({ model }) => model), ...problems.map(({ message }) => message)];
}

describe('the specialists of a pull request', () => {
  test('come through the links of the base commit, and not through those of its head', async () => {
    const checkout = join(at.folder, 'checkout');
    mkdirSync(join(checkout, 'config/agents'), { recursive: true });
    symlinkSync('config', join(checkout, '.claude'));
    const links = { 'a.md': '../../docs/a.md', 'out.md': join(checkout, 'a.txt'), loop: 'loop/deeper', again: '.' };
    for (const [name, target] of Object.entries(links)) symlinkSync(target, join(checkout, 'config/agents', name));
    personPushes(at.folder, { 'docs/a.md': withModel('haiku') });
    personPushes(at.folder, { 'docs/a.md': withModel('opus') }, branch);
    const models = await readModels(await at.open({ base: 'main', source }));
    expect(models).toEqual(['haiku', 'a link that leads out of the repository']);
  });

  test('come from the tip of its target branch if the two have no commit in common', async () => {
    personPushes(at.folder, { '.claude/agents/a.md': withModel('haiku') });
    inCheckout('checkout', '--quiet', '--orphan', 'unrelated');
    personPushes(at.folder, { '.claude/agents/a.md': withModel('opus') }, branch);
    const workspace = await at.open({ base: 'main', source: { ...source, why: 'reviews' } });
    expect(await readModels(workspace)).toEqual(['haiku']);
  });

  test('do not come from another branch that its saved work has merged', async () => {
    const base = personPushes(at.folder, { '.claude/agents/a.md': withModel('haiku') });
    personPushes(at.folder, { '.claude/agents/a.md': withModel('opus') }, 'peer/issue-8');
    inCheckout('reset', '--quiet', '--hard', base);
    personPushes(at.folder, { 'b.txt': 'b\n' }, branch);
    const first = await at.open({ base: 'main', source });
    agent(first, 'git merge -q --no-edit origin/peer/issue-8');
    const options = {
      hasSession: false,
      commit: null,
      isFinished: false,
      whileSuspended: <T>(read: () => Promise<T>) => read(),
    };
    const packed = (await first.packWork(options, signal)) ?? expect.unreachable();
    const savedWork = { base: first.base.commit, commit: packed.commit, file: packed.file, hasSession: false };
    const task = taskFor(at.origin, { base: 'main', source });
    const resumed = await workspacesIn(join(at.folder, 'other')).open(requestFor(at.origin, { task, savedWork }));
    expect((await resumed.target.getBaseline(signal)).commit).toBe(base);
    expect(await readModels(resumed)).toEqual(['haiku']);
  });
});
