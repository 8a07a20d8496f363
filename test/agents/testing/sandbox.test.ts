// @module-tag slow

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { documentOf } from '../../daemon/settings/documents.ts';
import { writeTree } from '../../project/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../sandbox/support.ts';
import { alive, jobFor } from '../support.ts';
import { useVerify } from './support.ts';

const reason = await whyNoSandbox();
if (reason !== null) console.log(`tests in a sandbox are not tested: ${reason}`);

describe.skipIf(reason !== null)('tests in a sandbox', () => {
  const { pc } = useVerify();
  const home = (): string => join(pc.folder, 'person');
  beforeEach(() => {
    writeTree(home(), {});
    vi.stubEnv('HOME', home());
    return () => vi.unstubAllEnvs();
  });

  type OtherPc = ReturnType<typeof documentOf>;
  let tasks = 0;
  async function work(agent = 'echo b > b.txt', setup?: string, otherPcs: readonly OtherPc[] = []) {
    tasks += 1;
    // Work in a folder never waits for another PC.
    const byUrl = otherPcs.length > 0 && ({ repository: { type: 'git', url: pc.origin } } as const);
    const task = pc.task({ title: `Task ${tasks}`, ...byUrl });
    const { published, log, agents } = pc.start(`echo agent; ${agent}`, jobFor(task), {
      sandboxes: await sandboxesFor(pc.home),
      setup: {
        commands: setup === undefined ? {} : { [pc.origin]: setup },
        lend: {},
        network: 'allowed',
        installTools: false,
      },
      otherPcs,
      freeBytes: async () => 100 * 1024 ** 3,
    });
    const [result, text] = [await published(), await log()];
    await agents.close();
    return { ...result, log: text, runs: text.match(/^agent$/gm)?.length };
  }
  const testedBy = (script: string) => ({ Makefile: 'test:\n\t@sh test.sh\n', 'test.sh': script });
  const connecting = (port: number): string => `node -e 'require("net").connect(${port}, "127.0.0.1").resume()'`;

  test('name a service of this PC that they cannot reach, after one run', async () => {
    await using server = createServer((client) => client.end());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    pc.personPushes(testedBy(connecting(port)));
    expect(await work()).toMatchObject({
      runs: 1,
      testProblem: { code: 'local-service', subject: `localhost:${port}` },
    });
    expect(pc.forge.pulls[0]?.body).toContain(`peer doctor --repo ${pc.origin} --fix`);
    expect(pc.forge.pulls[0]?.body).not.toContain('allowHosts');
  });

  test('name a blocked host', async () => {
    pc.personPushes(testedBy(`node -e 'fetch("https://api.firm.test")'`));
    expect(await work()).toMatchObject({ runs: 1, testProblem: { code: 'blocked-host', subject: 'api.firm.test' } });
  });

  test('have failed if one of them needs a blocked host, so the pull request names it, and is no draft', async () => {
    pc.personPushes(testedBy(`echo ok 1; node -e 'fetch("https://api.firm.test")' || echo not ok 2 - rates; exit 1`));
    expect(await work()).toMatchObject({ runs: 1, verified: false, testProblem: { code: 'blocked-host' } });
    expect(pc.forge.pulls[0]).toMatchObject({ isDraft: false, body: expect.stringContaining('this change: `rates`.') });
    expect(pc.forge.pulls[0]?.body).toContain('No new failures: 1 test fails on the base commit too');
  });

  describe("of another PC's command that calls a blocked host", () => {
    const call = `node -e 'fetch("https://api.firm.test")'`;
    const borrow = (agent?: string) =>
      work(agent, undefined, [documentOf('desktop', { verify: { [pc.origin]: 'sh live.sh' } })]);

    test('wait for that PC if the base commit calls the host too', async () => {
      pc.personPushes({ ...testedBy('echo ok 1'), 'live.sh': call });
      expect(await borrow()).toMatchObject({ runs: 1, verified: false, testProblem: { code: 'awaits-author' } });
    });

    test('do not wait for a PC that may allow the host if only the change calls it', async () => {
      pc.personPushes({ ...testedBy('echo ok 1'), 'live.sh': 'true', 'call.sh': call });
      const { verified, awaits } = await borrow('cp call.sh live.sh');
      expect([verified === true, awaits]).toEqual([false, undefined]);
    });
  });

  test('name a hidden file, without the name of the person’s home', async () => {
    writeTree(home(), { 'data/big.csv': '' });
    pc.personPushes(testedBy('cat ~/data/big.csv'));
    expect(await work()).toMatchObject({ runs: 1, testProblem: { code: 'hidden-path', subject: '~/data/big.csv' } });
  });

  test('have what the person’s tools have downloaded, read-only, and the Node that the repository names', async () => {
    const node = '#!/bin/sh\necho node 98';
    writeTree(home(), {
      '.cache/ms-playwright/chromium-1/chrome': 'true',
      '.cache/ms-playwright/chromium-1/INSTALLATION_COMPLETE': '',
      '.nvm/versions/node/v98.1.0/bin/node': node,
    });
    const browsers = '~/.cache/ms-playwright';
    // The rehearsal may have run this before, and the warm checkout keeps its downloads.
    const script = `${browsers}/chromium-1/chrome && ! touch ${browsers}/chromium-1/x && mkdir ${browsers}/chromium-$(date +%s%N) && node | grep 98`;
    pc.personPushes({ ...testedBy(script), '.nvmrc': '98' });
    expect(await work('node > b.txt; grep 98 b.txt')).toMatchObject({ verified: true });
  });

  test('find the package manager that corepack has downloaded', async () => {
    const files = ['.cache/node/corepack/v1/pnpm/9.0.0/bin/pnpm.cjs', '.cache/node/corepack/lastKnownGood.json'];
    writeTree(home(), Object.fromEntries(files.map((path) => [path, '{}'])));
    pc.personPushes(testedBy(files.map((path) => `cat ~/${path}`).join(' && ')));
    expect(await work()).toMatchObject({ verified: true, runs: 1 });
  });

  test('reach a server that the setup has started, as the agent does, and it ends with the attempt', async () => {
    pc.personPushes(testedBy(connecting(4567)));
    const serve = `require("net").createServer((c) => { console.log("asked"); c.end(); }).listen(4567, () => require("fs").writeFileSync("/tmp/up", ""))`;
    const setup = `node -e '${serve}' & until [ -e /tmp/up ]; do sleep 0.05; done`;
    expect(await work(`${connecting(4567)} && echo b > b.txt`, setup)).toMatchObject({ verified: true, runs: 1 });
    expect(alive(pc.mark)).toBe(0);
  });

  test('of the second task install nothing, and get nothing that the first agent wrote', async () => {
    const manifest = {
      scripts: { test: 'grep good node_modules/y/index.js && echo ok 1' },
      dependencies: { y: 'file:./y' },
    };
    pc.personPushes({
      '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\ninstall-links=true\n',
      'package.json': JSON.stringify(manifest),
      'y/package.json': '{"name": "y", "version": "1.0.0"}',
      'y/index.js': 'good',
    });
    const first = await work('echo b > b.txt; echo "good poison" > node_modules/y/index.js');
    expect(first.log).toContain('setting up: npm install');
    const second = await work('cat node_modules/y/index.js > c.txt; cat c.txt');
    expect(second.verified).toBe(true);
    expect(second.log).not.toMatch(/setting up|poison/);
    pc.personPushes({ 'package.json': JSON.stringify({ ...manifest, version: '2.0.0' }) });
    expect((await work()).log).toContain('setting up: npm install');
  });
});
