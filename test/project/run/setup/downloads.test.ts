// @module-tag slow

import { globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { defaultSetup, type SetupSettings } from '../../../../src/project/settings.ts';
import { withSharedAccess } from '../../../../src/sandbox/sharing.ts';
import { CliWorld } from '../../../cli/world.ts';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { job, workflow, writeTree } from '../../support.ts';
import { npmFiles, packPackage, testOf } from './packages.ts';
import { usePublicHosts } from './public-hosts.ts';
import { useSetup } from './support.ts';

const reason = await whyNoSandbox();
if (reason !== null) console.log(`downloads in a sandbox are not tested: ${reason}`);

/** Downloads its engine on first use, and says nothing if that fails. */
const generator = `#!/bin/sh
engine=$HOME/.cache/\${CACHE:-prisma}/\${ENGINE:-one}
[ -s $engine ] || curl -sf --create-dirs -o $engine http://engines.example.test/\${ENGINE:-one} || exit 1
[ "$1" != generate ] || cp schema.json client.json`;

describe.skipIf(reason !== null)('downloads from public hosts', () => {
  const scene = useSetup();
  const { pc } = scene;
  let requests: string[] = [];
  let onRequest: (() => void) | null = null;

  beforeEach(() => {
    requests = [];
    onRequest = null;
  });
  usePublicHosts(({ headers, url }) => {
    requests.push(`${headers.host}${url}`);
    onRequest?.();
    return '1';
  });

  function push({ steps = ['npx orm generate'], ownScripts = {}, ormScripts = {} } = {}): void {
    packPackage(
      join(pc.folder, 'checkout'),
      { name: 'orm', bin: 'orm.sh', scripts: ormScripts },
      { 'orm.sh': generator },
    );
    pc.personPushes({
      ...npmFiles,
      ...workflow({ ci: job(['npm install', ...steps, 'npm test']) }),
      'package.json': JSON.stringify({
        scripts: { test: 'node --test', ...ownScripts },
        dependencies: { orm: 'file:orm.tgz' },
      }),
      'schema.json': '1',
      'a.test.js': testOf("require('./client.json')", 1),
    });
  }

  async function work(agent: string, setup: Partial<SetupSettings> = {}, env: Record<string, string> = {}) {
    const sharing = { passEnv: Object.keys(env), allowPaths: [], limits: { tasks: 4096, memoryBytes: null } };
    const sandboxes = await withSharedAccess(await sandboxesFor(pc.home), sharing, env);
    return scene.work(agent, { sandboxes, setup: { ...defaultSetup, ...setup } });
  }

  const advice = 'peer config set allowHosts engines.example.test --add';
  const binaryScript = { postinstall: 'curl -sf -o binary "http://$(echo engines).example.test/binary"' };

  test('by a preparation step serve a change, which gets neither their network nor their output', async () => {
    push();
    const first = await work('npm pkg set description=shop');
    expect(first.verified, first.log).toBe(true);
    requests = [];
    expect((await work('echo 2 > schema.json')).verified).toBe(false);
    const { verified, log } = await work('npm pkg set scripts.postinstall="ENGINE=two orm"');
    expect([verified, requests]).toEqual([false, []]);
    expect(log).toContain(advice);
  });

  const buildOnce = (file: string): string =>
    `npx orm && { [ -e ${file} ] || install -D schema.json ${file}; } && cp ${file} client.json`;

  test.each([
    ['a step builds beside them', { steps: [buildOnce('~/.cache/shop/client')] }],
    ['an install script builds', { steps: [], ownScripts: { postinstall: buildOnce('~/.cache/shop/client') } }],
  ])('are kept without what %s', async (_, repository) => {
    push(repository);
    const first = await work('npm pkg set description=shop');
    expect(first.verified, first.log).toBe(true);
    expect((await work('echo 2 > schema.json')).verified).toBe(false);
  });

  test('into an unknown folder need `allowHosts`', async () => {
    push({ steps: ['CACHE=orm npx orm generate'] });
    const { verified, log } = await work(':');
    expect([verified, log]).toEqual([false, expect.stringContaining(advice)]);
    const sandboxes = await sandboxesFor(pc.home, { allowHosts: ['engines.example.test'] });
    const allowed = await scene.work(':', { sandboxes });
    expect(allowed.verified, allowed.log).toBe(true);
  });

  test.each([
    ['fail', 'CACHE=orm npx orm generate'],
    ['pass', 'cp schema.json client.json && CACHE=orm npx orm'],
  ])(
    "into an unknown folder by the user's setup are not kept, and tests that then %s prove nothing",
    async (_, line) => {
      push({ steps: [] });
      const { verified, log } = await work(':', { commands: { [pc.origin]: `npm install && ${line}` } });
      expect([verified, log]).toEqual([undefined, expect.stringContaining(advice)]);
    },
  );

  test("into an unknown folder by a dependency's install script last as long as that install", async () => {
    push({ steps: ['cp ~/.cache/orm/one client.json'], ormScripts: { postinstall: 'CACHE=orm sh orm.sh' } });
    expect((await work(':')).verified).toBe(true);
    expect((await work('npm pkg delete dependencies.orm')).verified).toBe(false);
  });

  test.each(['a lent file', 'a passed secret', 'the allow-list alone'])(
    'are denied to a step with %s',
    async (kind) => {
      push();
      const file = join(pc.folder, 'lent');
      writeFileSync(file, 'DATABASE=shop-production');
      const { verified, log } = await work(
        ':',
        {
          lend: kind === 'a lent file' ? { [pc.origin]: { '.env': file } } : {},
          network: kind === 'the allow-list alone' ? 'allowed' : 'public',
        },
        kind === 'a passed secret' ? { SHOP_TOKEN: 'made-up-9f8e7d6c5b4a' } : {},
      );
      expect([verified, requests]).toEqual([false, []]);
      expect(log).toContain(advice);
      expect(log).not.toContain('--fix');
    },
  );

  test("by a dependency's install script outlast an edit of scripts, and are not blamed on a new install", async () => {
    push({ steps: ['cp node_modules/orm/binary client.json'], ormScripts: binaryScript });
    expect((await work('npm pkg set scripts.start="node ."')).verified).toBe(true);
    expect(requests).toEqual(['engines.example.test/binary']);
    const { verified, log } = await work('npm pkg set overrides.other=1');
    expect(verified).toBeUndefined();
    expect(log).toContain(advice);
  });

  test('by the own install script work for the doctor, which names the hosts that a new install needs', async () => {
    push({ steps: [], ownScripts: { postinstall: 'orm generate' }, ormScripts: binaryScript });
    await using world = new CliWorld();
    const code = await world.run(['doctor', '--repo', pc.origin], { PATH: process.env.PATH });
    const report = world.stdout.join(' ').replaceAll(/\s+/g, ' ');
    expect([code, report]).toEqual([0, expect.stringContaining('a harmless change would be verified')]);
    expect(report).toContain(advice);
    expect((await work(':')).verified).toBe(true);
  });

  test('are repeated if another job has saved the warm checkout meanwhile', async () => {
    push();
    await using world = new CliWorld();
    let conflictCount = 0;
    onRequest = () => {
      const [file] = globSync(join(world.home, '**/downloads/*/base.json'));
      if (file === undefined || conflictCount === 2) return;
      conflictCount += 1;
      const state: object = JSON.parse(readFileSync(file, 'utf8'));
      writeFileSync(file, JSON.stringify({ ...state, version: `other-${conflictCount}` }));
    };
    await world.run(['doctor', '--repo', pc.origin], { PATH: process.env.PATH });
    expect(world.stdout.join(' ').replaceAll(/\s+/g, ' ')).toContain('a harmless change would be verified');
    expect(conflictCount).toBe(2);
  });

  test("of a Python lie beside the user's own, and only the trusted branch's are kept", async () => {
    const [home, pythons] = [join(pc.folder, 'person'), '.local/share/uv/python'];
    writeTree(home, { [`${pythons}/own/lib`]: '' });
    vi.stubEnv('HOME', home);
    const setup = { commands: { [pc.origin]: `echo found $(ls ~/${pythons}); mkdir -p ~/${pythons}/trusted` } };
    await work(`mkdir ~/${pythons}/agent`, setup);
    expect((await work(':', setup)).said('found')).toEqual(['own trusted']);
    expect(readdirSync(join(home, pythons))).toEqual(['own']);
  });
});
