import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { fingerprintSetup, fingerprintTools } from '../../../src/project/run/setup/fingerprint.ts';
import type { ProjectSettings } from '../../../src/project/settings.ts';
import { useFolder } from '../../agents/support.ts';

const folder = useFolder();
afterEach(() => vi.unstubAllEnvs());

function fingerprintsWith(npmrc: string): Promise<readonly string[]> {
  for (const name of ['npm_config_userconfig', 'NPM_CONFIG_USERCONFIG']) vi.stubEnv(name, join(folder.path, 'npmrc'));
  vi.stubEnv('PATH', '');
  writeFileSync(join(folder.path, 'npmrc'), npmrc);
  const settings = { lend: {} } as ProjectSettings;
  return Promise.all([
    fingerprintSetup(settings, null, { name: 'Ann', email: 'ann@example.org' }),
    fingerprintTools(''),
  ]);
}

test('allowing install scripts outdates the cached install and the remembered failures', async () => {
  const before = await fingerprintsWith('');
  for (const fingerprint of await fingerprintsWith('allow-scripts=sharp')) expect(before).not.toContain(fingerprint);
});

test('a new token for npm outdates nothing', async () => {
  expect(await fingerprintsWith('_authToken=one')).toEqual(await fingerprintsWith('_authToken=two'));
});
