import { z } from 'zod';
import { quoted } from '../../base/console-text.ts';
import type { Tree } from '../tree.ts';
import { command, type Ecosystem, type Install, type ProjectCommand, type Suite } from './ecosystem.ts';
import { makeTest } from './makefile.ts';

const testFile = /(?:^|\/)(?:test_[^/]*|[^/]*_test|tests?)\.py$/;
const requirementsFile =
  /^(?:[\w.-]*requirements[\w.-]*|requirements\/(?:base|tests?|testing|dev)|tests?\/requirements)\.txt$/;
const manifests = ['pyproject.toml', 'setup.py', 'setup.cfg'];

export const python: Ecosystem = {
  name: 'Python',
  marker: /^(?:pyproject\.toml|setup\.(?:py|cfg)|requirements[\w.-]*\.txt|pytest\.ini|tox\.ini|manage\.py)$/,
  sources: /\.pyi?$/,
  // The install also compiles extensions.
  inputs:
    /(?:^|\/)(?:pyproject\.toml|setup\.(?:py|cfg)|(?:uv|poetry)\.lock|\.python-version)$|requirements.*\.txt$|\.(?:pyx|c|cpp|rs)$/,
  isImplied: (top) => top.matching(/^(?:tests?\/)?test_[^/]*\.py$/).length > 0,
  isSeparate: async (inner) => inner.has('pyproject.toml', 'setup.py'),
  install: installOf,
  suites: async (project) => [await suiteOf(project)].filter((suite) => suite !== null),
};

/** PEP 735. */
const groupSchema = z.array(z.union([z.string(), z.object({ 'include-group': z.string() })]));
const pyprojectSchema = z.object({
  project: z.object({ 'optional-dependencies': z.record(z.string(), z.unknown()).catch({}) }).optional(),
  'dependency-groups': z.record(z.string(), groupSchema).catch({}),
  'build-system': z.unknown().optional(),
});
type Pyproject = z.infer<typeof pyprojectSchema>;

const pyprojectIn = async (project: Tree): Promise<Pyproject> =>
  pyprojectSchema.safeParse(await project.readToml('pyproject.toml')).data ?? pyprojectSchema.parse({});

/** The groups or extras for tests. Without one, the tests' needs are among those for development. */
function forTests(names: readonly string[]): readonly string[] {
  const own = names.filter((name) => /^test(?:s|ing)?$/.test(name));
  return own.length > 0 ? own : names.filter((name) => name === 'dev');
}

function requirementsOf(groups: Pyproject['dependency-groups']): readonly string[] {
  const names = new Set(forTests(Object.keys(groups)));
  const requirements: string[] = [];
  for (const name of names) {
    for (const entry of groups[name] ?? []) {
      if (typeof entry === 'string') requirements.push(entry);
      else names.add(entry['include-group']);
    }
  }
  return requirements;
}

