// @module-tag slow

import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import { generatePlist, parsePlistScript } from '../../../src/cli/service/launchd.ts';
import { generateUnitFile, parseUnitScript } from '../../../src/cli/service/systemd.ts';
import { Pc } from './pc.ts';

const definitions = {
  systemd: ['.config/systemd/user/issue-mesh.service', generateUnitFile],
  launchd: ['Library/LaunchAgents/issue-mesh.plist', (script: string) => generatePlist(script, '/log')],
} as const;

/** Returns the file that defines the service. */
function installIn(pc: Pc, manager: keyof typeof definitions): string {
  const [name, textFor] = definitions[manager];
  const [file, script] = [pc.path(name), pc.path('first/service/start.sh')];
  for (const path of [file, script]) mkdirSync(dirname(path), { recursive: true });
  writeFileSync(script, '');
  writeFileSync(file, textFor(script));
  return file;
}

it.each(['systemd', 'launchd'] as const)('the %s service of another state folder stays', async (manager) => {
  await using pc = new Pc(manager);
  const file = installIn(pc, manager);
  const before = readFileSync(file, 'utf8');
  const refusal = { code: 2, stderr: expect.stringContaining(`belongs to the state folder ${pc.path('first')}`) };
  for (const command of ['install', 'uninstall']) expect(await pc.peer(['service', command])).toMatchObject(refusal);
  expect(await pc.status()).toMatchObject({ installed: false });
  expect(readFileSync(file, 'utf8')).toBe(before);

  symlinkSync(pc.path('first'), pc.path('link'));
  expect(await pc.peer(['service', 'uninstall'], { PEER_HOME: pc.path('link') })).toMatchObject({ code: 0 });
  expect(existsSync(file)).toBe(false);
});

it('a service whose state folder is gone can be removed from any other', async () => {
  await using pc = new Pc('systemd');
  const file = installIn(pc, 'systemd');
  rmSync(pc.path('first'), { recursive: true });
  expect(await pc.peer(['service', 'uninstall'])).toMatchObject({ code: 0 });
  expect(existsSync(file)).toBe(false);
});

it('in WSL, the service says how to keep WSL running', async () => {
  await using pc = new Pc('systemd');
  installIn(pc, 'systemd');
  const { stderr } = await pc.peer(['service', 'status'], { PEER_HOME: pc.path('first'), WSL_DISTRO_NAME: 'Ubuntu' });
  expect(stderr).toContain('instanceIdleTimeout=-1');
});

it('the script of a service is read back, whatever its path', () => {
  const path = '/home/me/a "b" 100% $HOME \\ <&lt;>/start.sh';
  expect([parseUnitScript(generateUnitFile(path)), parsePlistScript(generatePlist(path, '/log'))]).toEqual([
    path,
    path,
  ]);
});
