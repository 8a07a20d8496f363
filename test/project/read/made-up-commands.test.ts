/** A command that the peer has made up never stops tests. */
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { usualStrategyOf } from '../../../src/project/pipeline.ts';
import { printChecksFile } from '../../../src/project/read/print-checks-file.ts';
import { findProjects } from '../../../src/project/read/projects.ts';
import { applyEdits, job, pipelineOf, type Texts, treeOf, workflow } from '../support.ts';

const checksFile = (...steps: readonly string[]): Texts => ({
  '.peer/checks.yml': JSON.stringify({ jobs: { test: { steps: steps.map((run) => ({ run })) } } }),
});

describe('the options of an install', () => {
  const app = { 'package.json': '{"scripts":{"test":"node --test"}}', 'package-lock.json': '{}', 'a.test.js': '' };
  const optionsOf = async (files: Texts, isConfined = true) =>
    (await pipelineOf(treeOf({ ...app, ...files }), { isConfined })).installOptions?.flatMap(({ options }) => options);

  test.each([
    ['npm ci --legacy-peer-deps', ['--legacy-peer-deps']],
    ['npm install --no-audit -f', ['--force']],
    ['npm ci --loglevel error --legacy-peer-deps=true', ['--legacy-peer-deps']],
    ['npm ci --omit=dev --force', ['--force']],
    ['npm ci --omit=dev', undefined],
    ['npm install --force typescript@next', undefined],
    ['npm install --force --global corepack', undefined],
    ['npm ci --prefix docs --force', undefined],
    ['yarn install --ignore-engines', undefined],
    ['npm ci --ignore-engines --shamefully-hoist --force', ['--force']],
  ])('in `%s` give %j, also without a sandbox', async (install, expected) => {
    const files = workflow({ test: job([install, 'npm test']) });
    expect([await optionsOf(files), await optionsOf(files, false)]).toEqual([expected, expected]);
  });

  test.each([
    ['yarn', '--ignore-engines'],
    ['pnpm', '--shamefully-hoist'],
  ])('of %s are only its own', async (manager, option) => {
    const manifest = JSON.stringify({ packageManager: `${manager}@1.0.0`, dependencies: { a: '1' } });
    const ci = workflow({ test: job([`${manager} install --ignore-engines --shamefully-hoist --legacy-peer-deps`]) });
    expect(await optionsOf({ 'package.json': manifest, ...ci })).toEqual([option]);
  });

  test('come from the job that runs the tests', async () => {
    const build = job(['npm ci --omit=dev --force', 'npm run build']);
    expect(await optionsOf(workflow({ build, test: job(['npm ci', 'npm test']) }))).toBeUndefined();
  });

  test('are in the printed checks file', async () => {
    const ci = workflow({ test: job(['npm ci --legacy-peer-deps', 'npm test']) });
    const pipeline = await pipelineOf(treeOf({ ...app, ...ci }));
    const file =
      printChecksFile({ pipeline, strategy: pipeline.suites.flatMap(usualStrategyOf), failingIds: [] }) ?? '';
    expect(parse(file).jobs.test.steps).toEqual([{ run: 'npm ci --legacy-peer-deps' }, { run: 'npm test' }]);
    expect(await optionsOf({ '.peer/checks.yml': file })).toEqual(['--legacy-peer-deps']);
  });

  test.each([
    ['npm ci --legacy-peer-deps --no-audit', ['command npm test']],
    ['npm ci --ignore-scripts', ['script npm ci --ignore-scripts', 'script npm test']],
  ])('in the checks file keep `%s` as a step only if one is unknown', async (install, expected) => {
    const { jobs } = await pipelineOf(treeOf({ ...app, ...checksFile(install, 'npm test') }));
    expect(jobs.flatMap(({ steps }) => steps.map(({ type, name }) => `${type} ${name}`))).toEqual(expected);
  });
});

