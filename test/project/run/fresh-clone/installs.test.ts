// @module-tag slow

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { maxUnlockedAgeMs } from '../../../../src/project/run/setup/record.ts';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { useSetup } from '../setup/support.ts';

const reason = await whyNoSandbox();
const { pc, work, has } = useSetup();
afterEach(() => void vi.restoreAllMocks());

const manifest = (dependencies: object = { dep: '*' }) => JSON.stringify({ scripts: { test: 'x' }, dependencies });

describe.for(['a sandbox', 'no sandbox'])('with %s', (kind) => {
  const optionsOf = async () => (kind === 'a sandbox' ? { sandboxes: await sandboxesFor(pc.home) } : {});

  test('an install that runs again finds none of its earlier packages', async ({ skip }) => {
    skip(kind === 'a sandbox' && reason !== null, 'no sandbox works here');
    pc.personPushes({ 'package.json': manifest(), 'package-lock.json': 'old', '.gitignore': 'node_modules' });
    has(
      'npm',
      'if [ $1 = ci ]; then mkdir -p node_modules/$(cat package-lock.json); else echo sees $(ls node_modules); echo ok 1; fi',
    );
    await work('true', await optionsOf());
    const changed = await work('echo new > package-lock.json; echo >> package.json', await optionsOf());
    pc.personPushes({ 'package-lock.json': 'pushed' });
    pc.personPushes({ 'package-lock.json': 'theirs' }, 'contribution');
    const look = (base: string) => optionsOf().then((options) => work('ls node_modules > seen.txt', options, { base }));
    expect([changed.said('sees')[0], (await look('main')).seen, (await look('contribution')).seen]).toEqual([
      'new',
      'pushed',
      'theirs',
    ]);
  });

  test('the checks see committed packages as the install leaves them, and nothing of that is published', async ({
    skip,
  }) => {
    skip(kind === 'a sandbox' && reason !== null, 'no sandbox works here');
    const committed = { 'node_modules/dep/index.js': 'committed', 'node_modules/gone/index.js': '' };
    pc.personPushes({ 'package.json': manifest(), 'package-lock.json': '{}', ...committed });
    has(
      'npm',
      `if [ $1 = ci ]; then echo install runs; rm -r node_modules; mkdir -p node_modules/dep node_modules/new; echo installed > node_modules/dep/index.js
      else echo sees $(ls node_modules; cat node_modules/dep/index.js); echo ok 1; fi`,
    );
    await work('true', await optionsOf());
    const { said, files, read } = await work('echo 1 > a.js', await optionsOf());
    expect([said('install'), ...new Set(said('sees'))]).toEqual([[], 'dep new installed']);
    expect(files.filter((path) => path.startsWith('node_modules'))).toEqual(Object.keys(committed));
    expect(read('node_modules/dep/index.js')).toBe('committed');
  });
});

describe('without a lock file', () => {
  const release = (text: string): void => writeFileSync(join(pc.folder, 'release'), text);
  const listInstalls = () => readFileSync(join(pc.folder, 'installs'), 'utf8').trim().split('\n');
  const afterADay = (): void => {
    const { now } = Date;
    vi.spyOn(Date, 'now').mockImplementation(() => now() + maxUnlockedAgeMs + 60_000);
  };

  function pushProject(files = {}): void {
    pc.personPushes({ 'package.json': manifest(), '.gitignore': 'node_modules', 'a.js': 'base', ...files });
    release('works');
    has(
      'npm',
      `if [ $1 != test ]; then mkdir node_modules; cp ${pc.folder}/release node_modules/dep; cat a.js >> ${pc.folder}/installs; echo >> ${pc.folder}/installs
      elif grep -q works node_modules/dep && ! grep -q bug a.js; then echo ok 1 adds; else echo not ok 1 adds; exit 1; fi`,
    );
  }

  test('an install serves for a day, and a breaking release shows after that', async () => {
    pushProject();
    await work('true');
    release('breaks');
    expect((await work('true')).verified).toBe(true);
    afterADay();
    const { verified, log } = await work('true');
    expect([verified, log]).toEqual([false, expect.stringContaining('fails without the change too')]);
    const count = listInstalls().length;
    await work('true');
    expect(listInstalls()).toHaveLength(count);
  });

  test('an install with a lock file does not expire', async () => {
    pushProject({ 'package-lock.json': '{}' });
    await work('true');
    const count = listInstalls().length;
    afterADay();
    await work('true');
    expect(listInstalls()).toHaveLength(count);
  });

  const addsDependency = `echo '${manifest({ dep: '*', other: '*' })}' > package.json`;
  const mayRepair = { verify: { commands: {}, maxFixes: 2 } };

  test('no agent is paid for a new release that only the install of the change has got', async () => {
    pushProject();
    await work('true');
    release('breaks');
    const { log, said } = await work(`echo agent runs; ${addsDependency}; printf change > a.js`, mayRepair);
    expect([said('agent'), log]).toEqual([['runs'], expect.stringContaining('fails without the change too')]);
  });

  test("the base commit is installed again only once, and the change's own failure still counts", async () => {
    pushProject();
    await work('true');
    const count = listInstalls().length;
    const { said, verified } = await work(`echo agent runs; ${addsDependency}; printf bug >> a.js`, mayRepair);
    const ofBase = listInstalls()
      .slice(count)
      .filter((text) => text === 'base');
    expect([verified, said('agent').length, ofBase]).toEqual([false, 3, ['base']]);
  });

  test('a failure with the packages of the base commit causes no install', async () => {
    pushProject();
    await work('true');
    const count = listInstalls().length;
    expect([(await work('echo bug > a.js')).verified, listInstalls().length]).toEqual([false, count]);
  });
});
