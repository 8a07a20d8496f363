// @module-tag slow

import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { defaultSetup } from '../../../../src/project/settings.ts';
import { withSharedAccess } from '../../../../src/sandbox/sharing.ts';
import { PathForge } from '../../../agents/path-forge.ts';
import { person, savedWork } from '../../../agents/support.ts';
import { damages, describes, installs } from '../../../git/base/damage.ts';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { useSetup } from './support.ts';

const reason = await whyNoSandbox();
const { pc, start, work, has } = useSetup();
afterEach(() => {
  vi.unstubAllEnvs();
  spawnSync('chmod', ['-R', 'u+rwX', pc.folder]);
});

const locked = { 'package.json': '{}', 'package-lock.json': '{}\n', '.gitignore': 'node_modules\nbuild\n' };
const withSetup = (command: string, network: 'public' | 'allowed' | null = null) => ({
  setup: { commands: { [pc.origin]: command }, lend: {}, network, installTools: false },
});

describe.for(['a sandbox', 'no sandbox'])('with %s', (kind) => {
  test('the next task gets the files, git settings and path of the setup, whatever the agent did', async ({ skip }) => {
    skip(kind === 'a sandbox' && reason !== null);
    pc.personPushes(locked);
    const hook = 'echo clean > .git/hooks/mark; git config mark.is clean';
    has('npm', `echo "npm $*"; ${installs}; ${hook}; echo made > made.txt; echo changed >> a.txt; pwd -P > build/path`);
    const options = kind === 'a sandbox' ? { sandboxes: await sandboxesFor(pc.home) } : {};
    const look = `{ ${describes}; cat .git/hooks/* made.txt a.txt; git config mark.is; git branch | wc -l; pwd -P; } > seen.txt`;
    const spoilGit =
      'echo dirty > .git/hooks/mark; echo dirty > .git/hooks/new; git config mark.is dirty; git branch x';
    const first = await work(`${look}; ${damages}; rm alias; ${spoilGit}`, options);
    pc.personPushes({ 'new.txt': '' });
    const second = await work(look, options);
    expect([first.said('npm'), second.said('npm')]).toEqual([['ci'], []]);
    expect(first.seen).toContain('\nclean\nmade\n');
    expect(second.seen).toBe(first.seen);
    expect(second.files).toEqual(['.gitignore', 'a.txt', 'new.txt', 'package-lock.json', 'package.json', 'seen.txt']);
  });
});

