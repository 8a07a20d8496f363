import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { FakeService, makeView } from '../peer/control/fake-service.ts';
import { cleanEnv, cliPath } from '../support/cli.ts';
import { makeBareRepository } from '../support/git/repository.ts';
import { Mesh } from '../support/mesh.ts';
import { CliWorld } from './world.ts';

const view = makeView('Fix it');
const world = new CliWorld();

beforeAll(async () => {
  makeBareRepository(join(world.folder, 'r.git'), { a: 'a' });
  const service = new FakeService(view);
  service.reply = ({ type }) => (type === 'cancel' ? { type: 'cancelled' } : { type: 'submitted', task: view.task.id });
  service.piece = { attempt: 1, text: 'done', nextOffset: 4, end: true };
  await world.serve(service);
});
afterAll(() => world[Symbol.asyncDispose]());

/** Writes the URL of each module that is loaded to LOADED. */
const recorder = `data:text/javascript,${encodeURIComponent(`
  import { appendFileSync } from 'node:fs';
  import { registerHooks } from 'node:module';
  const load = (url, context, next) => (appendFileSync(process.env.LOADED, url + '\\n'), next(url, context));
  registerHooks({ load });
`)}`;

/** The packages whose code the built program loads for a command. */
async function packagesLoadedBy(args: readonly string[], home = world.home): Promise<readonly string[]> {
  const loaded = join(world.folder, `loaded-${crypto.randomUUID()}`);
  const env = cleanEnv({ PEER_HOME: home, LOADED: loaded });
  await promisify(execFile)(process.execPath, ['--import', recorder, cliPath, ...args], { env, cwd: world.folder });
  const files = readFileSync(loaded, 'utf8').split('\n');
  const code = files.filter((url) => url.startsWith('file:')).map((url) => readFileSync(fileURLToPath(url), 'utf8'));
  // The bundle names the source of each of its parts.
  const parts = code.join('\n').matchAll(/^\s*\/\/ node_modules\/((?:@[^/\n]+\/)?[^/\n]+)\/.+$/gm);
  return [...new Set([...parts].map(([, name = '']) => name))].sort();
}

const slow =
  /^(?:libp2p|@libp2p\/.+|@chainsafe\/.+|@octokit\/.+|@anthropic-ai\/sdk|undici|(?:classic-)?level|pino|yaml)$/;

it.each(['--version', '__complete ', '__complete cancel ', '__complete start --sandbox '])(
  '`peer %s` loads only the package that parses the command line',
  async (line) => {
    expect(await packagesLoadedBy(line.split(' '))).toEqual(['commander']);
  },
);

const id = view.task.id.slice(0, 8);
it.each([
  ...['--help', 'start --help', 'submit --help', 'status', 'tasks', `task ${id}`, `logs ${id}`, `cancel ${id}`],
  'submit --prompt x --repo ./r.git',
])('`peer %s` loads no package that is slow to load', async (line) => {
  const packages = await packagesLoadedBy(line.split(' '));
  expect(packages).toContain('commander');
  expect(packages.filter((name) => slow.test(name))).toEqual([]);
});

it('`peer status`, and `peer submit` without settings, load schemas only to validate the reply of another build', async () => {
  await using mesh = await Mesh.start([{ name: 'solo', args: ['--no-mdns', '--capacity', '0'], program: cliPath }]);
  for (const line of ['status', 'submit --prompt x --repo ./r.git'])
    expect(await packagesLoadedBy(line.split(' '), mesh.peer('solo').home)).toEqual(['commander']);
  expect(await packagesLoadedBy(['status'])).toContain('zod');
});

it('`peer init` loads libp2p, which creates the identity, and the test notices it', async () => {
  expect(await packagesLoadedBy(['init'])).toContain('@libp2p/crypto');
});
