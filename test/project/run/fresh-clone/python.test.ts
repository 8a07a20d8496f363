// @module-tag slow

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { type Files, person, savedWork } from '../../../agents/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { isLongRun, leftToLongRun, needsToolchain } from '../../../support/vitest/long-run.ts';
import { useToolchains } from '../../../support/vitest/toolchains.ts';
import { job, workflow, writeTree } from '../../support.ts';
import { useSetup } from '../setup/support.ts';
import { pythonPackage, writeWheels } from './managers.ts';

const reason = await whyNoSandbox();
const { pc, start, work, has } = useSetup();
useToolchains();
const lacks = (...programs: readonly string[]): boolean => spawnSync('which', programs).status !== 0;

beforeEach(({ skip }) => {
  skip(reason !== null, `it needs a sandbox: ${reason}`);
  skip(lacks('python3', 'uv'), needsToolchain('python3', 'uv'));
  for (const name of ['VIRTUAL_ENV', 'CONDA_PREFIX']) vi.stubEnv(name, undefined);
  return () => vi.unstubAllEnvs();
});

const setup = { commands: {}, lend: {}, network: 'allowed', installTools: false } as const;
/** With their ports, they are also allowed where a mirror has a private address. */
const allowHosts = ['pypi.org:443', 'files.pythonhosted.org:443'];
const inSandbox = async (agent: string, options: Parameters<typeof work>[1] = {}) =>
  work(agent, { sandboxes: await sandboxesFor(pc.home, { allowHosts }), setup, ...options });
const toTest = (condition: string, modules: string): string =>
  `import unittest, ${modules}\nclass Shop(unittest.TestCase):\n    def test_shop(self): self.assertTrue(${condition})\n`;
const offline = '--no-index\n--find-links wheels\n';

function pushWithWheels(folder: string, files: Files): void {
  writeWheels(join(pc.folder, 'checkout', folder, 'wheels'), ['price-1', 'price-2', 'tax-1']);
  pc.personPushes({ '.gitignore': '.venv\n__pycache__\n', ...files });
}

describe('requirements files that disagree', () => {
  const files = (dev: string) => ({
    'requirements.txt': `${offline}price==1`,
    'requirements-dev.txt': offline + dev,
    'test_shop.py': toTest('price.version == 2', 'price'),
  });

  test('go in one after the other, `requirements.txt` first', async () => {
    pushWithWheels('', files('price==2'));
    expect((await inSandbox('echo 1 > shop.py')).verified).toBe(true);
  });

  test('are the fault of the change that makes them disagree', async () => {
    pushWithWheels('', { ...files('tax'), 'test_shop.py': toTest('True', 'price') });
    expect((await inSandbox('printf "\\nprice==2" >> requirements-dev.txt')).verified).toBe(false);
  });
});

test('tests beside the only project get its packages, also in the next task', async () => {
  pushWithWheels('server', {
    'server/requirements.txt': `${offline}price==1`,
    'server/shop.py': 'import price\n',
    'tests/test_shop.py': toTest('shop.price.version == 1', 'shop'),
  });
  const results = [await inSandbox('true'), await inSandbox('echo "# note" >> server/shop.py')];
  expect([...results.map(({ verified }) => verified), results[1]?.log.includes('setting up')]).toEqual([
    true,
    true,
    false,
  ]);
  expect((await inSandbox('sed -i s/==1/==2/ server/requirements.txt')).verified).toBe(false);
});

test('a dependency that the build computes from a source file is gone once the change removes it', async () => {
  const { 'shop/backend.py': backend = '', ...others } = pythonPackage('shop', 'dynamic = ["dependencies"]');
  pushWithWheels('shop', {
    ...others,
    'shop/backend.py': backend.replaceAll('needs.in', 'needs.py'),
    'shop/needs.py': 'price tax',
    'shop/requirements.txt': offline,
    'shop/test_shop.py': toTest('True', 'price'),
  });
  expect((await inSandbox('true')).verified).toBe(true);
  expect((await inSandbox('echo tax > shop/needs.py')).verified).toBe(false);
});