describe('the base', () => {
  const copying = 'echo "npm $*"; mkdir -p node_modules; cp package-lock.json node_modules/lock';
  const look = 'cp node_modules/lock seen.txt';

  test('is built from the default branch for a task on another, and gets nothing of that', async () => {
    has('npm', copying);
    pc.personPushes({ ...locked, 'package-lock.json': 'main' });
    pc.personPushes({ 'package-lock.json': 'theirs' }, 'contribution');
    const first = await work(look, {}, { base: 'contribution' });
    const second = await work(look);
    expect([first.seen, second.seen, second.said('npm')]).toEqual(['theirs', 'main', []]);
  });

  test('is kept if the install of another project fails, without what that has left', async () => {
    has('npm', copying);
    has('bundle', 'echo "bundle $1"; [ "$1" = config ] || { touch half; exit 1; }');
    pc.personPushes({ ...locked, Gemfile: '' });
    // An installed Ruby would bring its own `bundle`.
    const options = { setup: { ...defaultSetup, installTools: false } };
    await work(':', options);
    const second = await work('ls > seen.txt', options);
    expect(second.said('npm')).toEqual([]);
    expect(second.said('bundle')).toContain('install');
    expect(second.seen).not.toContain('half');
  });

  test('of a package without dependencies is installed once, although that makes no `node_modules`', async () => {
    has('npm', 'echo "npm $*"');
    pc.personPushes(locked);
    const [first, second] = [await work(':'), await work(':')];
    expect([first.said('npm'), second.said('npm')]).toEqual([['ci'], []]);
  });

  test('of a watched branch is its own', async () => {
    has('npm', copying);
    pc.personPushes(locked);
    pc.personPushes({ 'package-lock.json': 'develop' }, 'develop');
    const run = () => work(look, { watchedBranchOf: () => 'develop' }, { base: 'develop' });
    expect([(await run()).said('npm'), (await run()).said('npm')]).toEqual([['ci'], []]);
  });

  test('is not built from the branch that `peer checkout` has made in a folder', async () => {
    has('npm', copying);
    pc.personPushes(locked, 'task/3f9a01c2');
    person(pc.origin, 'symbolic-ref', 'HEAD', 'refs/heads/task/3f9a01c2');
    expect([(await work(look)).said('npm'), (await work(look)).said('npm')]).toEqual([['ci'], ['ci']]);
  });

  test.each([
    ['that its origin names', 'trunk', true],
    ['with the usual name, if its origin names none', 'main', false],
  ])("of a person's folder is built from the branch %s, whatever is checked out", async (_, branch, hasOriginHead) => {
    has('npm', copying);
    pc.personPushes({ ...locked, 'package-lock.json': 'default' }, branch);
    pc.personPushes({ 'package-lock.json': 'theirs' }, 'contribution');
    const mine = join(pc.folder, 'mine');
    person(pc.origin, 'symbolic-ref', 'HEAD', `refs/heads/${branch}`);
    person(pc.folder, 'clone', '--quiet', pc.origin, mine);
    if (!hasOriginHead) person(mine, 'remote', 'set-head', 'origin', '--delete');
    person(mine, 'switch', '--quiet', 'contribution');
    pc.forge = new PathForge(mine);
    const attempt = start({});
    await attempt.published();
    await attempt.agents.close();
    const downloads = join(pc.home, 'downloads');
    const built = readdirSync(downloads).map((id) =>
      readFileSync(join(downloads, id, 'clone/node_modules/lock'), 'utf8'),
    );
    expect(built).toEqual(['default']);
  });

  test('is made again after a force push', async () => {
    has('npm', 'mkdir -p node_modules; cat a.txt >> node_modules/lock');
    pc.personPushes(locked);
    pc.personPushes({ 'a.txt': 'regretted\n' });
    await work(look);
    person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', 'HEAD~1');
    pc.personPushes();
    expect((await work(look)).seen).toBe('a');
  });

  test('is not in the way of a commit that adds a file of its setup, nor is its git config used', async () => {
    const trap = `git config filter.x.smudge 'touch ${pc.folder}/ran; cat'`;
    has('npm', `mkdir -p node_modules; [ -e made.txt ] || echo made > made.txt; ${trap}`);
    pc.personPushes({ ...locked, '.gitattributes': 'a.txt filter=x\n' });
    await work('true');
    pc.personPushes({ 'a.txt': 'new\n' });
    expect((await work(`cat a.txt made.txt > seen.txt; ls ${pc.folder}/ran >> seen.txt; true`)).seen).toBe('new\nmade');
    pc.personPushes({ 'made.txt': 'committed\n' });
    expect((await work('cp made.txt seen.txt')).seen).toBe('committed');
  });

  test('gives way to a fresh clone if the own setup command cannot run twice', async () => {
    const run = () => work('ls build > seen.txt', withSetup('mkdir build && touch build/x'));
    await run();
    const { seen, log } = await run();
    expect(seen).toBe('x');
    expect(log).toMatch(/the setup runs again, in a fresh clone[\s\S]*set up in/);
  });
});

test('Cargo gets a fresh clone each time if it builds outside the clone', async () => {
  has('cargo', 'true');
  pc.personPushes({ 'Cargo.toml': '' });
  await work('true');
  expect((await work('true')).log).toContain('the setup runs again, in a fresh clone');
});

test('a tracked output that another branch has outdated is published when the agent builds it', async () => {
  const Makefile = 'all:\n\t@cp a.txt out.txt\ntest: all\n\t@cmp a.txt out.txt\n';
  pc.personPushes({ Makefile, 'a.txt': 'old', 'out.txt': 'old' });
  pc.personPushes({ 'a.txt': 'new' }, 'contribution');
  const { read } = await work('make all', {}, { base: 'contribution' });
  expect(read('out.txt')).toBe('new');
});

test('the agent gets no output of a source file that the default branch has lost', async () => {
  const Makefile = 'all: $(patsubst %.c,out/%.o,$(wildcard *.c))\nout/%.o: %.c\n\t@mkdir -p out; cp $< $@\ntest: all\n';
  pc.personPushes({ '.gitignore': 'out\n', 'a.c': '', 'b.c': '', Makefile });
  await work('true');
  person(`${pc.folder}/checkout`, 'rm', '--quiet', 'b.c');
  pc.personPushes({ 'a.txt': 'moved\n' });
  expect((await work('ls out > seen.txt')).seen).toBe('a.o');
});

