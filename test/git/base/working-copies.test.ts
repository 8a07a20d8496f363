// @module-tag slow

import { existsSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { manyFiles } from '../../../src/git/base/base.ts';
import type { WorkingCopy } from '../../../src/git/base/working-copy.ts';
import {
  agent,
  check,
  committed,
  openWorkingCopy,
  requestFor,
  runAgent,
  signal,
  snapshotOf,
  TestWorkspaces,
  useWorkspaces,
} from '../support.ts';

const peer = useWorkspaces();

async function setUp(clone: string, workingCopy: WorkingCopy): Promise<void> {
  writeFileSync(join(clone, 'built.pyc'), 'by the setup');
  await workingCopy.save?.({ setup: null, lentFiles: [], hasRunCommands: true, signal });
}

test.each([false, true])(
  'a working copy of the agent’s commit has the base’s outputs (in place: %s)',
  async (isInPlace) => {
    const workspaces = new TestWorkspaces(peer.home, undefined, isInPlace);
    const workspace = await workspaces.open(requestFor(peer.origin), { hasBase: true });
    await setUp(workspace.clone, workspace.atStart.workingCopy);
    if (isInPlace) {
      await using second = await openWorkingCopy(workspace, await workspace.target.getBaseline(signal));
      await setUp(second.paths.clone, second.workingCopy);
    }
    agent(workspace, 'echo new > a.txt; echo by the agent > built.pyc; mkdir junk; touch junk/x');
    const at = await workspace.target.toWorkingCopyTarget(await snapshotOf(workspace), signal);
    for (const _ of ['first', 'again']) {
      await using opened = await openWorkingCopy(workspace, at);
      const { workingCopy, paths } = opened;
      expect(runAgent(paths.clone, 'git status --porcelain; cat a.txt built.pyc')).toBe('new\nby the setup');
      expect([existsSync(join(paths.clone, 'junk')), workingCopy.isTrusted, workingCopy.save]).toEqual([
        false,
        false,
        null,
      ]);
      writeFileSync(join(paths.clone, 'built.pyc'), 'by a check');
    }
    await workspace.close(true);
    await workspaces.bases.close();
  },
);

test('a repository without a base gets a fresh clone of the agent’s commit', async () => {
  const workspace = await peer.open();
  agent(workspace, 'echo new > a.txt');
  expect(await check(workspace, await committed(workspace), 'cat a.txt')).toBe('new\n');
  await workspace.close(true);
});

test('a base equals a fresh clone until the first command has run in it', async () => {
  const workspaces = new TestWorkspaces(peer.home);
  const seen: (boolean | undefined)[] = [];
  for (const hasRunCommands of [false, true, false, false]) {
    const workspace = await workspaces.open(requestFor(peer.origin), { hasBase: true });
    seen.push(workspace.atStart.workingCopy.built?.isPristine);
    await workspace.atStart.workingCopy.save?.({ setup: null, lentFiles: [], hasRunCommands, signal });
    await workspace.close(true);
  }
  await workspaces.bases.close();
  expect(seen).toEqual([undefined, true, false, false]);
});

test('a large, fresh clone becomes the base although its agent changes it at once', async () => {
  const origin = join(peer.folder, 'large');
  runAgent(
    peer.folder,
    `git init -q -b main large; cd large; mkdir lib; for n in $(seq ${manyFiles}); do echo $n > lib/$n; done
    echo '*.bat eol=crlf' > .gitattributes; echo a > a.bat; echo b > b.sh; chmod +x b.sh; ln -s b.sh link
    git add .; git -c user.name=a -c user.email=a@example.test commit -qm start`,
  );
  const describeFiles = 'git status --porcelain; ls -ld a.bat b.sh link | cut -c1-10; cat a.bat link lib/1 lib/999';
  const workspaces = new TestWorkspaces(peer.home);
  const first = await workspaces.open(requestFor(origin), { hasBase: true });
  const fresh = runAgent(first.clone, describeFiles);
  const { mtimeMs } = statSync(join(first.clone, 'lib/999'));
  await first.atStart.workingCopy.save?.({ setup: null, lentFiles: [], hasRunCommands: false, signal });
  const [id = ''] = readdirSync(join(peer.home, 'downloads'));
  expect(existsSync(join(peer.home, 'downloads', id, 'base.json'))).toBe(false);
  agent(first, 'echo changed | tee a.bat b.sh lib/1; rm link lib/999');
  await first.close(true);
  await workspaces.bases.close();

  const restarted = new TestWorkspaces(peer.home);
  const second = await restarted.open(requestFor(origin), { hasBase: true });
  {
    await using check = await openWorkingCopy(second, await second.target.getBaseline(signal));
    expect([second.atStart.workingCopy, check.workingCopy].map(({ built }) => built?.isPristine)).toEqual([true, true]);
    expect([second.clone, check.paths.clone].map((clone) => runAgent(clone, describeFiles))).toEqual([fresh, fresh]);
    expect(Math.abs(statSync(join(second.clone, 'lib/999')).mtimeMs - mtimeMs)).toBeLessThan(1);
  }
  await second.close(true);
  await restarted.bases.close();
});