describe('a workspace without a build script', () => {
  const member = (name: string, fields: object = {}): Texts => ({
    [`packages/${name}/package.json`]: JSON.stringify({
      name,
      main: 'dist/a.js',
      scripts: { build: 'tsc' },
      ...fields,
    }),
  });
  const shop = {
    'package.json': JSON.stringify({ workspaces: ['packages/*'], scripts: { test: 'node --test' } }),
    ...member('api', { devDependencies: { shared: '*' } }),
    'packages/api/a.test.js': '',
    ...member('docs', { dependencies: { shared: '*', theme: '*' } }),
    ...member('shared'),
    ...member('theme'),
  };
  const listBuilt = (line = ''): string =>
    [...line.matchAll(/(?:cd|-w) '?\.\/packages\/([\w-]+)/g)].map(([, name]) => name).join(' ');
  async function readBuilds(files: Texts) {
    const [project] = await findProjects(treeOf(files));
    return [project?.suites[0]?.build?.line, project?.lints[0]?.line].map(listBuilt);
  }
  const listJobs = async (files: Texts, start = files) =>
    (await pipelineOf(treeOf(files), { start: treeOf(start), changedPaths: ['packages/shared/a.js'] })).jobs.map(
      ({ name }) => name,
    );
  const buildCheck = 'npm run build for the untested packages';

  test('builds what the tests need in the order of dependencies, and checks the rest', async () => {
    expect(await readBuilds(shop)).toEqual(['shared api', 'theme docs']);
  });

  test('builds what a test of the root names, with its dependencies', async () => {
    expect(await readBuilds({ ...shop, 'test/a.test.js': "require('docs')" })).toEqual(['shared api theme docs', '']);
  });

  test.each([
    ['node packages/docs/dist/check.js', ['shared api theme docs', '']],
    ['cd packages/docs && node dist/check.js', ['shared api theme docs', '']],
    ['node packages/docs-check.js', ['shared api', 'theme docs']],
  ])("builds what the root's test script starts: %s", async (line, builds) => {
    const root = JSON.stringify({ workspaces: ['packages/*'], scripts: { test: line } });
    expect(await readBuilds({ ...shop, 'package.json': root })).toEqual(builds);
  });

  const cycle = {
    ...member('shared', { devDependencies: { theme: '*' } }),
    ...member('theme', { dependencies: { shared: '*' } }),
  };

  test('builds a package before the helper that only its tests need', async () => {
    expect(await readBuilds({ ...shop, ...cycle })).toEqual(['shared api theme', 'docs']);
  });

  describe('starts the package manager', () => {
    const readLine = async (files: Texts) =>
      (await findProjects(treeOf({ ...shop, ...files })))[0]?.suites[0]?.build?.line.replaceAll("'", '');

    test('once for all members if it is npm', async () => {
      expect(await readLine({})).toBe('npm run build -w ./packages/shared -w ./packages/api');
    });

    test('for each member if it is pnpm, which would choose its own order', async () => {
      expect(await readLine({ 'pnpm-lock.yaml': '' })).toBe(
        '(cd ./packages/shared && pnpm run build) && echo built-member=packages/shared && (cd ./packages/api && pnpm run build)',
      );
    });

    test('for each member if npm would build an example inside a member before what that example needs', async () => {
      const root = JSON.stringify({ workspaces: ['packages/*', 'packages/api/*'], scripts: { test: 'node --test' } });
      const example = member('api/example', { dependencies: { theme: '*' } });
      expect((await readLine({ 'package.json': root, ...example }))?.match(/(?<=cd )\S+/g)).toEqual(
        ['shared', 'api', 'theme', 'api/example'].map((name) => `./packages/${name}`),
      );
    });
  });

  test('keeps that check beside CI, but not beside a checks file', async () => {
    expect(await listJobs({ ...shop, ...workflow({ test: job(['npm test']) }) })).toContain(buildCheck);
    expect(await listJobs({ ...shop, ...checksFile('npm test') })).not.toContain(buildCheck);
  });

  test('loses that check with its last untested member', async () => {
    const without = applyEdits(shop, { 'packages/docs/package.json': null, 'packages/theme/package.json': null });
    expect(await listJobs(without, shop)).not.toContain(buildCheck);
  });

  describe('needs the build of', () => {
    const listNeeded = async (files: Texts, path: string) =>
      (await pipelineOf(treeOf({ ...shop, ...files }), { changedPaths: [`packages/${path}`] })).neededBuildIds?.map(
        (id) => /packages\/(\w+)/.exec(id)?.[1],
      );
    const inLib = { ...member('shared', { main: 'lib/a.js' }), 'packages/shared/lib/a.js': '' };

    test.each<[string, Texts, string, string[] | undefined]>([
      ['no member that has tests', {}, 'api/a.js', undefined],
      ['an edited member without tests', {}, 'docs/a.js', ['docs']],
      ['committed output that tests import', { 'packages/shared/dist/a.js': '' }, 'api/a.js', ['shared']],
      ['no committed output that no test imports', { 'packages/theme/dist/a.js': '' }, 'api/a.js', undefined],
      ['no `lib` with sources', inLib, 'api/a.js', undefined],
      ['a `lib` beside `src`', { ...inLib, 'packages/shared/src/a.ts': '' }, 'api/a.js', ['shared']],
    ])('%s', async (_, files, path, expected) => {
      expect(await listNeeded(files, path)).toEqual(expected);
    });
  });

  // `^build` builds only a member's dependencies, so the member's own tests would get its old output.
  const ownOutput = { 'packages/api/dist/a.js': '', 'packages/api/a.test.js': "import '../dist/a.js';" };

  test.each<[string, string[], Texts, number]>([
    ['turbo run test', ['^build'], {}, 0],
    ['turbo run test', ['^build'], ownOutput, 1],
    ['turbo run test --parallel', ['^build'], {}, 1],
    ['turbo run test', [], {}, 1],
  ])('leaves the build to CI’s `%s` if the task depends on it: %j, %j', async (test, dependsOn, more, count) => {
    const files = {
      ...shop,
      ...more,
      'package.json': JSON.stringify({ workspaces: ['packages/*'], scripts: { test, build: 'turbo run build' } }),
      'turbo.json': `// comment\n${JSON.stringify({ tasks: { test: { dependsOn } } })}`,
      ...workflow({ test: job(['npm test']) }),
    };
    const { jobs } = await pipelineOf(treeOf(files));
    expect(jobs.flatMap(({ steps }) => steps.flatMap(({ builds }) => builds))).toHaveLength(count);
  });
});
