import { execFileSync } from 'node:child_process';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import type { ScriptStep } from '../../../src/project/pipeline.ts';
import { findProjects } from '../../../src/project/read/projects.ts';
import { job, pipelineOf, type Texts, treeOf, workflow } from '../support.ts';

beforeEach(() => {
  for (const name of ['VIRTUAL_ENV', 'CONDA_PREFIX']) vi.stubEnv(name, undefined);
  return () => vi.unstubAllEnvs();
});

const tests = { 'tests/test_a.py': 'def test_a(): pass' };
const pyproject = '[project]\nname = "Shop"\ndependencies = ["cents"]\n';
const withExtras = `${pyproject}optional-dependencies = { dev = ["shop[lint]", "httpx"], lint = ["ruff"], gpu = ["torch"] }`;
const installOf = async (files: Texts) => (await findProjects(treeOf(files)))[0]?.install;

describe('the install', () => {
  test("has the packages of uv's older list, also without a lock file", async () => {
    const files = { 'pyproject.toml': `${pyproject}[tool.uv]\ndev-dependencies = ["httpx"]` };
    expect((await installOf(files))?.line).toContain(' httpx -e .');
  });

  test('of an application has all dependencies of the project that it leaves out', async () => {
    const [fallback] = (await installOf({ 'pyproject.toml': withExtras }))?.fallbacks ?? [];
    expect(fallback).toMatchObject({ omits: 'project', line: expect.stringContaining('bytecode cents httpx ruff;') });
  });

  test.each(['uv.lock', 'poetry.lock', 'pdm.lock', 'requirements.txt'])(
    'with %s may leave out the project, unless that compiles an extension',
    async (file) => {
      const canOmit = async (text: string) =>
        (await installOf({ 'pyproject.toml': text, [file]: '' }))?.fallbacks?.some(({ omits }) => omits === 'project');
      expect([await canOmit(pyproject), await canOmit(`${pyproject}[tool.maturin]`)]).toEqual([true, false]);
    },
  );

  test('with a mirror on this PC checks the lock file against the index that the project does not declare', async () => {
    const sources = ['https://pypi.org/simple', 'https://own.example/simple'].map(
      (url) => `source = { registry = "${url}" }`,
    );
    const files = {
      'pyproject.toml': `${pyproject}[[tool.uv.index]]\nurl = "https://own.example/simple"`,
      'uv.lock': sources.join('\n'),
    };
    const { line = '' } = (await installOf(files)) ?? {};
    /** This `uv` finds the lock file current only with PyPI, and prints how it is asked to install. */
    const uv =
      'uv() { case $1 in lock) [ "$4" = https://pypi.org/simple ] && [ -z "$IS_OUTDATED" ];; *) echo "$2";; esac; }';
    const run = (env: object): string =>
      execFileSync('/bin/sh', ['-c', `${uv}; ${line}`], { env: { PATH: process.env.PATH, ...env } })
        .toString()
        .trim();
    const mirror = { UV_DEFAULT_INDEX: 'https://mirror.example/simple' };
    expect([run(mirror), run({ ...mirror, IS_OUTDATED: '1' }), run({})]).toEqual(['--frozen', '--locked', '--locked']);
  });

  test('uses Poetry for its own tables, also without a lock file', async () => {
    const install = await installOf({ 'pyproject.toml': '[tool.poetry.dependencies]\ncents = "*"' });
    expect(install).toMatchObject({ name: 'poetry install', isUnlocked: true });
  });

  test('does not run a script that is only called `setup.py`', async () => {
    const install = await installOf({ 'requirements.txt': '', 'setup.py': 'def setup(): ...\nsetup()' });
    expect(install?.line).not.toContain('-e');
  });
});

describe('a changed module is verified by', () => {
  async function findVouching(files: Texts, path: string): Promise<readonly string[] | undefined> {
    const start = treeOf(files);
    return (await pipelineOf(treeOf({ ...files, [path]: 'changed' }), { start })).sources[0]?.suiteIds;
  }

  test.each<[string, Texts, string, readonly string[]]>([
    [
      'the tests of the package around a `setup.py`',
      { ...tests, 'app/__init__.py': '', 'app/setup.py': '' },
      'app/a.py',
      [' pytest'],
    ],
    ['the tests beside the only project', { ...tests, 'server/pyproject.toml': pyproject }, 'server/a.py', [' pytest']],
    [
      'those tests, with uv',
      { ...tests, 'server/pyproject.toml': pyproject, 'server/uv.lock': '' },
      'server/a.py',
      [' uv run --project server pytest'],
    ],
    [
      'those tests, with settings of their own',
      { 'tests/pytest.ini': '', 'tests/api/test_a.py': '', 'server/requirements.txt': '' },
      'server/a.py',
      ['tests pytest'],
    ],
    [
      'no tests beside two projects',
      { ...tests, 'a/pyproject.toml': pyproject, 'b/pyproject.toml': pyproject },
      'a/a.py',
      [],
    ],
    ["no script's tests", { 'tool/tests/test_a.py': '', 'server/pyproject.toml': pyproject }, 'server/a.py', []],
    [
      'the tests of an application with its own requirements, in its folder',
      { 'pyproject.toml': pyproject, 'api/requirements.txt': '', 'api/tests/test_a.py': '' },
      'api/a.py',
      ['api pytest'],
    ],
  ])('%s', async (_, files, path, suiteIds) => {
    expect(await findVouching(files, path)).toEqual(suiteIds);
  });
});

