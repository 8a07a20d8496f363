// @module-tag slow

import { expect, test } from 'vitest';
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