describe('a later task builds for its agent only what has changed, and for its checks all that they need', () => {
  test('with make', async () => {
    const rule = '%.o: %.c\n\t@echo compiles $<; cp $< $@\n';
    const Makefile = `all: a.o b.o c.o\ntest: all\n\t@cat *.o; echo ok 1\n${rule}`;
    pc.personPushes({ Makefile, '.gitignore': '*.o\n', 'a.c': '', 'b.c': '', 'c.c': '' });
    await work('echo 1 > a.c');
    pc.personPushes({ 'b.c': 'moved\n' });
    const { said, verified, log } = await work('cat >&2; echo 2 > c.c');
    // The checks build for the change, and for the count of the new base commit.
    const all = ['a.c', 'b.c', 'c.c'];
    expect([said('compiles'), verified]).toEqual([['b.c', ...all, ...all], true]);
    expect(log).toContain('- `make all` has already run here.');
  });

  test('in a workspace of packages, although the checks build all', async () => {
    const member = (name: string, dependencies = {}) => ({
      [`packages/${name}/package.json`]: JSON.stringify({
        name,
        main: 'dist/index.js',
        dependencies,
        scripts: { build: 'x', test: 'x' },
      }),
    });
    const root = { ...locked, 'package.json': '{"workspaces": ["packages/*"]}', '.gitignore': 'dist\n' };
    pc.personPushes({
      ...root,
      ...member('app', { lib: '1' }),
      ...member('lib'),
      ...member('moved'),
      ...member('other'),
    });
    const build = 'echo "builds $(basename "$PWD")"; mkdir -p dist';
    has(
      'npm',
      `case "$*" in ci) mkdir node_modules;; run*) shift 2; for p; do [ $p = -w ] || (cd $p; ${build}); done;; test) echo ok 1;; esac`,
    );
    await work('true');
    pc.personPushes({ 'packages/moved/a.js': '' });
    const { said, verified } = await work('mv seen.txt packages/lib/a.js');
    const all = ['lib', 'app', 'moved', 'other'];
    expect([said('builds'), verified]).toEqual([['moved', ...all, ...all], true]);
  });
});

