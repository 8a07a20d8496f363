// @module-tag slow

import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openHome } from '../../src/peer/home/home.ts';
import { CliWorld } from './world.ts';

let world: CliWorld;
beforeEach(() => {
  world = new CliWorld();
});
afterEach(() => world[Symbol.dispose]());

const pem = generateKeyPairSync('rsa', { modulusLength: 2048 })
  .privateKey.export({ type: 'pkcs8', format: 'pem' })
  .toString();
const nowhere = { GITHUB_API_URL: 'http://127.0.0.1:9' };

const printed = (): string => [...world.stdout, ...world.stderr].join('\n');

test.each([
  ['a private key', pem, pem.slice(60, 80)],
  ['a token', `ghp_${'a1'.repeat(18)}`, 'a1a1'],
  ['a key without a known format', '0a1b2c3d'.repeat(5), '0a1b'],
  ['a password', 'hunter2-hunter2', 'hunter'],
])('%s in the wrong variable is not printed', async (_, secret, part) => {
  const wrong = [
    { GITHUB_APP_ID: '1', GITHUB_APP_PRIVATE_KEY_FILE: secret },
    { GITHUB_API_URL: secret, GITHUB_TOKEN: 'x' },
    { PEER_MESH_KEY: secret },
  ];
  for (const env of wrong) await world.run(['doctor'], { ...nowhere, ...env });
  await world.run(['start', '--check'], { LOG_LEVEL: secret });
  expect(printed()).not.toContain(part);
  expect(printed()).toContain('GITHUB_APP_PRIVATE_KEY_FILE is not an absolute path');
  expect(printed()).toContain('GITHUB_API_URL is not a valid URL');
  expect(printed()).toContain('LOG_LEVEL is not a level');
});

test('a value beside a name in passEnv is not printed', async () => {
  const { config } = await openHome({ PEER_HOME: world.home });
  // Test files share the known secrets of their process, so this name is in no file of secrets of another test.
  writeFileSync(config, '{"passEnv":["OWN_LOGIN=hunter2"]}');
  await world.run(['start', '--check']);
  expect(printed()).toContain('"passEnv": "OWN_LOGIN=…" is not valid: expected the name of an environment variable');
});

test('a join code is printed only by the command for it', async () => {
  await world.run(['init']);
  await world.run(['invite']);
  const code = world.stdout.at(-1) ?? '';
  expect(code).toMatch(/^im1-[\w-]{40,}$/);
  expect(await world.run(['join', code])).toBe(0);
  await world.run(['submit', '7', '--repo', code]);
  expect(world.stderr.at(-1)).toContain('"***" is not a repository');
});