describe("a job's own install", () => {
  async function readStep(files: Texts, script: string, rest = {}): Promise<ScriptStep | undefined> {
    const { jobs } = await pipelineOf(treeOf({ ...files, ...workflow({ lint: job([script, 'mypy .'], rest) }) }));
    return jobs.find(({ name }) => name === 'lint')?.steps.find((step) => step.type === 'script');
  }
  const pip = { 'pyproject.toml': withExtras, 'requirements.txt': '' };
  const uv = { 'pyproject.toml': withExtras, 'uv.lock': '' };
  const uvWith = (lines: string) => ({ ...uv, 'pyproject.toml': `[project]\nname = "shop"\n${lines}` });

  test.each<[string, Texts, string | null]>([
    ['python -m pip install --upgrade pip\npip install -e ".[dev]"', pip, null],
    ['pip install -r requirements.txt && pip install mypy', pip, ': && pip install mypy'],
    ['uv venv\nuv pip install -e .', pip, 'uv venv --allow-existing\n:'],
    ['uv sync --locked --extra dev', uv, null],
    ['uv sync --all-extras', uvWith(''), null],
    ['poetry install --no-interaction', { 'pyproject.toml': pyproject, 'poetry.lock': '' }, null],
  ])('is not repeated: %j', async (script, files, rest) => {
    expect((await readStep(files, script))?.afterInstall).toEqual({ projectIds: ['Python '], script: rest });
  });

  test.each<[string, Texts]>([
    ['pip install .', pip],
    ['pip install -e .[gpu]', pip],
    ['pip install --upgrade -r requirements.txt', pip],
    ['pip install cents==1\npip install -r requirements.txt', pip],
    ['python -m venv env && . env/bin/activate && pip install -r requirements.txt', pip],
    ['uv sync', uv],
    ['uv sync --all-extras', uv],
    ['uv sync --all-extras', uvWith('dynamic = ["optional-dependencies"]')],
    ['uv sync --all-extras', uvWith('optional-dependencies.gpu = ["torch"]')],
    [
      'uv sync --all-packages --all-extras',
      {
        ...uvWith('[tool.uv.workspace]\nmembers = ["a"]'),
        'a/pyproject.toml': '[project]\noptional-dependencies.gpu = []',
      },
    ],
  ])('runs if it may differ: %j', async (script, files) => {
    expect(await readStep(files, script)).not.toHaveProperty('afterInstall');
  });

  test("goes into the `.venv` of the job's project, also if it asks for the system's Python", async () => {
    const rest = { env: { UV_SYSTEM_PYTHON: 1 }, defaults: { run: { 'working-directory': 'api' } } };
    expect(await readStep({ 'api/requirements.txt': '' }, 'uv pip install --system mypy', rest)).toMatchObject({
      script: 'uv pip install mypy',
      venvFolder: 'api',
      env: { UV_SYSTEM_PYTHON: '0' },
    });
  });
});

test.each([
  [true, 'pip install -r requirements.txt pytest', 'requirements-dev.txt'],
  [true, 'make install', 'requirements.txt'],
  [false, 'pip install -r requirements-dev.txt', 'requirements.txt'],
  [false, 'pip install -r requirements.txt pytest', 'shop.py'],
])('it is %s that `%s` runs in an empty environment after a change of %s', async (expected, install, path) => {
  const files: Texts = {
    ...tests,
    ...workflow({ ci: job([install, 'pytest']) }),
    'requirements.txt': 'cents\n',
    'requirements-dev.txt': '-r requirements.txt\r\npytest==8\r\n',
  };
  const { jobs } = await pipelineOf(treeOf({ ...files, [path]: `${files[path] ?? ''}tax` }), { start: treeOf(files) });
  expect(jobs.some(({ purpose }) => purpose === 'dependencies')).toBe(expected);
});

test.each([
  ['uv python install', 'uv python find'],
  ['uv python install --default 3.12 $NEXT', 'uv python find "3.12" && uv python find "$NEXT"'],
])('`%s` leaves an installed Python alone', async (line, search) => {
  const { jobs } = await pipelineOf(treeOf(workflow({ ci: job([`${line}\nruff check`]) })));
  expect(jobs[0]?.steps).toMatchObject([{ script: `{ ${search} || ${line}; }\nruff check` }]);
});

test.each([
  ['pip install uv', 'uv run ruff check', true],
  ['python -m pip install --upgrade uv', 'uv run ruff check', true],
  ['pip install uv==0.9.1', 'uv run ruff check', false],
  ['pip install uv ruff', 'ruff check', false],
  ['pip install uv', 'ruff check && python -m uv build', false],
])("`%s` before `%s` gives way to the peer's uv: %s", async (install, check, isSkipped) => {
  const { jobs } = await pipelineOf(treeOf(workflow({ ci: job([install, check]) })));
  const script = isSkipped ? `{ command -v uv > /dev/null || ${install}; }` : install;
  expect(jobs[0]?.steps[0]).toMatchObject({ script });
});
