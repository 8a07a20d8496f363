// @module-tag slow
// @module-tag promise ("Verified" means that your own tests have passed)

import { spawnSync } from 'node:child_process';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { cleanHome } from '../../../../src/project/run/setup/clean.ts';
import { emptyRecord } from '../../../../src/project/run/setup/record.ts';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { isLongRun, needsToolchain } from '../../../support/vitest/long-run.ts';
import { job, workflow, writeTree } from '../../support.ts';
import { useSetup } from '../setup/support.ts';

const reason = await whyNoSandbox();
const { pc, work, has } = useSetup();
const lacks = (...programs: readonly string[]): boolean => spawnSync('which', programs).status !== 0;
const inSandbox = async (agent: string) => work(agent, { sandboxes: await sandboxesFor(pc.home) });

describe.skipIf(reason !== null)('a check of a later task', () => {
  const project = (rest: object = {}) => ({
    'package.json': JSON.stringify({ scripts: { postinstall: 'own', test: 'x' }, dependencies: { dep: '1' }, ...rest }),
    'package-lock.json': '{}',
    '.gitignore': 'node_modules',
    'a.js': 'base',
  });

  /** Like the real one, it runs the project's `postinstall` as a part of the install. */
  const hasManager = (name: string, scripts: { install?: string; own?: string; test: string }) =>
    has(
      name,
      `own() { ${scripts.own ?? ':'}; }
      case $1 in
        ci|install) echo "install runs"; mkdir -p node_modules/dep; echo dep > node_modules/dep/index.js
          ${scripts.install ?? ':'}; ! grep -q '"own"' package.json || own ;;
        run) own ;;
        test) echo "sees $({ ${scripts.test}; } | xargs)"; echo ok 1 ;;
      esac`,
    );

  async function runSecondTask(agent = 'echo change > a.js') {
    await inSandbox('true');
    const { said } = await inSandbox(agent);
    return { installCount: said('install').length, seen: said('sees') };
  }

  test('keeps the packages with their downloads, and nothing that the own script has put among them', async () => {
    pc.personPushes(project());
    hasManager('npm', {
      install: 'mkdir -p ~/.cache/browser node_modules/.cache/binary node_modules/.prisma/$(cat a.js)',
      own: 'mkdir -p ~/.cache/own-$(cat a.js) node_modules/dep/$(cat a.js) node_modules/.cache/$(cat a.js)',
      test: 'ls -d ~/.cache/[bo]* node_modules/.cache/* node_modules/dep/* node_modules/.prisma/* | xargs -n 1 basename',
    });
    const { installCount, seen } = await runSecondTask();
    expect([installCount, seen[0]?.split(' ').toSorted()]).toEqual([
      0,
      ['binary', 'browser', 'change', 'change', 'index.js', 'own-change'],
    ]);
  });

  test('shares the install of a project that only a job needs', async () => {
    const tools = Object.fromEntries(Object.entries(project()).map(([path, text]) => [`tools/lint/${path}`, text]));
    const inTools = (run: string) => ({ run, 'working-directory': 'tools/lint' });
    const jobs = {
      one: job([inTools('npm ci'), inTools('npm test')]),
      two: job([inTools('npm ci'), inTools('npm test -- -x')]),
    };
    pc.personPushes({ ...tools, ...workflow(jobs) });
    hasManager('npm', { own: 'cp a.js built', test: 'cat built' });
    await inSandbox('echo first > tools/lint/a.js');
    const { said } = await inSandbox('echo second > tools/lint/a.js');
    expect([said('install'), said('sees')]).toEqual([[], ['second', 'second']]);
  });

  const editing = { own: 'cat a.js >> node_modules/dep/index.js', test: 'cat node_modules/dep/index.js' };

  test('installs again if the own script edits a package', async () => {
    pc.personPushes(project());
    hasManager('npm', editing);
    expect((await runSecondTask()).seen).toEqual(['dep change']);
  });

  test("installs again if a package's script generates a file among the sources", async () => {
    pc.personPushes(project());
    hasManager('npm', { install: 'cp a.js generated.js', test: 'cat generated.js' });
    expect((await runSecondTask()).seen).toEqual(['change']);
  });

  test('keeps a package that a tracked patch edits', async () => {
    pc.personPushes({ ...project(), 'patches/dep.patch': '+++ b/node_modules/dep/index.js\n' });
    hasManager('npm', { ...editing, own: 'echo patched > node_modules/dep/index.js' });
    expect(await runSecondTask()).toEqual({ installCount: 0, seen: ['patched'] });
  });

  test('has no trace of a patch that the change has deleted', async () => {
    const { 'package-lock.json': _, ...files } = project();
    pc.personPushes({ ...files, 'yarn.lock': '', 'patches/dep.patch': '+++ b/node_modules/dep/patched\n' });
    hasManager('yarn', {
      own: '[ ! -e patches/dep.patch ] || touch node_modules/dep/patched',
      test: 'ls node_modules/dep',
    });
    expect((await runSecondTask('rm patches/dep.patch')).seen).toEqual(['index.js']);
  });

  test('keeps nothing that the command of `.cursor/environment.json` has built', async () => {
    const environment = JSON.stringify({ install: '[ -e dist ] || cp a.js dist' });
    const Makefile = 'test:\n\t@echo sees $$(cat dist); echo ok 1\n';
    pc.personPushes({ '.cursor/environment.json': environment, Makefile, 'a.js': 'base' });
    expect((await runSecondTask()).seen).toEqual(['change']);
  });

  test('runs every install script of a workspace again, and links the program that one builds', async () => {
    const scripts = {
      preinstall: 'cp -r src node_modules/client',
      test: 'echo sees $(ls node_modules/client) $(tool); echo ok 1',
    };
    const tool = { name: 'tool', version: '1.0.0', bin: 'cli', scripts: { prepare: 'cp ../program cli' } };
    pc.personPushes({
      '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\n',
      '.gitignore': 'node_modules\ncli',
      'package.json': JSON.stringify({ scripts, workspaces: ['tool'] }),
      'tool/package.json': JSON.stringify(tool),
      'src/old.js': '',
      program: '#!/bin/sh\necho base\n',
    });
    const { seen } = await runSecondTask('mv src/old.js src/new.js; sed -i s/base/change/ program');
    expect(seen).toEqual(['new.js change']);
  });

  test.each([
    ['npm', '11.6.0', 'package-lock.json', 'dep'],
    ['npm', '12.0.0', 'package-lock.json', 'nothing'],
    ['pnpm', '10.34.0', 'pnpm-lock.yaml', 'dep'],
    ['pnpm', '12.31.0', 'pnpm-lock.yaml', 'nothing'],
    ['yarn', '1.22.22', 'yarn.lock', 'nothing'],
  ])("shows the root's `preinstall` what %s %s would", async (name, version, lockFile, expected) => {
    const { 'package-lock.json': _, ...files } = project({ scripts: { preinstall: 'x', test: 'x' } });
    pc.personPushes({ ...files, [lockFile]: '{}' });
    has(
      name,
      `case $1 in
        --version) echo ${version} ;;
        ci|install) mkdir -p node_modules/dep; echo dep > node_modules/dep/index.js ;;
        run) cat node_modules/dep/index.js >> seen || echo nothing >> seen ;;
        test) echo sees $(cat seen node_modules/dep/index.js); echo ok 1 ;;
      esac`,
    );
    expect((await runSecondTask()).seen).toEqual([`${expected} dep`]);
  });

  test('notices a header that cgo includes from another folder', async ({ skip }) => {
    skip(lacks('go', 'cc') || !isLongRun, needsToolchain('go', 'cc'));
    pc.personPushes({
      'go.mod': 'module shop\ngo 1.19\n',
      'include/rate.h': '#define RATE 19\n',
      'rate/rate.go': 'package rate\n// #include "../include/rate.h"\nimport "C"\nconst Rate = C.RATE\n',
      'rate/rate_test.go':
        'package rate\nimport "testing"\nfunc TestRate(t *testing.T) { if Rate != 19 { t.Fail() } }\n',
    });
    expect((await inSandbox('sed -i s/19/7/ include/rate.h')).verified).toBe(false);
  });

  test('gets a new copy of a `file:` package that has changed', async () => {
    const { 'package-lock.json': _, ...files } = project({ dependencies: { lib: 'file:lib' } });
    pc.personPushes({ ...files, 'yarn.lock': '', 'lib/package.json': '{}', 'lib/a.js': 'base' });
    hasManager('yarn', { install: 'cp -rn lib node_modules', test: 'cat node_modules/lib/a.js' });
    expect(await runSecondTask('echo change > lib/a.js')).toEqual({ installCount: 1, seen: ['change'] });
  });

  test('compiles the own crates, and no third-party crate', async ({ skip }) => {
    skip(lacks('cargo', 'cc'), needsToolchain('cargo', 'cc'));
    const crate = (name: string): string => `[package]\nname = "${name}"\nversion = "1.0.0"\n`;
    pc.personPushes({
      '.gitignore': 'target\nCargo.lock',
      '.cargo/config.toml': '[source.crates-io]\nreplace-with = "local"\n[source.local]\ndirectory = "vendor"\n',
      'vendor/md-5/Cargo.toml': `${crate('md-5')}[lib]\nname = "md5"\n`,
      'vendor/md-5/.cargo-checksum.json': '{"files": {}}',
      'vendor/md-5/src/lib.rs': '',
      'Cargo.toml': `${crate('app')}[dependencies]\nmd-5 = "1"\n`,
      'src/lib.rs': '#[test]\nfn works() {}\n',
    });
    await inSandbox('true');
    const { log, verified } = await inSandbox('echo note > README.txt');
    expect([log.match(/(?<=Compiling )\S+/g), verified], log).toEqual([['app'], true]);
  });

  test.skipIf(lacks('ccache', 'cc', 'make'))('compiles C with ccache, whose cache no agent has written', async () => {
    const stats = "ccache --print-stats | awk '/^(preprocessed_cache_hit|cache_miss)/ { print $$1, $$2 }'";
    pc.personPushes({
      Makefile: `all:\n\t@ccache -z; cc -c a.c; cc -c b.c\ntest:\n\t@${stats}; echo ok 1\n`,
      '.gitignore': '*.o',
      'a.c': 'int a;',
      'b.c': 'int b;',
    });
    const { said } = await inSandbox('echo "int c;" > b.c; make all');
    expect([said('preprocessed_cache_hit')[0], said('cache_miss')[0]]).toEqual(['1', '1']);
  });
});

