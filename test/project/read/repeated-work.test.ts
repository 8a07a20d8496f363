import { expect, test } from 'vitest';
import { readCase } from '../cases.ts';
import { $, job } from '../support.ts';

test.each([
  [1, ['Node.js 20.x', 'Node.js 22.x']],
  [2, ['unit on 20', 'lint on 22']],
])('a matrix of versions gives %d jobs with the labels %j', async (count, [first, second]) => {
  const include = [
    { node: '20.9', name: first },
    { node: '22', name: second },
  ];
  const ci = { ci: job([`./check '${$('matrix.name')}'`], { strategy: { matrix: { include } } }) };
  expect((await readCase({ files: {}, ci, change: { a: '' } })).pipeline.jobs).toHaveLength(count);
});

test.each([
  ['dev', null],
  ['docs', undefined],
])('what is left of `pip install -e . --group %s` is %s', async (group, script) => {
  const pyproject =
    '[build-system]\n[project]\nname = "shop"\n[dependency-groups]\ndev = ["pytest"]\ndocs = ["sphinx"]';
  const ci = { ci: job([`pip install -e . --group ${group}`, 'pytest']) };
  const { pipeline } = await readCase({
    files: { 'pyproject.toml': pyproject, 'test_a.py': '' },
    ci,
    change: { 'a.py': '' },
  });
  const step = pipeline.jobs[0]?.steps[0];
  expect(step?.type === 'script' && step.afterInstall?.script).toBe(script);
});

test.each([
  ['uv run pre-commit run -a -c hooks.yaml', 'uv run pre-commit install-hooks -c hooks.yaml'],
  ['pip install pre-commit\nmypy .\npre-commit run', 'pip install pre-commit\npre-commit install-hooks'],
  ['tox -e style', 'pre-commit install-hooks || uv tool run pre-commit install-hooks'],
  ['uvx prek run --all-files', 'uvx prek install-hooks'],
  ['pip install prek\nprek -a', 'pip install prek\nprek install-hooks'],
  [
    { uses: 'pre-commit/action@v3.0.1', with: { extra_args: '-a -c hooks.yaml' } },
    'which pre-commit > /dev/null || python -m pip install pre-commit\npre-commit install-hooks -c hooks.yaml',
  ],
  ['mypy .', undefined],
])('the download for %j is %j', async (line, script) => {
  const files = { '.pre-commit-config.yaml': '', 'tox.ini': 'commands = pre-commit run -a' };
  const { pipeline } = await readCase({ files, ci: { ci: job([line]) }, change: { a: '' } });
  const step = pipeline.jobs[0]?.steps[0];
  expect(step?.type === 'script' && step.download?.script).toBe(script);
});

test.each([
  ['tox', '\n', [['pip install tox tox-gh-actions', 'tox -e lint,mypy']]],
  ['python -m tox', '\r\n', [['pip install tox tox-gh-actions', 'python -m tox -e lint,mypy']]],
  ['tox -e py', '\n', []],
])('linters that tox ties to one Python get a job of their own after %j', async (line, lineEnd, expected) => {
  const ini = [
    '[tox]\nenvlist = py{312,313},lint,\n  mypy, style',
    '[gh-actions]\npython =\n  3.12: py312\n  # 3.11: style\n  3.13: py313, lint, mypy, format',
    '[testenv:format]\ncommands = ruff format',
  ];
  const files = { 'tox.ini': ini.join('\n\n').replaceAll('\n', lineEnd) };
  const ci = { ci: job(['pip install tox tox-gh-actions', line]) };
  const { pipeline } = await readCase({ files, ci, change: { a: '' } });
  const added = pipeline.jobs.filter(({ name }) => name === 'ci (lint, mypy)');
  expect(added.map(({ steps }) => steps.map(({ name }) => name))).toEqual(expected);
});

test('a tox linter that the change renames is left to CI', async () => {
  const ini = (name: string) => ({ 'tox.ini': `[tox]\nenvlist = ${name}\n[gh-actions]\npython =\n  3.13: ${name}\n` });
  const { pipeline } = await readCase({ files: ini('flake8'), ci: { ci: job(['tox']) }, change: ini('ruff') });
  expect(pipeline.jobs.flatMap(({ steps }) => steps.map(({ name }) => name))).not.toContain('tox -e flake8');
});

test.each(['-g', '-fg', '-g --force'])('`npm i %s corepack` is left to the toolchain', async (options) => {
  const ci = { ci: job([`npm i ${options} corepack && corepack enable`, 'pnpm lint']) };
  const { pipeline } = await readCase({ files: {}, ci, change: { a: '' } });
  expect(pipeline.jobs[0]?.steps.map(({ name }) => name)).toEqual(['pnpm lint']);
});
