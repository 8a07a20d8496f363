// @module-tag slow

import { globSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { job, workflow, writeTree } from '../../project/support.ts';
import { whyNoSandbox } from '../../sandbox/support.ts';
import { CliRun, runCli } from '../../support/cli.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { waitFor } from '../../support/wait.ts';
import { CliWorld } from '../world.ts';

const reason = await whyNoSandbox();
let world: CliWorld;
beforeEach(({ skip }) => {
  world = new CliWorld();
  skip(reason !== null, `it needs a sandbox: ${reason}`);
  mkdirSync(world.home);
});
afterEach(() => world[Symbol.asyncDispose]());

const repositoryWith = (files: Readonly<Record<string, string>>): string =>
  makeBareRepository(join(world.folder, 'r.git'), files);

async function run(args: readonly string[]) {
  const [outCount, errCount] = [world.stdout.length, world.stderr.length];
  await world.run([...args], { PATH: process.env.PATH });
  return { stdout: world.stdout.slice(outCount).join('\n'), stderr: world.stderr.slice(errCount).join('\n') };
}

/** Returns the attempt's log. The output of `peer run` leaves out progress that follows too quickly. */
async function runTask(repo: string, agent: string): Promise<string> {
  await run(['run', '--repo', repo, '--prompt', 'Add a note', '--command', agent]);
  const [log = ''] = globSync(join(world.home, 'logs', '*', '1.log'));
  return readFileSync(log, 'utf8');
}

it('leaves the first task nothing to run on the base commit, and nothing to build for its agent', async () => {
  const repo = repositoryWith({
    Makefile: 'all:\n\t@touch out\ntest: all\n\t@echo "# pass 1"\n',
    '.gitignore': 'out\n',
    ...workflow({ lint: job(['! grep debugger *.c']) }),
    'a.c': '',
  });
  await run(['doctor', '--repo', repo]);
  const output = await runTask(repo, 'ls out && echo "// note" > a.c');
  expect(output).toContain('set up from an earlier task: make all');
  expect(output).toContain('verified: 2 checks passed');
  expect(output).not.toMatch(/baseline run|without the change/);
});

it('remembers no failure', async () => {
  const repo = repositoryWith({ Makefile: 'test:\n\t@false\n', ...workflow({ lint: job(['nosuchlinter']) }) });
  await run(['doctor', '--repo', repo]);
  expect(readdirSync(world.home)).not.toContain('checks');
});

it('shows each job and each result at once, and prints what it has found when it is stopped', async () => {
  const repo = repositoryWith({
    Makefile: 'test:\n\t@echo ok 1\n',
    ...workflow({ slow: job(['sleep 3600 && lint']) }),
  });
  const doctor = new CliRun(['doctor', '--repo', repo], { PEER_HOME: world.home });
  await waitFor(
    'the second job',
    () => doctor.stderr.includes('sleep 3600 && lint …'),
    () => doctor.stderr,
  );
  expect(doctor.stderr).toMatch(/job 1 of 2: tests\nmake test …\n +passed: make test \(.*\njob 2 of 2: slow\n/);
  await doctor.end('SIGINT');
  expect(doctor.stdout).toMatch(/^ok +test +make test/m);
  expect(doctor.stderr).toContain('the test run was stopped');
});

it('names a failed install first, with both versions, and starts no step that needs it', async () => {
  const error =
    'error shop@1.0.0: The engine "node" is incompatible with this module. Expected version "8.1.0". Got "8.9.0"';
  const bin = join(world.folder, 'bin');
  writeTree(bin, { npm: `#!/bin/sh\necho '${error}'; echo 'error Found incompatible module.'; exit 1\n` });
  const repo = repositoryWith({
    'package.json': JSON.stringify({ scripts: { test: 'jest' }, dependencies: { jest: 'file:jest.tgz' } }),
    'a.test.js': '',
    ...workflow({
      unit: job(['npm ci', 'npx codegen', 'npm test']),
      e2e: job(['npm ci', 'npx wait-on tcp:3000', 'npx cypress run']),
    }),
  });
  const { stdout, stderr } = await runCli(['doctor', '--repo', repo], {
    PEER_HOME: world.home,
    PATH: `${bin}:${process.env.PATH}`,
  });
  expect(stdout.match(/^BAD +\w+/gm)?.map((row) => row.split(/ +/)[1])).toEqual(['install', 'cause']);
  expect(stdout).toMatch(/^BAD +install +npm install --no-package-lock ended with exit code 1/m);
  expect(stdout).toMatch(/^BAD +cause .*`npm install --no-package-lock` fails.*"8\.1\.0"\. Got "8\.9\.0"/m);
  expect(stdout).not.toMatch(/some tests may not have run|codegen` \(it/);
  expect(stderr).not.toMatch(/^npx .* …$/m);
});