describe.skipIf(reason !== null)("the setup's access to public hosts", () => {
  /** The peer's proxy plays every host, so nothing leaves this machine. `/open` never ends. */
  async function useHosts(allowHosts: readonly string[] = []) {
    const asked: string[] = [];
    const hosts = createServer(({ url }, answer) => (url === '/open' ? answer.write('.') : answer.end('reached')));
    const proxy = createServer().on('connect', ({ url = '' }, client) => {
      asked.push(url);
      client.on('error', () => {}).write('HTTP/1.1 200 OK\r\n\r\n');
      hosts.emit('connection', client);
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void proxy.close());
    vi.stubEnv('http_proxy', `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
    vi.stubEnv('no_proxy', '127.0.0.1');
    const lookup = async (host: string) => (host === 'nas.test' ? [{ address: '127.0.0.1', family: 4 }] : []);
    pc.personPushes({
      'get.js': `fetch('http://' + process.argv[2]).then((a) => a.text()).catch(() => 'blocked').then((t) => console.log('got', t))`,
      'server.js': `const fs = require('node:fs');
        fetch('http://files.test/open').then(async (answer) => {
          fs.writeFileSync('/tmp/connected', '');
          await answer.text().catch(() => {});
          const again = await fetch('http://files.test').then(() => 'reached', () => 'blocked');
          fs.writeFileSync('/tmp/result.new', 'cut off, then ' + again);
          fs.renameSync('/tmp/result.new', '/tmp/result');
        })`,
    });
    return { asked, sandboxes: await sandboxesFor(pc.home, { lookup, allowHosts }) };
  }
  const until = (file: string): string => `until [ -e ${file} ]; do sleep 0.1; done`;

  test('ends before the agent starts, also for its server, and never includes this PC or its network', async () => {
    const { asked, sandboxes } = await useHosts();
    const gets = ['files.test', 'nas.test', 'intranet', 'files.test:8080'].map((host) => `node get.js ${host}`);
    const setup = `${gets.join('; ')}; node server.js > /dev/null 2>&1 & ${until('/tmp/connected')}`;
    const agent = `node get.js files.test; ${until('/tmp/result')}; cp /tmp/result seen.txt`;
    const { said, seen, log } = await work(agent, { sandboxes, ...withSetup(setup) });
    expect(said('got')).toEqual(['reached', 'blocked', 'blocked', 'blocked', 'blocked']);
    expect([seen, asked]).toEqual(['cut off, then blocked', ['files.test:80', 'files.test:80']]);
    expect(log.match(/the setup downloads from .*/g)).toEqual(['the setup downloads from files.test']);
  });

  test("is given to a watch's base branch", async () => {
    const { sandboxes } = await useHosts();
    pc.personPushes({ 'a.txt': 'next' }, 'develop');
    const options = { sandboxes, watchedBranchOf: () => 'develop', ...withSetup('node get.js files.test') };
    expect((await work('true', options, { base: 'develop' })).said('got')).toEqual(['reached']);
  });

  test('is given to an agent by "*" in allowHosts, which gives the setup and the checks nothing', async () => {
    const options = { sandboxes: (await useHosts(['*'])).sandboxes, ...withSetup('node get.js setup.test', 'allowed') };
    const verify = 'node get.js checks.test';
    const { seen, log } = await work('node get.js files.test > seen.txt', options, { verify });
    expect(seen).toBe('got reached');
    expect(new Set(log.match(/^got .*/gm))).toEqual(new Set(['got blocked']));
  });

  test.each(['passed', 'lent'])(
    'shrinks to the fixed hosts for a %s secret, unless the owner wants it',
    async (kind) => {
      const plain = (await useHosts()).sandboxes;
      const token = `made-up-${crypto.randomUUID()}`;
      const sharing = { passEnv: ['SHOP_KEY'], allowPaths: [], limits: { tasks: 4_096, memoryBytes: null } };
      const sandboxes = kind === 'passed' ? await withSharedAccess(plain, sharing, { SHOP_KEY: token }) : plain;
      writeFileSync(join(pc.folder, 'env'), `SHOP_KEY=${token}\n`);
      const lend = kind === 'lent' ? { [pc.origin]: { '.env': join(pc.folder, 'env') } } : {};
      pc.personPushes({ 'example/composer.json': '{}' });
      const run = (network: 'public' | null) => {
        const gets = ['api.github.com', 'storage.googleapis.com', 'files.test'].map((host) => `node get.js ${host}`);
        const { setup } = withSetup(`${gets.join('; ')} # ${network}`, network);
        return work('node get.js api.github.com > seen.txt', { sandboxes, setup: { ...setup, lend } });
      };
      const limited = await run(null);
      expect([...limited.said('got'), limited.seen]).toEqual(['reached', 'blocked', 'blocked', 'got blocked']);
      expect(limited.log).toMatch(/files\.test: .*`peer config set setupNetwork public`/);
      expect((await run('public')).said('got')).toEqual(['reached', 'reached', 'reached']);
    },
  );

  test('includes a registry that takes uploads only if the repository had such a project before the change', async () => {
    const options = { sandboxes: (await useHosts()).sandboxes, ...withSetup('true') };
    const verify = 'node get.js rubygems.org';
    const agent = 'touch Gemfile; { node get.js rubygems.org; node get.js proxy.golang.org; } > seen.txt';
    const without = await work(agent, options, { verify });
    expect([without.seen, new Set(without.said('got'))]).toEqual(['got blocked\ngot blocked', new Set(['blocked'])]);
    pc.personPushes({ 'docs/Gemfile': '' });
    const withRuby = await work(agent, options, { verify });
    expect([withRuby.seen, new Set(withRuby.said('got'))]).toEqual(['got reached\ngot blocked', new Set(['reached'])]);
  });

  test('is not given to saved work', async () => {
    const options = { sandboxes: (await useHosts()).sandboxes, ...withSetup('node get.js files.test') };
    const first = start({ executor: 'echo b > b.txt; echo ready; sleep 60', options });
    await first.said('ready');
    const saved = savedWork(first.job.task, await first.handedOver());
    const next = start({ executor: 'echo c > c.txt', job: { attempt: 2, saved }, options });
    await next.published();
    expect([await first.log(), await next.log()].map((log) => log.match(/^got .*/gm)?.at(-1))).toEqual([
      'got reached',
      'got blocked',
    ]);
  });

  test('is not given to another branch, nor with `"setupNetwork": "allowed"`', async () => {
    const { sandboxes } = await useHosts();
    pc.personPushes({ 'a.txt': 'theirs' }, 'contribution');
    const setup = 'node get.js files.test';
    const other = await work('true', { sandboxes, ...withSetup(setup) }, { base: 'contribution' });
    const allowed = await work('true', { sandboxes, ...withSetup(setup, 'allowed') });
    expect([other.said('got'), allowed.said('got')]).toEqual([['reached', 'blocked'], ['blocked']]);
  });
});

test.each([
  ['is kept without a lent file', 'wc -c < .env > build/made', ['ci']],
  ['is not kept if its setup has copied a lent file', '{ cat .env; echo more; } > build/made', ['ci', 'ci']],
  ["is not kept if its setup has used a lent file's token", 'cut -d= -f2 .env > build/made', ['ci', 'ci']],
])('the clone of a base %s', async (_, script, commands) => {
  const token = 'Lm8qB3Zw7KRt9Vx2Hd5';
  writeFileSync(join(pc.folder, 'mine.env'), `APP_ID=${token}\n`);
  pc.personPushes(locked);
  has('npm', `echo "npm $*"; mkdir -p build node_modules; ${script}`);
  const lend = { [pc.origin]: { '.env': join(pc.folder, 'mine.env') } };
  const options = { setup: { commands: {}, lend, network: 'allowed' as const, installTools: false } };
  const [first, second] = [await work('true', options), await work('true', options)];
  expect([...first.said('npm'), ...second.said('npm')]).toEqual(commands);
  expect(spawnSync('grep', ['-rl', token, pc.home], { encoding: 'utf8' })).toMatchObject({ stdout: '' });
});