describe('a build backend that reads a source file', () => {
  const breaksInstall = 'sed -i s/__version__/version/ shop/about.py';
  const hasPartialInstall = (log: string): boolean => log.includes('without the project itself` in `shop`: passes');

  function pushShop(about: string, index = offline): void {
    const { 'shop/backend.py': backend = '', ...others } = pythonPackage('shop', '');
    pushWithWheels('shop', {
      ...others,
      'shop/backend.py': `from about import __version__\n${backend}`,
      'shop/about.py': about,
      'shop/requirements.txt': `${index}price==1`,
      'shop/test_shop.py': toTest('True', 'price'),
    });
    // No warm checkout is made from such a branch, so each check installs from nothing.
    pc.personPushes({}, 'task/3f9a01c2');
    person(pc.origin, 'symbolic-ref', 'HEAD', 'refs/heads/task/3f9a01c2');
  }

  /** The first attempt saves its work untested. The second attempt starts with that work in its clone. */
  async function resume(agent: string) {
    const first = start({ executor: agent, setup: { commands: { [pc.origin]: false } } });
    await first.reports.wait('ready');
    await first.agents.close();
    const job = { ...first.job, attempt: 2, saved: savedWork(first.job.task, first.reports.lastCheckpoint) };
    const sandboxes = await sandboxesFor(pc.home, { allowHosts });
    const verify = { commands: {}, maxFixes: 0 };
    const next = pc.start('true', job, { meshSecret: 'other', sandboxes, setup, verify });
    return { verified: (await next.published()).verified, log: await next.log() };
  }

  test.for([
    ['a change', inSandbox],
    ['resumed work', resume],
  ] as const)('%s that breaks the install gets no fallback that leaves the project out', async ([, run]) => {
    pushShop('__version__ = "1"\n');
    const { verified, log } = await run(breaksInstall);
    expect([verified, hasPartialInstall(log)], log).toEqual([false, false]);
  });

  test.for([
    ['a change', inSandbox],
    ['resumed work', resume],
  ] as const)("with an unreachable registry, %s gets one try and none of the PC's packages", async ([, run]) => {
    // Nothing listens on the sandbox's own loopback.
    pushShop('__version__ = "1"\n', '--index-url http://127.0.0.1:9/simple\n');
    const { verified, log } = await run(`${breaksInstall}; sed -i 's/, price//' shop/test_shop.py`);
    expect([verified, log]).toEqual([undefined, expect.stringContaining('from 127.0.0.1:9')]);
    expect(log).not.toMatch(/own Python packages|without the project itself|without the change, setting up/);
  });

  test('resumed work gets that fallback if the base commit needs it', async () => {
    pushShop('');
    const { verified, log } = await resume('mkdir shop/notes; touch shop/notes/a.py');
    expect([verified, hasPartialInstall(log)], log).toEqual([true, true]);
  });
});

test.for([
  ['the detected tests', null],
  ["the user's test command", 'python3 -m unittest'],
] as const)(
  "with %s, the PC's own packages are named, and do not vouch for changed requirements",
  async ([, command]) => {
    const verify = { commands: command === null ? {} : { [pc.origin]: command }, maxFixes: 0 };
    pushWithWheels('', {
      'requirements.txt': `${offline}-r deps/base.in`,
      'deps/base.in': 'price==7',
      'test_shop.py': toTest('True', 'os'),
    });
    const harmless = await inSandbox('echo 1 > shop.py', { verify });
    expect([harmless.verified, harmless.log]).toEqual([true, expect.stringContaining('own Python packages`: passes')]);
    const update = await inSandbox('sed -i s/==7/==8/ deps/base.in', { verify });
    expect([update.verified, update.log]).toEqual([undefined, expect.stringContaining('`pip install`: not run')]);
  },
);

test('an environment that the user has activated does not vouch for changed requirements', async () => {
  vi.stubEnv('VIRTUAL_ENV', join(pc.folder, 'venv'));
  pushWithWheels('', { 'requirements.txt': `${offline}price==1`, 'test_shop.py': toTest('True', 'os') });
  const update = await inSandbox('sed -i s/==1/==8/ requirements.txt');
  expect([update.verified, update.log]).toEqual([undefined, expect.stringContaining('`pip install`: not run')]);
  expect(update.log).toContain('deactivate it before you start the peer');
  const harmless = await inSandbox('echo 1 > shop.py');
  expect([harmless.verified, harmless.log]).toEqual([true, expect.stringContaining('Python environment`: passes')]);
});

