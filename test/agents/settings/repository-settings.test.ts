import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { readNamesWithOrigin } from '../../../src/agents/settings/origin-names.ts';
import { resolveRepositorySettings } from '../../../src/agents/settings/repository-settings.ts';
import { createTempFolder } from '../../../src/base/files/temp-folder.ts';
import { resolveAttemptSettings } from '../../../src/daemon/startup/start-options.ts';
import type { Config } from '../../../src/peer/home/config.ts';
import type { HostId } from '../../../src/protocol/values/ids.ts';
import type { RepositoryNames } from '../../../src/protocol/watching/repository-names.ts';
import { documentOf } from '../../daemon/settings/documents.ts';

const folderAt = (path: string) => ({ type: 'path', path, host: 'pc' as HostId }) as const;
const app = { type: 'github', owner: 'acme', name: 'app' } as const;

describe('the settings of a clone', () => {
  const names: RepositoryNames = [folderAt('/code/app'), app];
  const otherPcs = [documentOf('desktop', { verify: { 'acme/app': 'make all' } })];
  const resolve = (config: Config) => resolveRepositorySettings(names, { ...resolveAttemptSettings(config), otherPcs });

  it('are its own entry first, and then that of its origin', () => {
    const config = { verify: { 'acme/app': 'make check', '/code/app': 'make quick' }, setup: { 'acme/app': 'make' } };
    expect(resolve(config)).toMatchObject({ verify: 'make quick', setup: 'make', borrowedCommands: [] });
  });

  it('borrow the command that another PC has for its origin, unless this PC has one', () => {
    expect(resolve({}).borrowedCommands).toMatchObject([{ command: 'make all', pc: 'desktop' }]);
    expect(resolve({ verify: { 'acme/app': false } })).toMatchObject({ verify: false, borrowedCommands: [] });
  });
});

it('finds the names of a folder’s origin, if it has one', async () => {
  await using folder = await createTempFolder('clone-');
  const git = (...args: readonly string[]) => execFileSync('git', args, { cwd: folder.path });
  const former = { ...app, name: 'old' };
  const read = () => readNamesWithOrigin(folderAt(folder.path), {}, (one) => [one, former]);
  git('init', '--quiet');
  expect(await read()).toEqual([folderAt(folder.path)]);
  git('remote', 'add', 'origin', 'https://github.com/acme/app.git');
  expect(await read()).toEqual([folderAt(folder.path), app, former]);
});