async function extrasOf(project: Tree, pyproject: Pyproject): Promise<readonly string[]> {
  // setup.py is a program, so its extras can only be guessed. Installers ignore an unknown one.
  const older =
    `${await project.read('setup.cfg')}\n${await project.read('setup.py')}`.split('extras_require')[1] ?? '';
  const guessed = older.match(/\b(?:test|tests|testing|dev)(?=['"]?\s*[=:])/g) ?? [];
  return forTests([...new Set([...Object.keys(pyproject.project?.['optional-dependencies'] ?? {}), ...guessed])]);
}

/** The members of a workspace share the lock file at its top. */
const usesUv = (project: Tree): boolean =>
  project.has('uv.lock') || (project.has('pyproject.toml') && project.top.has('uv.lock'));

/** Debian's Python comes without `ensurepip`. */
const canInstall = 'command -v uv || python3 -I -c "import ensurepip, venv"';

async function installOf(project: Tree): Promise<Install | null> {
  const pyproject = await pyprojectIn(project);
  const extras = await extrasOf(project, pyproject);
  if (usesUv(project)) {
    const groups = forTests(Object.keys(pyproject['dependency-groups']));
    const options = [...extras.map((name) => ` --extra ${name}`), ...groups.map((name) => ` --group ${name}`)].join('');
    return {
      ...command(project, 'uv sync', `uv sync --locked${options}`),
      fallbacks: [command(project, 'uv sync --frozen', `uv sync --frozen${options}`)],
    };
  }
  if (project.has('poetry.lock')) {
    const line = 'POETRY_VIRTUALENVS_IN_PROJECT=true poetry install --no-interaction --all-extras';
    return { ...command(project, 'poetry install', line), result: '.venv' };
  }
  // The person has started the peer in an environment of their own, which probably has what the project needs.
  if (process.env.VIRTUAL_ENV !== undefined || process.env.CONDA_PREFIX !== undefined) return null;
  const isPackage =
    project.has('setup.py') || pyproject.project !== undefined || pyproject['build-system'] !== undefined;
  const needsPytest = (await suiteOf(project))?.name === 'pytest';
  const lists = project.matching(requirementsFile).filter((path) => !/\bdocs?\b/.test(path));
  const wanted = [
    ...lists.map((path) => `-r ${path}`),
    ...requirementsOf(pyproject['dependency-groups']).map(quoted),
    ...(needsPytest ? ['pytest'] : []),
  ];
  const itself = isPackage ? [`-e ${extras.length === 0 ? '.' : quoted(`.[${extras.join(',')}]`)}`] : [];
  return wanted.length + itself.length === 0 ? null : pipInstall(project, wanted, itself, needsPytest);
}

function pipInstall(
  project: Tree,
  wanted: readonly string[],
  itself: readonly string[],
  needsPytest: boolean,
): Install {
  // A half-filled environment would hide this PC's own packages. One that is committed belongs to the repository.
  const cleanUp = project.matching(/^\.venv\//).length > 0 ? '' : 'rm -rf .venv; ';
  const pip = (name: string, all: readonly string[]): ProjectCommand => {
    const byUv = `{ [ -d .venv ] || uv venv -q .venv; } && uv pip install -q ${all.join(' ')};`;
    const byPip = `{ [ -d .venv ] || python3 -m venv .venv; } && .venv/bin/pip install -q --retries 1 ${all.join(' ')};`;
    return command(
      project,
      name,
      `if command -v uv > /dev/null; then ${byUv} else ${byPip} fi || { ${cleanUp}exit 1; }`,
    );
  };
  // Many applications have a pyproject.toml and cannot be installed as a package.
  const withoutItself =
    wanted.length > 0 && itself.length > 0 ? [pip('pip install, without the project itself', wanted)] : [];
  const installed = command(
    project,
    "this PC's own Python packages",
    needsPytest ? 'pytest --version' : 'python3 --version',
  );
  return {
    ...pip('pip install', [...wanted, ...itself]),
    program: 'uv',
    substitute: canInstall,
    result: '.venv',
    fallbacks: [...withoutItself, installed],
  };
}

async function usesPytest(project: Tree, tests: readonly string[]): Promise<boolean> {
  const settings = [...manifests, 'tox.ini', ...project.matching(requirementsFile)];
  return (
    project.has('pytest.ini') ||
    project.matching(/(?:^|\/)conftest\.py$/).length > 0 ||
    (await project.contains(settings, /\bpytest\b/)) ||
    (await project.contains(tests, /^(?:import pytest|from pytest|(?:async )?def test_)/m))
  );
}

/** Makefiles expect a virtual environment, which has `python`. Without one, Debian and macOS have only `python3`. */
const withPython =
  'command -v python > /dev/null || { bin=$(mktemp -d); ln -s "$(command -v python3)" "$bin/python"; PATH="$bin:$PATH"; }';

/** The project's own runner, if pytest is not. */
async function ownRunner(project: Tree, tests: readonly string[]): Promise<ProjectCommand | null> {
  const [script] = project.matching(/^(?:tests\/)?runtests\.py$/);
  if (script !== undefined) return command(project, `python3 ${script}`);
  if (project.has('manage.py')) return command(project, 'python3 manage.py test');
  const byMake = await makeTest(project);
  if (byMake?.name === 'make test') return usesUv(project) ? byMake : { ...byMake, line: `${withPython}; make test` };
  if (!(await project.contains(tests, /\bunittest\b/))) return null;
  // Discovery enters only packages.
  const folder = ['tests', 'test'].find(
    (name) => tests.some((path) => path.startsWith(`${name}/`)) && !project.has(`${name}/__init__.py`),
  );
  return command(project, `python3 -m unittest${folder === undefined ? '' : ` discover -s ${folder}`}`);
}

async function suiteOf(project: Tree): Promise<Suite | null> {
  const tests = project.matching(testFile);
  const isPytest = await usesPytest(project, tests);
  if (tests.length === 0 && !project.has('pytest.ini') && !(await project.contains(manifests, /^\[tool[.:]pytest/m)))
    return null;
  const own = isPytest ? null : await ownRunner(project, tests);
  const run = own ?? { ...command(project, 'pytest'), substitute: canInstall };
  // Both pytest and, since Python 3.12, unittest end with this code if they find no tests.
  const noTests = '[ $code = 5 ]';
  if (usesUv(project))
    return {
      ...command(project, `uv run ${run.name}`, `uv run --no-sync ${own === null ? '--with pytest ' : ''}${run.line}`),
      noTests,
    };
  // If the package is not installed from this clone, the tests must not import another copy of it.
  const path = project.matching(/^src\//).length > 0 ? '$PWD/src:$PWD' : '$PWD';
  return { ...run, line: `export PYTHONPATH="${path}"; ${run.line}`, noTests };
}
