// @module-tag slow

/** Real Playwright downloads from a mirror on loopback. In its archives, a script starts this PC's Chromium. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { Browsers, browsersFolder, toBrowserVariables } from '../../../src/project/run/setup/browsers.ts';
import { createTestDeadline } from '../../../src/project/run/shell/shell.ts';
import { withToolchain } from '../../../src/project/run/tools/toolchain.ts';
import { noSandboxFactory, sandboxHomeOf, withConfine } from '../../../src/sandbox/sandbox.ts';
import { withSharedAccess } from '../../../src/sandbox/sharing.ts';
import { jobFor } from '../../agents/support.ts';
import { useVerify } from '../../agents/testing/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../sandbox/support.ts';
import { job, workflow, writeTree } from '../support.ts';

const chromium = ['/usr/bin/chromium', '/usr/bin/google-chrome'].find((path) => existsSync(path));
const reason = chromium === undefined ? 'no Chromium is installed' : await whyNoSandbox();
if (reason !== null) console.log(`downloads of browsers are not tested: ${reason}`);

const playwrightDir = dirname(createRequire(import.meta.url).resolve('playwright-core/package.json'));

const pageTest = `const { chromium } = require('playwright-core');
require('node:test')('adds', async (t) => {
  const browser = await chromium.launch();
  t.after(() => browser.close());
  console.log('started', /chromium-\\d+/.exec(chromium.executablePath())[0]);
  const page = await browser.newPage();
  await page.setContent(require('fs').readFileSync('index.html', 'utf8'));
  await page.click('button');
  require('assert').equal(await page.textContent('output'), '1');
});`;
const breakPage = "sed -i 's/= 1/= 2/' index.html";
const editPage = "sed -i 's/Add/Buy/' index.html";
const updatePlaywright = "sed -i 's/playwright-1/playwright-2/' package.json";

describe.skipIf(reason !== null)("Playwright's browser", { timeout: 600_000 }, () => {
  const { pc } = useVerify();
  const home = (): string => join(pc.folder, 'person');
  const mirror = { port: 0, mode: 'up' as 'up' | 'half' | 'moved', requests: [] as string[] };

  /** Packs Playwright into the repository, as a release whose browsers have this revision. */
  function pack(revision: string): void {
    const folder = join(pc.folder, `playwright-${revision}`);
    cpSync(playwrightDir, join(folder, 'package'), { recursive: true, filter: (path) => !path.includes('/lib/vite') });
    const file = join(folder, 'package/browsers.json');
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(/(?<="revision": ")\d+/g, revision));
    execFileSync('tar', ['czf', join(pc.folder, `checkout/playwright-${revision}.tgz`), '-C', folder, 'package']);
  }

  const programs = ['linux64', 'linux-arm64'].map((one) => `chrome-headless-shell-${one}/chrome-headless-shell`);
  const browserFiles = (folder = '') =>
    Object.fromEntries(
      [...programs, 'ffmpeg-linux'].map((path) => [folder + path, `#!/bin/sh\nexec ${chromium} "$@"`]),
    );

  beforeEach(async () => {
    writeTree(home(), {});
    vi.stubEnv('HOME', home());
    const folder = join(pc.folder, 'archive');
    writeTree(folder, browserFiles());
    execFileSync('python3', ['-m', 'zipfile', '-c', '../browser.zip', ...readdirSync(folder)], { cwd: folder });
    const archive = readFileSync(join(pc.folder, 'browser.zip'));
    const server = createServer((request, response) => {
      mirror.requests.push(request.url ?? '');
      if (mirror.mode === 'moved') response.writeHead(307, { location: 'http://files.example.test/a.zip' }).end();
      else response.end(mirror.mode === 'half' ? archive.subarray(0, archive.length / 2) : archive);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    Object.assign(mirror, { port: (server.address() as AddressInfo).port, mode: 'up' });
    for (const revision of ['1', '2']) pack(revision);
    pc.personPushes({
      '.gitignore': 'node_modules',
      '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\n',
      'package.json': JSON.stringify({
        scripts: { test: 'node --test price.test.js', 'test:e2e': 'node --test page.js' },
        devDependencies: { 'playwright-core': 'file:playwright-1.tgz' },
      }),
      'index.html': '<button onclick="cart.textContent = 1">Add</button><output id="cart">0</output>',
      'price.test.js': "require('node:test')('adds', () => {});",
      'page.js': pageTest,
      ...workflow({ pages: job(['npx playwright install --with-deps --only-shell chromium', 'npm run test:e2e']) }),
    });
    return () => {
      vi.unstubAllEnvs();
      server.close();
    };
  });

  let taskCount = 0;
  async function work(agent: string, { isConfined = true } = {}) {
    taskCount += 1;
    mirror.requests = [];
    const host = `127.0.0.1:${mirror.port}`;
    const sandboxes = isConfined ? await sandboxesFor(pc.home, { allowHosts: [host] }) : noSandboxFactory;
    const withHosts: string[] = [];
    const { published, log, agents } = pc.start(agent, jobFor(pc.task({ title: `Task ${taskCount}` })), {
      sandboxes: {
        ...sandboxes,
        open: (onDenied) => {
          const sandbox = sandboxes.open(onDenied);
          return withConfine(sandbox, (command, needs, paths) => {
            if (needs.hosts.includes('cdn.playwright.dev'))
              withHosts.push(command.args.join().split('\n').at(-1) ?? '');
            const env = { ...command.env, PLAYWRIGHT_DOWNLOAD_HOST: `http://${host}` };
            return sandbox.confine({ ...command, env }, needs, paths);
          });
        },
      },
      setup: { commands: {}, lend: {}, network: 'allowed', installTools: false },
      verify: { commands: {}, maxFixes: 0 },
      freeBytes: async () => 100 * 1024 ** 3,
    });
    const [result, text] = [await published(), await log()];
    await agents.close();
    return {
      ...result,
      log: text,
      body: pc.forge.pulls.at(-1)?.body,
      downloadCount: mirror.requests.length,
      withHosts,
    };
  }

  test('is downloaded once, for the agent and the checks, and keeps nothing of a change', async () => {
    const spoil = 'for file in "$PLAYWRIGHT_BROWSERS_PATH"/*/*/chrome*; do echo "exit 1" > "$file"; done';
    const first = await work(`npm run test:e2e && ${spoil} && ${editPage}`);
    expect(first).toMatchObject({ verified: true, downloadCount: 2, withHosts: ['cli install --only-shell chromium'] });
    expect(first.body).toContain('| `pages` | 1 test passes |');

    const update = await work(`${updatePlaywright}; ${breakPage}`);
    expect(update, update.log).toMatchObject({ verified: false, downloadCount: 2 });
    expect(update.testProblem).toBeUndefined();
    expect(update.log).toContain('started chromium-2');

    mirror.mode = 'half';
    const withoutMirror = await work(updatePlaywright);
    expect([withoutMirror.verified, withoutMirror.testProblem?.code]).toEqual([undefined, 'download']);
    expect(withoutMirror.log).toContain('started chromium-1');
    expect(await work(editPage)).toMatchObject({ verified: true, downloadCount: 0, withHosts: [] });
    expect(readdirSync(home())).toEqual([]);
  });

  test('is named with a refused host, and the next task downloads it', async () => {
    mirror.mode = 'moved';
    const first = await work(editPage);
    expect(first.body).toContain('The checks ran without Chromium (the sandbox has blocked `files.example.test`).');
    expect(first.body).toContain('| `npm test` | 1 test passes |');
    expect(first.withHosts).toHaveLength(1);
    mirror.mode = 'up';
    expect(await work(breakPage)).toMatchObject({ verified: false, downloadCount: 2 });
  });

  test('is downloaded after a step of the job has installed Playwright', async () => {
    pc.personPushes({
      '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\nomit=dev\n',
      'tools.sh': 'npm install --include=dev --no-package-lock',
      ...workflow({ pages: job(['sh tools.sh', 'npx playwright install --only-shell chromium', 'npm run test:e2e']) }),
    });
    const { body, log } = await work(editPage);
    expect(body, log).toContain('| `pages` | 1 test passes |');
  });

  test.each([true, false])("is the user's own, and an update leaves that alone (sandbox: %s)", async (isConfined) => {
    const folder = join(home(), '.cache/ms-playwright');
    for (const build of ['chromium_headless_shell-1', 'ffmpeg-1'])
      writeTree(join(folder, build), { ...browserFiles(), INSTALLATION_COMPLETE: '', DEPENDENCIES_VALIDATED: '' });
    const list = () => readdirSync(folder, { recursive: true }).toSorted();
    const before = list();
    const result = await work(`npm run test:e2e && ${updatePlaywright}`, { isConfined });
    expect(result).toMatchObject({ verified: true, downloadCount: 2 });
    expect(result.log).toContain('started chromium-1');
    expect(list()).toEqual(before);
  });
});

describe("a working copy's browsers", () => {
  let root = '';
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'browsers-'));
    vi.stubEnv('HOME', join(root, 'person'));
    return () => {
      vi.unstubAllEnvs();
      rmSync(root, { recursive: true });
    };
  });

  /** Asks for `chromium-2`. Its download notes what it can read. */
  const cli = `#!/bin/sh
build=$PLAYWRIGHT_BROWSERS_PATH/chromium-2
case "$*" in *--dry-run) echo "  Install location: $build"; exit; esac
echo $(cat .env) $SHOP_KEY $PLAYWRIGHT_DOWNLOAD_HOST > seen
mkdir "$build" && touch "$build/INSTALLATION_COMPLETE"`;
  const toBuilds = (names: readonly string[]) =>
    Object.fromEntries(names.map((name) => [`${name}/INSTALLATION_COMPLETE`, '']));

  async function provide({ isTrusted = true, builds = [] as readonly string[] } = {}) {
    const [clone, stateDir] = [join(root, 'clone'), join(root, 'state')];
    const paths = { clone, stateDir, repositoryName: 'shop', writableDirs: [], readableDirs: [] };
    const folder = join(sandboxHomeOf(paths), browsersFolder);
    writeTree(clone, { 'node_modules/.bin/playwright': cli, '.env': 'lent' });
    writeTree(folder, toBuilds(builds));
    const env = { SHOP_KEY: 'passed', PLAYWRIGHT_DOWNLOAD_HOST: 'mirror' };
    const sharing = { passEnv: Object.keys(env), allowPaths: [], limits: { tasks: 4096, memoryBytes: null } };
    const shared = (await withSharedAccess(noSandboxFactory, sharing, env)).open(() => {});
    const variables = toBrowserVariables(shared, paths);
    const browsers = new Browsers({
      sandbox: withToolchain(shared, { variables, binFolders: [], readablePaths: [] }),
      paths,
      tagPrefix: 'browsers-',
      requests: [{ projectId: 'shop', folder: '', isNode: true, names: ['chromium'], options: [] }],
      failedDownloads: new Map(),
      isTrusted,
      listLentPaths: () => ['.env'],
      onEvent: () => {},
      onNotice: () => {},
    });
    await browsers.provide(['shop'], createTestDeadline(60_000, new AbortController().signal));
    await browsers.prune();
    const read = (path: string): string => readFileSync(join(clone, path), 'utf8').trim();
    return { provided: browsers.provided, names: readdirSync(folder).toSorted(), read };
  }

  test("include the user's complete builds that no step names", async () => {
    writeTree(join(root, 'person/.cache/ms-playwright'), { ...toBuilds(['firefox-2']), 'webkit-2/half': '' });
    const { names, provided } = await provide();
    expect(names).toEqual(['chromium-2', 'firefox-2']);
    expect(provided).toMatchObject([{ builds: ['chromium-2'], missingBuilds: [] }]);
  });

  test('lose an outdated build, and keep another browser that the setup command has downloaded', async () => {
    expect((await provide({ builds: ['chromium-1', 'firefox-2'] })).names).toEqual(['chromium-2', 'firefox-2']);
  });

  test.each([
    [true, 'lent passed mirror'],
    [false, 'mirror'],
  ])("are downloaded with the user's secrets only by trusted code (trusted: %s)", async (isTrusted, seen) => {
    const { read } = await provide({ isTrusted });
    expect([read('seen'), read('.env')]).toEqual([seen, 'lent']);
  });
});
