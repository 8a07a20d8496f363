import { copyFileSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { resolveRacyEntries } from '../../src/git/commit/staging/racy-index.ts';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { personPushes } from '../agents/support.ts';
import { agent, committed, show, useWorkspaces } from './support.ts';

const at = useWorkspaces();

const files = Object.fromEntries(
  ['kept', 'edited', 'copied', 'renamed', 'linked', 'staged', 'dated', 'packed'].map((name) => [
    `${name}.txt`,
    `${name}\n`,
  ]),
);

test('a change is found although the file has the same size, and is as old as the clone', async () => {
  personPushes(at.folder, { ...files, 'other.txt': 'OTHERS\n' });
  // Several times, because a second may end in between.
  for (let round = 0; round < 3; round += 1) {
    const workspace = await at.open();
    agent(
      workspace,
      `printf 'EDITED\\n' > edited.txt
       cp -p other.txt copied.txt
       printf 'RENAMED\\n' > new; mv new renamed.txt
       printf 'LINKED\\n' > new; ln -f new linked.txt; rm new
       printf 'first.\\n' > staged.txt; git add staged.txt; printf 'STAGED\\n' > staged.txt
       touch -r dated.txt time; printf 'DATED\\n' > dated.txt; touch -r time dated.txt; rm time
       printf 'first.\\n' > packed.txt; touch -d 2020-01-01 packed.txt; git add packed.txt
       printf 'PACKED\\n' > packed.txt; touch -d 2020-01-01 packed.txt`,
    );
    const commit = await committed(workspace);
    const changed = show(workspace, 'diff', '--name-only', workspace.base.commit, commit).split('\n');
    const names = ['copied', 'dated', 'edited', 'linked', 'packed', 'renamed', 'staged'];
    expect(changed).toEqual(names.map((name) => `${name}.txt`));
    expect(show(workspace, 'show', `${commit}:staged.txt`)).toBe('STAGED');
    expect(show(workspace, 'show', `${commit}:packed.txt`)).toBe('PACKED');
    await workspace.close(true);
  }
});

/** A new clone whose files are from the same second, and not from its end. */
async function openEarly(): Promise<{ readonly workspace: Workspace; readonly second: number }> {
  const workspace = await at.open();
  const times = ['edited.txt', 'kept.txt'].map((name) => statSync(join(workspace.clone, name)).ctimeMs / 1_000);
  const second = Math.floor(Math.min(...times));
  if (Math.max(...times) < second + 0.9) return { workspace, second };
  await workspace.close(true);
  return openEarly();
}

test.each([2, 3, 4])('git reads only files that may have changed since; index version %i', async (version) => {
  personPushes(at.folder, files);
  const { workspace, second } = await openEarly();
  const { clone } = workspace;
  if (version === 3) agent(workspace, 'echo > new; git add --intent-to-add new');
  if (version === 4) agent(workspace, 'git update-index --index-version 4');
  agent(workspace, "printf 'EDITED\\n' > edited.txt");
  const copy = join(at.folder, 'index-copy');
  copyFileSync(join(clone, '.git', 'index'), copy);
  utimesSync(copy, second + 0.99, second + 0.99);
  const sizes = (): readonly string[] => {
    const listed = agent(workspace, `GIT_INDEX_FILE='${copy}' git ls-files --debug edited.txt kept.txt`);
    return [...listed.matchAll(/size: (\d+)/g)].map(([, size = '']) => size);
  };
  await resolveRacyEntries(copy, clone, 20);
  // Version 4 stays as it is, so git reads all of them.
  expect(sizes()).toEqual(version === 4 ? ['7', '5'] : ['0', '5']);
  expect(statSync(copy).mtimeMs / 1_000 > second + 1).toBe(version !== 4);
});