test('an install that has failed runs once for each commit, and no detected command of its project runs', async () => {
  const scripts = { test: 'x', lint: 'x', typecheck: 'x' };
  pc.personPushes({ 'package.json': JSON.stringify({ scripts, dependencies: { gone: '1' } }), 'a.js': 'base' });
  has('npm', `echo "$1 $(cat a.js)" >> ${pc.folder}/calls; exit 1`);
  await work('echo change > a.js');
  expect(readFileSync(join(pc.folder, 'calls'), 'utf8')).toBe('install base\ninstall change\n');
});

test("a sandbox's home keeps downloads, and the build caches of Go and ccache", async () => {
  const kept = [
    '.cache/prisma/x',
    '.cache/ccache/x',
    '.cache/go-build/x',
    '.cache/uv/sdists-v9/pypi/x',
    '.gradle/caches/modules-2/x',
    '.m2/repository/junit/junit/maven-metadata-central.xml',
  ];
  const removed = [
    '.cache/bazel/x',
    '.cache/uv/sdists-v9/path/x',
    '.gradle/caches/build-cache-1/x',
    '.m2/repository/acme/core/1.0/core-1.0.jar',
    '.m2/repository/acme/core/maven-metadata-local.xml',
  ];
  const home = join(pc.folder, 'sandbox-home');
  writeTree(home, Object.fromEntries([...kept, ...removed].map((path) => [path, ''])));
  await cleanHome(home, emptyRecord);
  expect([...kept, ...removed].filter((path) => existsSync(join(home, path)))).toEqual(kept);
});

test("without a sandbox, nothing is deleted in the user's home", async ({ onTestFinished }) => {
  const home = join(pc.folder, 'user');
  writeTree(home, { '.cache/bazel/x': '', '.m2/repository/acme/core/maven-metadata-local.xml': '' });
  vi.stubEnv('HOME', home);
  onTestFinished(() => void vi.unstubAllEnvs());
  pc.personPushes({ Makefile: 'test:\n\t@echo ok 1\n' });
  await work('true');
  expect((await work('true')).verified).toBe(true);
  expect(globSync('.*/**/{x,*.xml}', { cwd: home })).toHaveLength(2);
});
