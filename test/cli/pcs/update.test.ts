// @module-tag slow
// @module-tag ci

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { resolveTarball } from '../../../src/cli/update/source.ts';
import { CliRun, cleanEnv } from '../../support/cli.ts';
import { listenLocally } from '../../support/git/git-server.ts';
import { standIn } from '../../support/system/stand-in.ts';
import { waitFor } from '../../support/wait.ts';
import { CliWorld } from '../world.ts';

const folder = mkdtempSync(join(tmpdir(), 'update-source-'));
type Answer = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

let packed: Buffer;
let bytes: Buffer;

/** Gets a package with the npm of this machine, from a registry that answers as `answer` says. */
async function get(source: string, answer: Answer): Promise<Buffer> {
  using world = new CliWorld();
  await using server = await listenLocally(answer);
  const context = world.context(cleanEnv({ HOME: world.folder, npm_config_registry: server.origin }));
  return readFileSync(await resolveTarball(context, source, mkdtempSync(join(folder, 'got-'))));
}

/** A registry with one package, in its versions 1.0.0 and 1.1.0. */
const registry: Answer = async ({ url = '', headers }, response) => {
  if (url.endsWith('.tgz')) return void response.end(bytes);
  if (url !== '/sample') return void response.writeHead(404).end('{}');
  const integrity = `sha512-${createHash('sha512').update(packed).digest('base64')}`;
  const version = (number: string) => ({
    name: 'sample',
    version: number,
    dist: { integrity, tarball: `http://${headers.host}/sample-${number}.tgz` },
  });
  const versions = { '1.0.0': version('1.0.0'), '1.1.0': version('1.1.0') };
  response.end(JSON.stringify({ name: 'sample', 'dist-tags': { latest: '1.1.0' }, versions }));
};

const none: Answer = async (_, response) => void response.destroy();

beforeAll(async () => {
  const source = join(folder, 'sample');
  mkdirSync(source);
  writeFileSync(join(source, 'package.json'), '{"name": "sample", "version": "1.1.0"}');
  packed = await get(source, none);
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it('takes a package from a folder and from the npm registry', async () => {
  bytes = packed;
  expect(await get('sample@latest', registry)).toEqual(packed);
  expect(await get('sample@1.0.0', registry)).toEqual(packed);
});

it.each<readonly [string, string, Answer, RegExp]>([
  ['has no such version', 'sample@2.0.0', registry, /\(No matching version found for sample@2\.0\.0\.\)/],
  ['sends another file', 'sample@1.1.0', registry, /\(sha512-\S+ integrity checksum failed/],
  [
    'asks for a login',
    'sample@latest',
    async (_, response) => void response.writeHead(401).end('{}'),
    /\(401 Unauthorized/,
  ],
  ['does not answer', 'sample@latest', none, /\(request to http\S+ failed/],
])('says so if the registry %s', async (_, source, answer, message) => {
  bytes = Buffer.from('another file');
  await expect(get(source, answer)).rejects.toThrow(message);
});

it('leaves nothing in the state folder if a person interrupts it', async () => {
  const home = join(folder, 'interrupted');
  standIn(join(folder, 'bin'), 'npm', `touch '${folder}/began'; exec sleep 5`);
  const env = { PEER_HOME: home, PATH: `${join(folder, 'bin')}:${process.env.PATH}` };
  const run = new CliRun(['update', join(folder, 'sample')], env);
  await waitFor('npm to begin', () => existsSync(join(folder, 'began')));
  run.child.kill('SIGINT');
  await run.ended();
  expect(readdirSync(home).toSorted()).toEqual(['logs', 'mirrors', 'store', 'work']);
});
