// @module-tag slow

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import * as repairDiffs from '../../../src/forge/git/repair-diffs.ts';
import { GitError } from '../../../src/git/git.ts';
import { commitFiles } from '../../support/git/repository.ts';
import { branch, startWithPull } from '../watching/open-pull.ts';

const switchedOff = { 'tsconfig.json': '{ "strict": false }\n' };

describe.each([
  ['`/peer merge`', false],
  ['`--auto-merge`', true],
])('after %s', (_, isAutomatic) => {
  async function repairWith(...repairs: readonly Record<string, string | null>[]) {
    const mesh = await startWithPull({}, isAutomatic);
    if (!isAutomatic) await mesh.say('/peer merge');
    for (const files of repairs) {
      mesh.github.discussion().check(mesh.head(), [{ name: 'test', step: 'Run', log: 'no', conclusion: 'failure' }]);
      await mesh.settle();
      await mesh.clock.pass(1_000);
      commitFiles(mesh.bare, branch, files);
      mesh.endStep();
    }
    mesh.passCi();
    return mesh;
  }

  test('a repair that edits the settings of a check needs a person, also below a later repair', async () => {
    await using mesh = await repairWith(switchedOff, { 'fix.js': 'fix();\n' });
    expect(await mesh.reason()).toBe('edited-settings');
    expect(mesh.notices().at(-1)).toContain('the settings in `tsconfig.json`');
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('merged');
  });

  test('an edit that the next repair takes back is no warning', async () => {
    await using mesh = await repairWith(switchedOff, { 'tsconfig.json': null, 'fix.js': 'fix();\n' });
    expect(await mesh.reason()).toBe('merged');
  });

  test('a new dependency and a migration are merged, once git has compared them', async () => {
    const comparison = vi.spyOn(repairDiffs, 'fetchEditedSettings');
    onTestFinished(() => comparison.mockRestore());
    comparison.mockRejectedValueOnce(new GitError('network', 'no connection', '', null));
    await using mesh = await repairWith({
      'package.json': '{ "dependencies": { "left-pad": "1" } }\n',
      'migrations/002.sql': 'create table a ();\n',
    });
    expect(await mesh.reason()).toBe('forge-pending');
    await mesh.clock.pass(5 * 60_000);
    expect(await mesh.reason()).toBe('merged');
  });
});
