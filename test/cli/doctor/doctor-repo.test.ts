// @module-tag slow

import { globSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { meshIdOf, RecordFolder } from '../../../src/daemon/settings/records.ts';
import { locateHome } from '../../../src/peer/home/home.ts';
import { createMeshCredentials, saveMesh } from '../../../src/peer/home/mesh.ts';
import { shop, whyNoPostgres } from '../../agents/testing/shop.ts';
import { documentOf } from '../../daemon/settings/documents.ts';
import { job, workflow } from '../../project/support.ts';
import { whyNoSandbox } from '../../sandbox/support.ts';
import { CliRun, runCli } from '../../support/cli.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { waitFor } from '../../support/wait.ts';
import { CliWorld } from '../world.ts';

let world: CliWorld;
beforeEach(() => {
  world = new CliWorld();
});
afterEach(() => world[Symbol.asyncDispose]());

const repositoryWith = (files: Readonly<Record<string, string>>): string =>
  makeBareRepository(join(world.folder, 'r.git'), files);

async function rehearse(repo: string, ...flags: readonly string[]) {
  const code = await world.run(['doctor', '--repo', repo, ...flags], { PATH: process.env.PATH });
  return { code, stdout: world.stdout.join('\n'), stderr: world.stderr.join('\n') };
}

it('installs and tests as a task would, shows each command with its time, and leaves nothing', async () => {
  const repo = repositoryWith({ Makefile: 'test:\n\ttest -e made && echo ok 1\n' });
  mkdirSync(world.home);
  writeFileSync(join(world.home, 'config.json'), JSON.stringify({ setup: { [repo]: 'touch made' } }));
  const { code, stdout, stderr } = await rehearse(repo);
  expect(stdout).toMatch(
    /ok +clone +main \([\d.]+ s\)\nok +install +touch made \([\d.]+ s\)\nok +test +make test \([\d.]+ s\)\nok +verdict +a harmless change would be verified$/m,
  );
  expect(stderr).toContain('make test …');
  expect([code, readdirSync(join(world.home, 'tmp'))]).toEqual([0, []]);
});

it.each([
  [{}, /^ok +tool +Node [\d.]+$/m],
  [{ engines: { node: '>=20' } }, /^ok +tool +Node [\d.]+, from package\.json$/m],
])('names package.json as the source of the Node version only if it asks for one: %j', async (fields, row) => {
  const manifest = JSON.stringify({ ...fields, scripts: { test: 'true' } });
  expect((await rehearse(repositoryWith({ 'package.json': manifest }))).stdout).toMatch(row);
});

it.skipIf((await whyNoSandbox()) !== null)('suggests no service for a repository without tests', async () => {
  const { stdout } = await rehearse(repositoryWith({ 'README.md': 'Hello\n' }));
  expect(stdout).toContain('The mesh also works without tests');
  expect(stdout).not.toContain('need a service');
});

it.skipIf((await whyNoSandbox()) !== null)('shows the output of what fails, and names one way out', async () => {
  const repo = repositoryWith({ Makefile: 'test:\n\t@echo no calendar; false\n' });
  const { code, stdout, stderr } = await rehearse(repo);
  expect([code, stderr]).toEqual([1, expect.stringContaining('  no calendar')]);
  expect(stdout).toContain('add --fix');
  expect(stdout).not.toContain('"verify"');
});

it('names the setting `verify` as the source of a mistyped command, and says how to correct it', async () => {
  const repo = repositoryWith({
    Makefile: 'test:\n\t@echo ok 1\n',
    '.peer/checks.yml': 'jobs:\n  test:\n    steps:\n      - run: make test\n',
  });
  mkdirSync(world.home);
  writeFileSync(join(world.home, 'config.json'), JSON.stringify({ verify: { [repo]: 'make tset' } }));
  const { code, stdout, stderr } = await rehearse(repo);
  expect(stderr).toMatch(/^job tests \(tests from the setting `verify`.*\n +test +make tset$/m);
  expect(stdout).toContain(`peer config set verify COMMAND --repo ${repo}`);
  expect(stdout).toContain(`peer config unset verify --repo ${repo}`);
  expect(stdout).not.toMatch(/save this as|sandbox off/);
  expect(code).toBe(1);
});

async function rehearseBorrowed(command: string) {
  const repo = repositoryWith({ Makefile: 'test:\n\t@echo ok 1\n' });
  mkdirSync(world.home);
  const [home, mesh] = [locateHome(world.context().env), createMeshCredentials('home')];
  await saveMesh(home, mesh);
  const document = documentOf('desktop', { verify: { [repo]: command } });
  const signed = { body: JSON.stringify(document), signature: '' };
  const records = new RecordFolder(home, meshIdOf(mesh));
  await records.save({ peer: document.peer, role: 'member', signed, document });
  // Work does not wait for a PC that has less protection than this one.
  writeFileSync(join(world.home, 'config.json'), '{"sandbox": "off"}');
  return rehearse(repo);
}

it('warns of the wait for another PC, and names the program that this PC lacks', async () => {
  const { code, stdout } = await rehearseBorrowed('dbcheck && make test');
  expect(stdout).toMatch(/^! +cause +a harmless change would not be verified .*desktop.*`dbcheck` is missing/m);
  expect(stdout).not.toMatch(/^BAD|--fix|save this as/m);
  expect(code).toBe(0);
});

it('fails if the command of another PC fails for no known cause, as a mistyped one does', async () => {
  const { code, stdout } = await rehearseBorrowed('make tset');
  expect(stdout).toMatch(/^BAD +cause +a harmless change would not be verified .*correct `verify` on desktop/m);
  expect(code).toBe(1);
});

it('shows the failing test, although a table of coverage follows it, and predicts the verdict', async () => {
  const { stdout, stderr } = await rehearse(
    repositoryWith({ Makefile: 'test:\n\t@echo "not ok 1 - adds"; seq 50; false\n' }),
  );
  expect(stderr).toContain('  not ok 1 - adds\n  …\n');
  expect(stdout).toContain('a harmless change would not be verified: `make test` fails without the change too');
  expect(stdout).toMatch(/^! +tests +Failing both with and without this change: `adds`\.$/m);
});

it.skipIf((await whyNoSandbox()) !== null)('does not advise `allowHosts` for the name of a container', async () => {
  const { stdout } = await rehearse(
    repositoryWith({ Makefile: `test:\n\t@node -e 'require("net").connect(5432, "db")'\n` }),
  );
  expect(stdout).toContain('the sandbox has blocked `db`');
  expect(stdout).not.toContain('set allowHosts');
});

it.skipIf((await whyNoSandbox()) !== null)(
  'names the sandbox if a test waits for a connection to time out',
  async () => {
    const dial = 'require("net").connect(9, "192.0.2.1").on("error", () => process.exit(1))';
    const { stdout } = await rehearse(repositoryWith({ Makefile: `test:\n\t@node -e '${dial}'\n` }));
    expect(stdout).toContain('an IP address that the sandbox cannot reach');
  },
);

it.skipIf((await whyNoSandbox()) !== null)('says how to tell whether the sandbox causes a failure', async () => {
  const repo = repositoryWith({ Makefile: 'test:\n\t@echo AssertionError: expected true; false\n' });
  expect((await rehearse(repo)).stdout).toContain('compare after `peer config set sandbox off`');
  writeFileSync(join(world.home, 'config.json'), '{"sandbox": "off"}');
  const [, withoutSandbox] = (await rehearse(repo)).stdout.split('switched off');
  expect(withoutSandbox).toContain('would not be verified');
  expect(withoutSandbox).not.toContain('compare with');
});

it('quotes the error that has ended the tests, in place of a guess', async () => {
  const error = 'Error: "MONGODB_URL" is required';
  const { stdout } = await rehearse(repositoryWith({ Makefile: `test:\n\t@echo '  ${error}'; seq 3; false\n` }));
  expect(stdout).toMatch(new RegExp(`^BAD +test +make test ended .*: ${error}$`, 'm'));
  expect(stdout).not.toContain('the sandbox may be the cause');
});

it.skipIf(whyNoPostgres !== null)(
  'shows the environment with its source, and the first thing that does not work',
  async () => {
    const { stdout, stderr } = await rehearse(repositoryWith({ ...shop(), 'migrate.sh': 'echo no such type; false' }));
    expect(stdout).toMatch(/^ok +service +Postgres [\d.]+ on localhost:5432, from \.github\/workflows\/ci\.yml$/m);
    expect(stdout).toMatch(/^BAD +first fault +`sh migrate.sh` \(it ended with exit code 1\)$/m);
    expect(stdout).toContain('add --fix');
    expect(stderr).toContain('  no such type');
  },
);

it.skipIf((await whyNoSandbox()) !== null)('calls no host the fix if an earlier step has failed', async () => {
  const files = {
    Makefile: `test:\n\t@node -e 'fetch("https://smtp.firm.test")'\n`,
    ...workflow({ ci: job(['migrate up', 'make test']) }),
  };
  const { stdout } = await rehearse(repositoryWith(files));
  expect(stdout).toMatch(/^BAD +first fault +`migrate up`/m);
  expect(stdout).toContain('The sandbox blocked `smtp.firm.test` during a failed command.');
  expect(stdout).not.toContain('To fix this');
});

it('starts no task for --fix if the tests work, and needs a repository for it', async () => {
  const { code, stdout } = await rehearse(repositoryWith({ Makefile: 'test:\n\t@echo ok 1\n' }), '--fix');
  expect([code, stdout]).toEqual([0, expect.stringContaining('No task was started: the tests already work')]);
  expect(await world.run(['doctor', '--fix'])).toBe(2);
});

it('shows the pipeline, and prints it as a file that gives the same verdict', async () => {
  const files = { Makefile: 'test:\n\t@echo ok 1\n' };
  const { stdout, stderr } = await rehearse(repositoryWith(files), '--json');
  expect(stderr).toContain('job tests (tests)\n  test     make test');
  const { checksFile } = JSON.parse(stdout);
  expect(checksFile).toBe('jobs:\n  test:\n    steps:\n      - run: make test\n');
  const withFile = makeBareRepository(join(world.folder, 'other.git'), { ...files, '.peer/checks.yml': checksFile });
  const { stdout: both } = await rehearse(withFile);
  expect(both).toMatch(/ok +verdict +a harmless change would be verified/);
});

it.each(['SIGTERM', 'SIGINT'] as const)('ends the running step at %s, and leaves nothing', async (signal) => {
  const repo = repositoryWith({ Makefile: "test:\n\ttrap '' TERM INT; touch started; sleep 3600\n" });
  const run = new CliRun(['doctor', '--repo', repo], { PEER_HOME: world.home });
  const scratch = join(world.home, 'tmp');
  await waitFor(
    'the tests run',
    () => globSync(join(scratch, '**', 'started')).length > 0,
    () => run.stderr,
  );
  await run.end(signal);
  expect(run.stderr).toMatch(/stopping, and deleting the temporary clone …\n.*the test run was stopped/);
  expect(readdirSync(scratch)).toEqual([]);
});

it('does not call a suite without tests ok', async () => {
  const { stdout } = await rehearse(repositoryWith({ Makefile: 'test:\n\t@echo "# pass 0"\n' }));
  expect(stdout).toMatch(/^! +test +make test ran no test/m);
});

it.each([
  ['some', "test('cpu', () => {});", /^ok +test +npm test \([\d.]+ s, 1 test skipped\)$/m],
  ['all', '', /^! +test +npm test ran no test \([\d.]+ s, 1 test skipped\)$/m],
])('says how many tests were skipped, if %s were', async (_, otherTest, row) => {
  const { stdout } = await rehearse(
    repositoryWith({
      'package.json': '{"scripts": {"test": "node --test"}}',
      'a.test.js': `const { test } = require('node:test'); test('gpu', { skip: 'no CUDA' }, () => {}); ${otherTest}`,
    }),
  );
  expect(stdout).toMatch(row);
  expect(stdout).not.toContain('--fix');
  expect(stdout.includes('All tests have skipped themselves')).toBe(otherTest === '');
});

it('names sources that no test covers', async () => {
  const { stdout } = await rehearse(
    repositoryWith({ 'package.json': '{"scripts": {"test": "echo ok 1"}}', 'api/a.rb': '' }),
  );
  expect(stdout).toContain('no tests were found for `api/a.rb`');
});

it('says that a repository without tests cannot be verified', async () => {
  const { code, stdout } = await rehearse(repositoryWith({ 'a.md': '' }));
  expect([code, stdout]).toEqual([0, expect.stringMatching(/! +test +no test command was found/)]);
});

it.skipIf((await whyNoSandbox()) !== null)(
  'names the line for config.json that lets the tests reach a host',
  async () => {
    const { stdout } = await rehearse(
      repositoryWith({ Makefile: `test:\n\t@node -e 'fetch("https://api.firm.test")'\n` }),
      '--json',
    );
    expect(JSON.parse(stdout)).toMatchObject({ ok: false, settings: ['"allowHosts": ["api.firm.test"]'] });
  },
);

it("names the failed install in its last row if the PC's own Python packages do not suffice", async () => {
  const repo = repositoryWith({ 'requirements.txt': './gone\n', 'test_a.py': 'import unittest, gone\n' });
  expect(JSON.parse((await rehearse(repo, '--json')).stdout).checks.at(-1).detail).toMatch(/The install says: .*gone/);
});

it('does not take a linter for the tests, nor print a file that would', async () => {
  const repo = repositoryWith({ Makefile: 'check:\n\tnode --check a.js\n', 'a.js': '' });
  const { stdout } = await rehearse(repo, '--json');
  expect(JSON.parse(stdout).checksFile).toBeUndefined();
  expect(JSON.parse(stdout).checks.at(-1).detail).toContain('`make check` does not report any tests');
});

it.each([
  ['sh: 1: bun: not found', 127, /needs `bun`.* add the step `uses: oven-sh\/setup-bun@v2` to the job `test`/],
  ['sh: 1: protoc: not found', 127, /needs `protoc`, which is not on this PC$/],
  ['not ok 1 - Cannot connect to the Docker daemon', 1, /Docker is not available/],
  ['not ok 1 - Error: no DATABASE_URL', 1, /\. First error: `.*no DATABASE_URL`$/],
])('names what is missing in its last row: %s', async (output, code, row) => {
  const repo = repositoryWith({ Makefile: `test:\n\t@echo "${output}"; exit ${code}\n` });
  expect(JSON.parse((await rehearse(repo, '--json')).stdout).checks.at(-1).detail).toMatch(row);
});

it.skipIf((await whyNoSandbox()) !== null)('leaves the jobs that cannot run here out of the file', async () => {
  const jobs = workflow({ style: job(['no-such-linter --check']), syntax: job(['sh -n a.sh']) });
  const repo = repositoryWith({ Makefile: 'test:\n\t@echo ok 1\n', 'a.sh': '', ...jobs });
  const { checksFile } = JSON.parse((await rehearse(repo, '--json')).stdout);
  expect(checksFile).toContain('sh -n a.sh');
  expect(checksFile).not.toContain('no-such-linter');
});

it.skipIf((await whyNoSandbox()) !== null)(
  'leaves its install to the first task, in a clone with its own git identity',
  async () => {
    const manifest = { scripts: { test: 'echo ok 1' }, dependencies: { local: 'file:local' } };
    const repo = repositoryWith({
      '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\n',
      '.gitignore': 'node_modules',
      'package.json': JSON.stringify(manifest),
      'local/package.json': '{"name": "local", "version": "1.0.0"}',
    });
    const env = { PEER_HOME: world.home };
    git(
      world.folder,
      'clone',
      '--quiet',
      '--config',
      'user.name=Ann',
      '--config',
      'user.email=ann@work.test',
      repo,
      'mine',
    );
    const options = { cwd: join(world.folder, 'mine') };
    await runCli(['doctor', '--repo', repo], env, options);
    await runCli(['run', '--prompt', 'Add a file', '--repo', repo, '--command', 'echo b > b.txt'], env, options);
    const logs = globSync(join(world.home, 'logs', '**', '*.log')).map((file) => readFileSync(file, 'utf8'));
    expect(logs.join()).toContain('set up from an earlier task: npm install');
    expect(logs.join()).not.toContain('setting up: npm install');
  },
);

it('names the package in its last row if the install fails', async () => {
  const repo = repositoryWith({
    '.npmrc': 'offline=true\nupdate-notifier=false\n',
    'package.json': JSON.stringify({ scripts: { test: 'node --test' }, dependencies: { gone: 'file:gone-1.0.0.tgz' } }),
  });
  const { stdout } = await rehearse(repo, '--json');
  expect(JSON.parse(stdout).checks.at(-1).detail).toContain('gone-1.0.0.tgz');
  expect(stdout).not.toContain('the sandbox may be the cause');
});
