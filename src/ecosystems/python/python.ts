import { posix } from 'node:path';
import { quoteIfNeeded } from '../../base/console-text.ts';
import { globInside } from '../../base/files/glob.ts';
import { createCommand, type Ecosystem, type ProjectCommand, type TestSuite } from '../ecosystem.ts';
import { differsIn, fileNamed, sections } from '../file-parts.ts';
import { findMakeTestCommand } from '../makefile.ts';
import { folderOf, isInFolder, type Tree } from '../tree.ts';
import { canCreateVenvCheck, findInstallCommand } from './install.ts';
import {
  findEnvironment,
  findManifestOwner,
  findUvProjects,
  isSetupModule,
  requirementsFilePattern,
} from './manifests.ts';
import { pytestNarrowing } from './narrowing.ts';
import { findReinstallCommand, readOwnDependencies } from './own-packages.ts';
import { createPythonPathScript } from './python-path.ts';

const testFilePattern = /(?:^|\/)(?:test_[^/]*|[^/]*_test|tests?)\.py$/;
const manifestNames = ['pyproject.toml', 'setup.py', 'setup.cfg'];

export const python: Ecosystem = {
  name: 'Python',
  registries: { open: ['pypi.org', 'files.pythonhosted.org'], forSetup: ['download.pytorch.org'] },
  markerFilePattern: /^(?:pyproject\.toml|setup\.(?:py|cfg)|requirements[\w.-]*\.txt|pytest\.ini|tox\.ini|manage\.py)$/,
  sources: /\.pyi?$/,
  // Includes the sources of native extensions, so that this project's tests count for them.
  inputs:
    /(?:^|\/)(?:pyproject\.toml|setup\.(?:py|cfg)|(?:uv|poetry|pdm)\.(?:lock|toml)|hatch\.toml|\.python-version)$|(?:requirements|constraints).*\.txt$|\.(?:whl|pyx|pxd|c|cpp|h|hpp|rs)$/,
  // `-r base`, and what a build backend or a `setup.py` may read its dependencies from
  includePattern:
    /^[ \t]*(?:-[rc]|--requirement|--constraint)[ =]*(\S+)|\b([\w.+-]{1,200}\.(?:txt|in|pip|lock|tar\.gz|zip))\b/gm,
  isLookalike: isSetupModule,
  testFiles: testFilePattern,
  inlineTests: null,
  runners: /^(?:python[\d.]*|py\.?test|uvx?|poetry|pdm|pipenv|hatch|[tn]ox|coverage|manage\.py)$/,
  narrowing: pytestNarrowing,
  ciWords: {
    installers: /pip3?|pipx|poetry|pdm|uv/,
    ownInstalls: /(?:poetry|pdm) (?:install|sync|config|info)|uv (?:sync|venv|python)|python3? -m venv/,
    taskRunners: null,
    testWords: /py\.?test|[tn]ox|unittest|coverage/,
    lintWords: /ruff|flake8|mypy|pyright|black|isort|bandit/,
    linters:
      /ruff|flake8|pyflakes|pycodestyle|pydocstyle|mypy|(?:based)?pyright|ty|black|isort|bandit|compileall|py_compile/,
    builders: /uv|poetry|python3? -m/,
    builds: /uv (?:build|doc)|python3? -m build/,
    setupActions:
      /astral-sh\/setup-uv|hynek\/setup-cached-uv|snok\/install-poetry|abatilo\/actions-poetry|pdm-project\/setup-pdm/,
    versionKeys: /python|py/,
  },
  plainCommands: {
    bareInstalls: null,
    installs:
      /(?:poetry|pdm) (?:install|sync)|uv sync|(?:python3? -m )?pip3? install(?: (?:-r \S+|--group \S+|-[eqU]|--upgrade|\.\S*))+$/,
    taskLists: null,
  },
  // unittest, and the headings of pytest, whose summary may be off.
  failedTestNames: [/(?<=^(?:FAIL|ERROR): )\w+ \(\S+\)/, /(?<=^_+ )(?!ERROR collecting ).+(?= _+$)/],
  testSettings: [/conftest\.py|noxfile\.py|runtests\.py|\.?pytest\.(?:ini|toml)|\.coveragerc(?:\.\w+)?/],
  lintSettings: [/\.?(?:ruff\.toml|flake8|pylintrc|mypy\.ini|pyrightconfig\.json)/],
  sharedFiles: [
    {
      files: fileNamed(/pyproject\.toml|setup\.cfg|tox\.ini/),
      tests: sections(/pytest|coverage|testenv|tox/),
      lints: differsIn(sections(/ruff|flake8|mypy|pylint|pyright|black|isort/)),
    },
  ],
  lockFiles: {
    'poetry.lock': { manifest: 'pyproject.toml', manager: 'poetry' },
    'uv.lock': { manifest: 'pyproject.toml', manager: 'uv' },
    'pdm.lock': { manifest: 'pyproject.toml', manager: 'pdm' },
    'Pipfile.lock': { manifest: 'Pipfile', manager: 'pipenv' },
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
  sharedCaches: ['pip', 'uv', 'pypoetry', 'pdm', 'pre-commit', 'prek'],
  // uv keys the wheel of a local package by its manifest.
  findOwnHomeFiles: (home) => globInside(home, '', ['{.cache,Library/Caches}/uv/sdists-*/{path,editable}']),
  summaryLines: [
    // pytest; unittest, which reports the tests that did not pass on a second line
    /^[= ]*(?:\d+ \w+, )*?(?:(?<tests>\d+) passed.*|(?!.*\d passed)\d+ (?:x?failed|skipped|deselected|xpassed)(?:, \d+ [a-z ]+)*) in [\d.]+s/,
    /^Ran (?<tests>\d+) tests? in /,
    /^(?:OK|FAILED) \((?=[\w ]+=)(?:failures=(?<failed>\d+))?[, ]*(?:errors=(?<errors>\d+))?[, ]*(?:skipped=(?<skipped>\d+))?[, ]*(?:expected failures=(?<expected>\d+))?[, ]*(?:unexpected successes=(?<failedToFail>\d+))?/,
  ],
  skipLines: [
    /^(?=[= ]*\d+ \w+(?:, \d+ [\w ]+)* in [\d.]+s)(?:.*\b(?<skipped>\d+) skipped)?(?:.*\b(?<expected>\d+) xfailed)?(?:.*\b(?<unexpected>\d+) xpassed)?/,
  ],
  failLines: [
    /^[= ]*(?=\d+ (?:failed|passed|skipped).* in [\d.]+s)(?:(?<failed>\d+) failed)?(?:.* (?<errors>\d+) error)?/,
  ],
  // pytest, if a file does not load, or all tests fail in a fixture
  failedFileLine: /^[= ]*(?:\d+ (?:deselected|warnings?), )*\d+ errors? in [\d.]+s/,
  deselection: {
    countLine: /^[= ]*(?:\d+ \w+, )*(\d+) deselected(?:, \d+ [\w ]+)* in [\d.]+s/,
    runLine: /^[= ]*\d+ \w+(?:, \d+ [\w ]+)* in [\d.]+s/,
    shardLine: /^(?:\[pytest-split\] )?Running group \d+\/|^Running test group #|^Running \d+ items in this shard/,
  },
  // unittest counts methods in `Ran 3 tests`, but subtests in `skipped=4`.
  passMarksLine: /^(?=[.sxuFE]*[sFE][.sxuFE]*$|.* \.\.\. ok$)(?:.* \.\.)?([.sxuFE]+)(?: ok)?$/,
  // `pytest -qq`
  progressLine: /^([.sxXFERu,-]+) \[ ?\d+%\]$/,
  installed: ['.venv', '.pdm-python', 'poetry.lock'],
  caches: ['.tox', '.nox', '.mypy_cache', '.ruff_cache'],
  isImplicitRootProject: (root) =>
    root.pathsMatching(/^(?:tests?\/(?:(?:unit|integration)\/)?)?test_[^/]*\.py$/).length > 0,
  implicitProjectPattern: /^(.+?)\/tests?\/test_[^/]*\.py$/,
  isSeparateProject: async (inner, outer) => inner.has('pyproject.toml', 'setup.py') || hasAllTestsOf(outer, inner),
  findInstallCommand: async (project) => findInstallCommand(project, (await findSuite(project))?.name === 'pytest'),
  findRefreshCommand: async (project) => findReinstallCommand(await findEnvironment(project)),
  readOwnDependencies: async (project) => readOwnDependencies(await findEnvironment(project)),
  findSuites: async (project) => [await findSuite(project)].filter((suite) => suite !== null),
};

const usesUv = async (project: Tree): Promise<boolean> => (await findUvProjects(project)).length > 0;

/** The install of a project that has its own manifest never reads the `requirements.txt` of a subfolder. */
async function hasAllTestsOf(outer: Tree, inner: Tree): Promise<boolean> {
  const count = inner.pathsMatching(testFilePattern).length;
  const hasAll = count > 0 && count === outer.pathsMatching(testFilePattern).length;
  const isApplication = inner.has('requirements.txt') && !/(?:^|\/)tests?(?:\/|$)/.test(inner.folder);
  return hasAll && isApplication && !outer.has('manage.py') && !(await configuresPytest(outer));
}

const configuresPytest = async (project: Tree): Promise<boolean> =>
  project.has('pytest.ini') || project.anyContentMatches(manifestNames, /^\[tool[.:]pytest/m);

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
 * Leaves the tests to a subproject, such as a member of a uv workspace, if that has all of them. They may need its folder and settings. With
 * tests in several members, only the root's run shows that a change of one does not break another.
 */
async function findOwnTestFiles(project: Tree): Promise<readonly string[]> {
  const testFiles = project.pathsMatching(testFilePattern);
  const [root, ...members] = await findUvProjects(project);
  const hasAll = (member: Tree): boolean => member.pathsMatching(testFilePattern).length === testFiles.length;
  if (root?.folder === project.folder && members.some(hasAll)) return [];
  for (const path of project.pathsMatching(/\/requirements\.txt$/))
    if (await hasAllTestsOf(project, project.subtree(folderOf(path)))) return [];
  return testFiles;
}

/** Returns the spellings of the folder that has all tests, if `pytest` without it is sure to collect the same. */
async function spellTestFolder(project: Tree, testFiles: readonly string[]): Promise<readonly string[]> {
  const folder = ['tests', 'test'].find((name) => testFiles.every((path) => isInFolder(path, name)));
  if (folder === undefined || testFiles.length === 0) return [];
  const onlyFolder = String.raw`(?:\[\s*["']${folder}/?["'],?\s*\]|${folder}/?[ \t\r]*(?:\n(?![ \t]+\S)|$))`;
  const selectsOthers = new RegExp(
    String.raw`doctest|python_files|norecursedirs|--pyargs|testpaths\s*=(?!\s*${onlyFolder})`,
  );
  const settingsFiles = [...manifestNames, ...project.pathsMatching(/^(?:\.?pytest\.(?:ini|toml)|tox\.ini)$/)];
  // With the folder as an argument, pytest would prefer the settings in that folder.
  const hasOwnSettings = await configuresPytest(project.subtree(folder));
  if (hasOwnSettings || (await project.anyContentMatches(settingsFiles, selectsOthers))) return [];
  return [folder, `${folder}/`, `./${folder}`, `./${folder}/`];
}

async function findSuite(project: Tree): Promise<TestSuite | null> {
  const testFiles = await findOwnTestFiles(project);
  const owner = await findManifestOwner(project);
  const isPytest = (await usesPytest(project, testFiles)) || (owner !== project && (await usesPytest(owner, [])));
  if (testFiles.length === 0 && !(await configuresPytest(project))) return null;
  const customRunner = isPytest ? null : await findCustomRunner(project, testFiles);
  const runner = customRunner ?? { ...createCommand(project, 'pytest'), substituteCheck: canCreateVenvCheck };
  // pytest, and unittest since Python 3.12, exit with code 5 if they find no tests.
  const noTestsCheck = '[ $code = 5 ]';
  const redundantArguments = customRunner === null ? await spellTestFolder(project, testFiles) : [];
  const pathScript = await createPythonPathScript(project, owner, testFiles);
  if (await usesUv(owner)) {
    const uvRun =
      owner === project
        ? 'uv run '
        : `uv run --project ${quoteIfNeeded(posix.relative(project.folder, owner.folder))} `;
    const prefixEach = (prefix: string, line: string): string => line.replaceAll(/^|(?<= && )/g, prefix);
    const line = prefixEach(`${uvRun}--no-sync ${customRunner === null ? '--with pytest ' : ''}`, runner.line);
    return {
      ...createCommand(project, prefixEach(uvRun, runner.name), (owner === project ? '' : pathScript) + line),
      noTestsCheck,
      redundantArguments,
    };
  }
  return { ...runner, line: pathScript + runner.line, noTestsCheck, redundantArguments };
}
