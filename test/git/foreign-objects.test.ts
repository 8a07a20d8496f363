// @module-tag slow

import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { makeRepository, person, useFolder } from '../agents/support.ts';
import { committed, requestFor, runAgent, signal, workspacesIn } from './support.ts';

/** An agent may know the id of an object that it cannot read. The peer can read it, and must not publish it. */
describe('an agent that refers to the objects of another repository on this PC', () => {
  const folder = useFolder();
  let workspace: Workspace;
  let foreign = '';
  let tree = '';

  beforeEach(async () => {
    const origin = makeRepository(folder.path);
    mkdirSync(join(folder.path, 'foreign'));
    foreign = join(makeRepository(join(folder.path, 'foreign'), { 'secret.txt': 'secret\n' }), 'objects');
    tree = person(join(foreign, '..'), 'rev-parse', 'main^{tree}');
    workspace = await workspacesIn(join(folder.path, 'home')).open(requestFor(origin));
  });

  const agent = (script: string): string => runAgent(workspace.clone, script);
  /** git writes it without checking that the tree exists. */
  const commitForeignTree = (): string =>
    agent(`who='x <x@localhost> 1700000000 +0000'
      commit=$(printf 'tree ${tree}\\nparent %s\\nauthor %s\\ncommitter %s\\n\\nx\\n' $(git rev-parse HEAD) "$who" "$who" |
        git hash-object -t commit -w --stdin --literally)
      echo $commit > .git/$(git symbolic-ref HEAD)`);
  const inPack = (): string => person(join(foreign, '..'), 'gc', '--quiet');

  const takesNothing = async (reason: RegExp): Promise<void> => {
    const message = expect.stringMatching(reason);
    await expect(workspace.commits.takeSnapshot(signal)).rejects.toMatchObject({ code: 'bad-result', message });
    await expect(
      workspace.packWork(
        { hasSession: false, commit: null, isFinished: false, whileSuspended: (read) => read() },
        signal,
      ),
    ).rejects.toMatchObject({ message });
    // The peer cannot tell whether there is work, so it keeps the clone.
    expect(existsSync((await workspace.close(false)) ?? '')).toBe(true);
  };

  test.each([
    ['alternates', () => `echo ${foreign} >> .git/objects/info/alternates`],
    ['alternates over http', () => `echo ${foreign} >> .git/objects/info/http-alternates`],
    [
      'alternates of alternates',
      () => `mkdir -p a/info; echo ${foreign} > a/info/alternates
      echo ../../a >> .git/objects/info/alternates`,
    ],
  ])('gets none of them by its clone’s %s', async (_, plant) => {
    commitForeignTree();
    agent(plant());
    await takesNothing(/cannot be read: .*tree/);
  });

  test.each<[string, () => string]>([
    [
      'all objects',
      () =>
        `cp -r ${foreign}/.. .git/moved; mv .git/objects .git/old; cp -rn .git/old/* ${foreign}/; ln -s ${foreign} .git/objects`,
    ],
    ['a folder of objects', () => `for one in ${foreign}/??; do ln -sfn $one .git/objects/\${one##*/}; done`],
    [
      'an object',
      () =>
        `for one in ${foreign}/??; do mkdir -p .git/objects/\${one##*/}; ln -sf $one/* .git/objects/\${one##*/}/; done`,
    ],
    ['the folder of packs', () => `${inPack()} rm -rf .git/objects/pack; ln -s ${foreign}/pack .git/objects/pack`],
    ['a pack', () => `${inPack()} ln -s ${foreign}/pack/pack-* .git/objects/pack/`],
  ])('gets none of them by a link in the place of %s', async (_, plant) => {
    commitForeignTree();
    agent(plant());
    await takesNothing(/something else in the place of a plain (file|folder)/);
  });

  test('can publish its own work if all new objects are in its clone', async () => {
    agent(`rm -r .git/objects/info; echo b > b.txt; git() { GIT_ALTERNATE_OBJECT_DIRECTORIES=$alt command git "$@"; }
      alt=$(echo ${folder.path}/home/mirrors/*/objects); git add b.txt; git commit -qm b`);
    const commit = await committed(workspace);
    expect(person(workspace.commits.find({ commit }).gitDir, 'show', `${commit}:b.txt`)).toBe('b');
  });
});