test('a PC that cannot create a virtual environment does not verify changed requirements', async ({ skip }) => {
  process.env.PATH = '/usr/bin:/bin';
  skip(!lacks('uv') || lacks('python3'), 'it needs a system that has Python, but no uv');
  // Debian's Python is like this without the package python3-venv.
  const python = spawnSync('which', ['python3'], { encoding: 'utf8' }).stdout.trim();
  has('python3', `case "$*" in *ensurepip*) exit 1;; esac; exec ${python} "$@"`);
  process.env.PATH = `${join(pc.folder, 'bin')}:/usr/bin:/bin`;
  pushWithWheels('', { 'requirements.txt': `${offline}price==1`, 'test_shop.py': toTest('True', 'os') });
  const update = await work('sed -i s/==1/==8/ requirements.txt', { setup });
  expect([update.verified, update.log]).toEqual([undefined, expect.stringContaining('`pip install`: not run')]);
  expect((await work('echo 1 > shop.py', { setup })).verified).toBe(true);
});

test("a job's own `uv venv` and `uv pip install` work, and what the peer has installed is not repeated", async () => {
  const steps = [
    // uv 0.8 refuses this variable beside `--allow-existing`.
    'uv venv && python3 -c "import os; assert not os.getenv(\'UV_VENV_CLEAR\')"',
    'uv pip install -r requirements.txt',
    'uv pip install --system --no-index --find-links wheels tax',
    'python3 -c "import price, tax, shop"',
  ];
  pushWithWheels('api', {
    'api/requirements.txt': `${offline}price==1`,
    'api/shop.py': '',
    'api/test_shop.py': toTest('True', 'price'),
    ...workflow({ imports: job(steps, { defaults: { run: { 'working-directory': 'api' } } }) }),
  });
  const { verified, log } = await inSandbox('echo "# note" > api/shop.py');
  expect([verified, log.includes(`preparing: ${steps[1]}`)], log).toEqual([true, false]);
  expect(log).toContain('`imports`: passes');
  expect((await inSandbox('echo "import gone" > api/shop.py')).verified).toBe(false);
});

describe('an application that its build backend cannot package', () => {
  const project = '[project]\nname = "shop"\nversion = "1"\nrequires-python = ">=3.9"\ndependencies = ["six"]\n';
  const toBackend = (name: string, module: string) =>
    `[build-system]\nrequires = ["${name}"]\nbuild-backend = "${module}"\n`;
  const [setuptools, hatchling] = [
    toBackend('setuptools', 'setuptools.build_meta'),
    toBackend('hatchling', 'hatchling.build'),
  ];
  const application = { 'app/__init__.py': '', 'alembic/env.py': '', 'tests/test_shop.py': toTest('True', 'app, six') };

  test.for([
    ['setuptools and pip', setuptools, null],
    ['Hatchling and pip', hatchling, null],
    ['Hatchling and uv', hatchling, 'uv'],
    ['Poetry', toBackend('poetry-core', 'poetry.core.masonry.api'), 'poetry'],
  ] as const)('gets its dependencies with %s, and the result says so', async ([, backend, manager], { skip }) => {
    // The backends come from the registry.
    skip(!isLongRun, leftToLongRun);
    skip(manager !== null && lacks(manager), needsToolchain(manager ?? ''));
    const checkout = join(pc.folder, 'checkout');
    writeTree(checkout, { '.gitignore': '.venv\n__pycache__\n', 'pyproject.toml': project + backend, ...application });
    if (manager !== null) {
      const env = { ...process.env, POETRY_VIRTUALENVS_IN_PROJECT: 'true' };
      expect(spawnSync(manager, ['lock'], { cwd: checkout, env }).status).toBe(0);
    }
    pc.personPushes();
    const { verified, log } = await inSandbox('echo "# note" > app/a.py');
    expect([verified, log], log).toEqual([true, expect.stringMatching(/without the project itself`: passes/)]);
  });

  test('is the fault of the change that makes it so, also without a warm checkout', async ({ skip }) => {
    skip(!isLongRun, leftToLongRun);
    const { 'alembic/env.py': _, ...files } = application;
    pc.personPushes({
      '.gitignore': '.venv\n__pycache__\n*.egg-info\n',
      'pyproject.toml': project + setuptools,
      ...files,
    });
    // No warm checkout is made from such a branch.
    pc.personPushes({}, 'task/3f9a01c2');
    person(pc.origin, 'symbolic-ref', 'HEAD', 'refs/heads/task/3f9a01c2');
    expect((await inSandbox('mkdir alembic; touch alembic/env.py')).verified).toBe(false);
  });
});
