import { globSync } from 'node:fs';
import { z } from 'zod';
import { shellQuote } from '../base/console-text.ts';
import {
  createCommand,
  type Ecosystem,
  type InstallCommand,
  type ProjectCommand,
  type TestSuite,
} from './ecosystem.ts';
import { findMakeTestCommand } from './makefile.ts';
import { findFoldersMatching } from './node-package.ts';
import { findReinstallCommand } from './python-packages.ts';
import { createPythonPathScript } from './python-path.ts';
import { folderOf, isInFolder, type Tree } from './tree.ts';

const testFilePattern = /(?:^|\/)(?:test_[^/]*|[^/]*_test|tests?)\.py$/;
const requirementsFilePattern =
  /^(?:[\w.-]*requirements[\w.-]*|requirements\/(?:base|tests?|testing|dev|development|local|ci)|tests?\/requirements)\.txt$/;
const manifestNames = ['pyproject.toml', 'setup.py', 'setup.cfg'];

export const python: Ecosystem = {
  name: 'Python',
  markerFilePattern: /^(?:pyproject\.toml|setup\.(?:py|cfg)|requirements[\w.-]*\.txt|pytest\.ini|tox\.ini|manage\.py)$/,
  sources: /\.pyi?$/,
  // Includes the sources of native extensions, so that this project's tests count for them.
  inputs:
    /(?:^|\/)(?:pyproject\.toml|setup\.(?:py|cfg)|(?:uv|poetry|pdm)\.lock|\.python-version)$|(?:requirements|constraints).*\.txt$|\.(?:whl|pyx|pxd|c|cpp|h|hpp|rs)$/,
  testFiles: testFilePattern,
  lockFiles: {
    'poetry.lock': 'pyproject.toml',
    'uv.lock': 'pyproject.toml',
    'pdm.lock': 'pyproject.toml',
    'Pipfile.lock': 'Pipfile',
  },
  ignored: [
    '.venv',
    '__pycache__',
    '*.pyc',
    '*.egg-info',
    '.tox',
    '.coverage',
    '.hypothesis',
    '.ipynb_checkpoints',
    '.pdm-python',
    '.pdm-build',
  ],
  homeCaches: ['.local/share/uv/python'],
  sharedCaches: ['pip', 'uv', 'pypoetry', 'pdm', 'pre-commit'],
  // uv keys the wheel of a local package by its manifest.
  findOwnHomeFiles: (cwd) => globSync('{.cache,Library/Caches}/uv/sdists-*/{path,editable}', { cwd }),
  summaryLines: [
    // pytest; unittest, which reports the tests that did not pass on a second line
    /^[= ]*(?:\d+ \w+, )*?(?:(?<tests>\d+) passed.*|\d+ (?:x?failed|skipped|deselected)(?:, \d+ warnings?)?) in [\d.]+s/,
    /^Ran (?<tests>\d+) tests? in /,
    /^(?:OK|FAILED) \((?=[\w ]+=)(?:failures=(?<failed>\d+))?[, ]*(?:errors=(?<errors>\d+))?[, ]*(?:skipped=(?<skipped>\d+))?[, ]*(?:expected failures=(?<expected>\d+))?/,
  ],
  skipLines: [
    /^(?=[= ]*\d+ \w+(?:, \d+ [\w ]+)* in [\d.]+s)(?:.*\b(?<skipped>\d+) skipped)?(?:.*\b(?<expected>\d+) xfailed)?/,
  ],
  failLines: [/^[= ]*(?=\d+ (?:failed|passed).* in [\d.]+s)(?:(?<failed>\d+) failed)?(?:.* (?<errors>\d+) error)?/],
  // `pytest -qq`
  progressLine: /^([.sxXFER]+) \[ ?\d+%\]$/,
  installed: ['.venv', '.pdm-python'],
  caches: ['.tox', '.nox', '.mypy_cache', '.ruff_cache'],
  isImplicitRootProject: (root) => root.pathsMatching(/^(?:tests?\/)?test_[^/]*\.py$/).length > 0,
  implicitProjectPattern: /^(.+?)\/tests?\/test_[^/]*\.py$/,
  isSeparateProject: async (inner) => inner.has('pyproject.toml', 'setup.py'),
  findInstallCommand,
  findRefreshCommand: (project) => findReinstallCommand(project, project.pathsMatching(requirementsFilePattern)),
  findSuites: async (project) => [await findSuite(project)].filter((suite) => suite !== null),
};

/** A dependency group as defined in PEP 735. */
const dependencyGroupSchema = z.array(z.union([z.string(), z.object({ 'include-group': z.string() })]));
const pyprojectSchema = z.object({
  project: z.object({ 'optional-dependencies': z.record(z.string(), z.unknown()).catch({}) }).optional(),
  'dependency-groups': z.record(z.string(), dependencyGroupSchema).catch({}),
  'build-system': z.unknown().optional(),
  tool: z
    .object({ poetry: z.object({ group: z.record(z.string(), z.object({ optional: z.boolean().optional() })) }) })
    .catch({ poetry: { group: {} } }),
});
type Pyproject = z.infer<typeof pyprojectSchema>;

const readPyproject = async (project: Tree): Promise<Pyproject> =>
  pyprojectSchema.safeParse(await project.readToml('pyproject.toml')).data ?? pyprojectSchema.parse({});

/** Selects the test-related names from a list of dependency groups or extras. Falls back to `dev` if there are none. */
function selectTestGroups(names: readonly string[]): readonly string[] {
  const testGroups = names.filter((name) => /^test(?:s|ing)?$/.test(name));
  return testGroups.length > 0 ? testGroups : names.filter((name) => name === 'dev');
}

function collectTestRequirements(groups: Pyproject['dependency-groups']): readonly string[] {
  const names = new Set(selectTestGroups(Object.keys(groups)));
  const requirements: string[] = [];
  for (const name of names) {
    for (const entry of groups[name] ?? []) {
      if (typeof entry === 'string') requirements.push(entry);
      else names.add(entry['include-group']);
    }
  }
  return requirements;
}

async function findTestExtras(project: Tree, pyproject: Pyproject): Promise<readonly string[]> {
  // setup.py is code, so its extras can only be guessed. A wrong guess is harmless: installers ignore unknown extras.
  const legacyExtrasText =
    `${await project.read('setup.cfg')}\n${await project.read('setup.py')}`.split('extras_require')[1] ?? '';
  const guessedExtras = legacyExtrasText.match(/\b(?:test|tests|testing|dev)(?=['"]?\s*[=:])/g) ?? [];
  return selectTestGroups([
    ...new Set([...Object.keys(pyproject.project?.['optional-dependencies'] ?? {}), ...guessedExtras]),
  ]);
}

const uvWorkspaceSchema = z.object({
  tool: z.object({
    uv: z.object({ workspace: z.object({ members: z.array(z.string()), exclude: z.array(z.string()).catch([]) }) }),
  }),
});

/** Returns the projects that share a uv lock file with this one, and so a virtual environment. Empty without uv. */
async function findUvProjects(project: Tree): Promise<readonly Tree[]> {
  let { folder } = project;
  while (folder !== '' && !project.root.has(`${folder}/uv.lock`)) folder = folderOf(folder);
  const root = project.root.subtree(folder);
  if (!root.has('uv.lock')) return [];
  const { members = [], exclude = [] } =
    uvWorkspaceSchema.safeParse(await root.readToml('pyproject.toml')).data?.tool.uv.workspace ?? {};
  const globs = [...members, ...exclude.map((glob) => `!${glob}`)];
  const projects = [root, ...findFoldersMatching(root, /\/pyproject\.toml$/, globs).map((path) => root.subtree(path))];
  return projects.some((one) => one.folder === project.folder) ? projects : [];
}

/** `uv sync` removes the packages that it was not asked for, so each member of a workspace asks for those of all. */
async function createUvInstall(project: Tree, uvProjects: readonly Tree[]): Promise<InstallCommand> {
  const options = new Set([' --compile-bytecode', ...(uvProjects.length > 1 ? [' --all-packages'] : [])]);
  for (const member of uvProjects) {
    const pyproject = await readPyproject(member);
    for (const name of await findTestExtras(member, pyproject)) options.add(` --extra ${name}`);
    for (const name of selectTestGroups(Object.keys(pyproject['dependency-groups']))) options.add(` --group ${name}`);
  }
  return {
    ...createCommand(project, 'uv sync', `uv sync --locked${[...options].join('')}`),
    fallbacks: [createCommand(project, 'uv sync --frozen', `uv sync --frozen${[...options].join('')}`)],
  };
}

const usesUv = async (project: Tree): Promise<boolean> => (await findUvProjects(project)).length > 0;

/**
 * Shell check that succeeds if a virtual environment can be created. Debian's Python cannot create one by default: it
 * lacks `ensurepip`.
 */
const canCreateVenvCheck = 'command -v uv || python3 -I -c "import ensurepip, venv"';

async function findInstallCommand(project: Tree): Promise<InstallCommand | null> {
  const uvProjects = await findUvProjects(project);
  if (uvProjects.length > 0) return createUvInstall(project, uvProjects);
  const pyproject = await readPyproject(project);
  if (project.has('poetry.lock')) {
    // Poetry leaves out an optional group unless it is named.
    const groups = Object.entries(pyproject.tool.poetry.group).flatMap(([name, { optional }]) =>
      optional ? [name] : [],
    );
    const options = selectTestGroups(groups).map((name) => ` --with ${name}`);
    const line = [
      'export POETRY_VIRTUALENVS_IN_PROJECT=true',
      // Without a `python`, as on Debian, Poetry would take the one that it runs on.
      'command -v python > /dev/null || poetry env use python3',
      `poetry install --no-interaction --all-extras${options.join('')}`,
    ].join('; ');
    return { ...createCommand(project, 'poetry install', line), outputPath: '.venv' };
  }
  const pipInstall = await findPipInstall(project, pyproject);
  if (project.has('pdm.lock')) return createPdmInstall(project, pipInstall);
  return isInUsersEnvironment() ? null : pipInstall;
}

/** An environment that the user has activated probably has the dependencies. conda activates `base` in every shell. */
function isInUsersEnvironment(): boolean {
  const { VIRTUAL_ENV, CONDA_PREFIX, CONDA_DEFAULT_ENV } = process.env;
  return VIRTUAL_ENV !== undefined || (CONDA_PREFIX !== undefined && CONDA_DEFAULT_ENV !== 'base');
}

/** PDM would otherwise choose among all Pythons, including its own. It replaces one that does not fit. */
const createVenvScript = '[ -d .venv ] || python3 -m venv --without-pip .venv';

/** PDM installs the groups that its lock file has. On a PC without PDM, pip takes over. */
function createPdmInstall(project: Tree, pipInstall: InstallCommand | null): InstallCommand {
  const createPdmCommand = (name: string) =>
    createCommand(project, name, `command -v pdm > /dev/null && { ${createVenvScript}; }; ${name}`);
  return {
    ...createPdmCommand('pdm install --check'),
    substituteCheck: canCreateVenvCheck,
    outputPath: '.venv',
    fallbacks: [createPdmCommand('pdm sync'), ...(pipInstall ? [pipInstall, ...(pipInstall.fallbacks ?? [])] : [])],
  };
}

async function findPipInstall(project: Tree, pyproject: Pyproject): Promise<InstallCommand | null> {
  const extras = await findTestExtras(project, pyproject);
  const isPackage =
    project.has('setup.py') || pyproject.project !== undefined || pyproject['build-system'] !== undefined;
  const needsPytest = (await findSuite(project))?.name === 'pytest';
  const requirementsFiles = project.pathsMatching(requirementsFilePattern).filter((path) => !/\bdocs?\b/.test(path));
  const dependencyArgs = [
    ...requirementsFiles.map((path) => `-r ${path}`),
    ...collectTestRequirements(pyproject['dependency-groups']).map(shellQuote),
    ...(needsPytest ? ['pytest'] : []),
  ];
  const projectArgs = isPackage ? [`-e ${extras.length === 0 ? '.' : shellQuote(`.[${extras.join(',')}]`)}`] : [];
  return dependencyArgs.length + projectArgs.length === 0
    ? null
    : createPipInstall(project, dependencyArgs, projectArgs, needsPytest);
}

function createPipInstall(
  project: Tree,
  dependencyArgs: readonly string[],
  projectArgs: readonly string[],
  needsPytest: boolean,
): InstallCommand {
  // Remove .venv on failure: a partial environment would hide the system packages. Leave a committed .venv alone.
  const cleanUpScript = project.pathsMatching(/^\.venv\//).length > 0 ? '' : 'rm -rf .venv; ';
  const createPipCommand = (name: string, args: readonly string[]): ProjectCommand => {
    const uvScript = `{ [ -d .venv ] || uv venv -q .venv; } && uv pip install -q --compile-bytecode ${args.join(' ')};`;
    const pipScript = `{ [ -d .venv ] || python3 -m venv .venv; } && .venv/bin/pip install -q --retries 1 ${args.join(' ')};`;
    return createCommand(
      project,
      name,
      `if command -v uv > /dev/null; then ${uvScript} else ${pipScript} fi || { ${cleanUpScript}exit 1; }`,
    );
  };
  // Fall back to installing only the dependencies: many applications have a pyproject.toml but cannot be installed as a
  // package.
  const dependenciesOnlyFallbacks =
    dependencyArgs.length > 0 && projectArgs.length > 0
      ? [createPipCommand('pip install, without the project itself', dependencyArgs)]
      : [];
  const systemPackagesCheck = createCommand(
    project,
    "this PC's own Python packages",
    needsPytest ? 'pytest --version' : 'python3 --version',
  );
  return {
    ...createPipCommand('pip install', [...dependencyArgs, ...projectArgs]),
    program: 'uv',
    substituteCheck: canCreateVenvCheck,
    outputPath: '.venv',
    fallbacks: [...dependenciesOnlyFallbacks, { ...systemPackagesCheck, installsNothing: true }],
  };
}

async function usesPytest(project: Tree, testFiles: readonly string[]): Promise<boolean> {
  const configFiles = [...manifestNames, 'tox.ini', ...project.pathsMatching(requirementsFilePattern)];
  return (
    project.has('pytest.ini') ||
    project.pathsMatching(/(?:^|\/)conftest\.py$/).length > 0 ||
    (await project.anyContentMatches(configFiles, /\bpytest\b/)) ||
    (await project.anyContentMatches(testFiles, /^(?:import pytest|from pytest|(?:async )?def test_)/m))
  );
}

/**
 * Shell snippet that puts a `python` command on PATH. Makefiles expect that name, but outside a virtual environment
 * Debian and macOS have only `python3`.
 */
const pythonShim =
  'command -v python > /dev/null || { bin=$(mktemp -d); ln -s "$(command -v python3)" "$bin/python"; PATH="$bin:$PATH"; }';

/** Finds the test command of a project that does not use pytest. */
async function findCustomRunner(project: Tree, testFiles: readonly string[]): Promise<ProjectCommand | null> {
  const [script] = project.pathsMatching(/^(?:tests\/)?runtests\.py$/);
  if (script !== undefined) return createCommand(project, `python3 ${script}`);
  if (project.has('manage.py')) return createCommand(project, 'python3 manage.py test');
  const makeCommand = await findMakeTestCommand(project);
  if (makeCommand?.name === 'make test')
    return (await usesUv(project)) ? makeCommand : { ...makeCommand, line: `${pythonShim}; make test` };
  if (!(await project.anyContentMatches(testFiles, /\bunittest\b/))) return null;
  return createUnittestCommand(project, testFiles);
}

/** unittest discovery descends only into packages, so a test folder without __init__.py needs a run of its own. */
async function createUnittestCommand(project: Tree, testFiles: readonly string[]): Promise<ProjectCommand> {
  const folders = ['tests', 'test'].filter(
    (name) => testFiles.some((path) => isInFolder(path, name)) && !project.has(`${name}/__init__.py`),
  );
  const filesFromRoot = testFiles.filter(
    (path) => /(?:^|\/)test[^/]*$/.test(path) && (!path.includes('/') || project.has(`${folderOf(path)}/__init__.py`)),
  );
  const otherFiles = filesFromRoot.filter((path) => !folders.some((folder) => isInFolder(path, folder)));
  const needsRoot = folders.length === 0 || (await project.anyContentMatches(otherFiles, /\bunittest\b/));
  const options = [...(needsRoot ? [''] : []), ...folders.map((folder) => ` discover -s ${folder}`)];
  return createCommand(project, options.map((option) => `python3 -m unittest${option}`).join(' && '));
}

/**
 * Leaves the tests of a uv workspace to its member, if that has all of them. They may need its folder and settings. With
 * tests in several members, only the root's run shows that a change of one does not break another.
 */
async function findOwnTestFiles(project: Tree): Promise<readonly string[]> {
  const testFiles = project.pathsMatching(testFilePattern);
  const [root, ...members] = await findUvProjects(project);
  const hasAll = (member: Tree): boolean => member.pathsMatching(testFilePattern).length === testFiles.length;
  return root?.folder === project.folder && members.some(hasAll) ? [] : testFiles;
}

async function findSuite(project: Tree): Promise<TestSuite | null> {
  const testFiles = await findOwnTestFiles(project);
  const isPytest = await usesPytest(project, testFiles);
  if (
    testFiles.length === 0 &&
    !project.has('pytest.ini') &&
    !(await project.anyContentMatches(manifestNames, /^\[tool[.:]pytest/m))
  )
    return null;
  const customRunner = isPytest ? null : await findCustomRunner(project, testFiles);
  const runner = customRunner ?? { ...createCommand(project, 'pytest'), substituteCheck: canCreateVenvCheck };
  // pytest, and unittest since Python 3.12, exit with code 5 if they find no tests.
  const noTestsCheck = '[ $code = 5 ]';
  if (await usesUv(project)) {
    const prefixEach = (prefix: string, line: string): string => line.replaceAll(/^|(?<= && )/g, prefix);
    const line = prefixEach(`uv run --no-sync ${customRunner === null ? '--with pytest ' : ''}`, runner.line);
    return { ...createCommand(project, prefixEach('uv run ', runner.name), line), noTestsCheck };
  }
  return { ...runner, line: (await createPythonPathScript(project, testFiles)) + runner.line, noTestsCheck };
}
