import { expect, test } from 'vitest';
import { findInstallInputs } from '../../../src/ecosystems/install-inputs.ts';
import { findProjects } from '../../../src/project/read/projects.ts';
import { type Texts, treeOf } from '../support.ts';

/** The paths among `others` that the install of the first project can read. */
async function inputsAmong(files: Texts, others: readonly string[]): Promise<readonly string[]> {
  const tree = treeOf({ ...Object.fromEntries(others.map((path) => [path, ''])), ...files });
  const [project] = await findProjects(tree);
  if (project === undefined) throw new Error('no project');
  const isInput = await findInstallInputs(project.ecosystem, tree);
  const isCopied = (path: string) => project.install?.copiedFolders?.some((folder) => path.startsWith(`${folder}/`));
  return others.filter((path) => isInput(path) || isCopied(path));
}

const npm = (fields: object = {}) =>
  JSON.stringify({
    main: 'index.js',
    scripts: { test: `node -e "require('./index.js')"` },
    dependencies: { a: '1' },
    ...fields,
  });

test.each<[string, Texts, readonly string[]]>([
  ['the manifests and settings of any folder', { 'web/package.json': npm() }, ['.npmrc', 'lib/deep/package.json']],
  ['committed packages', { 'package.json': npm() }, ['node_modules/a/a.js', '.yarn/releases/yarn.cjs']],
  [
    'archives and patches',
    {
      'package.json': npm({ overrides: { a: 'file:a-1.tar.gz' }, pnpm: { patchedDependencies: { b: 'fix/b.diff' } } }),
    },
    ['a-1.tar.gz', 'fix/b.diff'],
  ],
  [
    "Yarn's program and what pnpm's hooks load",
    { 'package.json': npm(), '.yarnrc.yml': 'yarnPath: tools/berry.cjs', '.pnpmfile.cjs': "require('./tools/hooks')" },
    ['tools/berry.cjs', 'tools/hooks.js'],
  ],
  [
    'the folders that an override copies, and those that they name',
    {
      'package.json': npm({ resolutions: { a: 'file:libs/a' } }),
      'yarn.lock': '',
      'libs/a/package.json': npm({ optionalDependencies: { b: 'file:../b' } }),
      'libs/b/package.json': '{}',
    },
    ['libs/a/a.js', 'libs/b/b.js'],
  ],
  [
    'the members that pnpm injects',
    {
      'package.json': npm(),
      'pnpm-workspace.yaml': 'packages: [ui]\ninjectWorkspacePackages: true',
      'ui/package.json': '{}',
    },
    ['ui/a.js'],
  ],
  [
    'what requirements include, also through another file',
    { 'api/requirements.txt': '-r ../deps/base\r\n', 'deps/base': '--constraint=pins.in\n./a-1.tar.gz' },
    ['deps/pins.in', 'api/a-1.tar.gz', 'common/pyproject.toml', 'uv.toml'],
  ],
  [
    'the files that a build reads its dependencies from',
    {
      'pyproject.toml': 'dependencies = { file = ["needs.txt"] }',
      'setup.py': "import setuptools\njoin('deps', 'base.pip')",
    },
    ['needs.txt', 'deps/base.pip'],
  ],
  [
    'what a Gemfile and a gemspec load',
    { Gemfile: "eval_gemfile 'gems/shared'", 'shop.gemspec': 'require_relative "lib/shop/version"' },
    ['gems/shared', 'lib/shop/version.rb', '.bundle/config'],
  ],
  [
    'the folders that Composer mirrors',
    { 'composer.json': '{"repositories": [{"url": "packages/*", "options": {"symlink": false}}]}' },
    ['packages/a/A.php', 'other/composer.json'],
  ],
])('an install reads %s, and no other source or document', async (_, files, inputs) => {
  expect(await inputsAmong(files, [...inputs, 'index.js', 'shop.py', 'lib/shop.rb', 'README.md'])).toEqual(inputs);
});

test('a `setup.py` in a package is a module', async () => {
  expect(
    await inputsAmong({ 'requirements.txt': '', 'app/__init__.py': '' }, ['app/setup.py', 'lib/setup.py']),
  ).toEqual(['lib/setup.py']);
});
