/** Installs a Python project as a person would: with its own manager, and with what that person would try next. */
import { posix } from 'node:path';
import { quoteIfNeeded, shellQuote } from '../../base/console-text.ts';
import { createCommand, type InstallCommand, type InstallFallback, type ProjectCommand } from '../ecosystem.ts';
import type { Tree } from '../tree.ts';
import {
  collectTestRequirements,
  expandOwnRequirements,
  findEnvironment,
  findManifestOwner,
  findTestExtras,
  findUvProjects,
  isPackage,
  listRequirementsFiles,
  mayHaveExtras,
  type Pyproject,
  readIndexOptions,
  readPyproject,
  selectTestGroups,
} from './manifests.ts';
import { coversPipInstall, repeatsPipInstall, repeatsUvSync } from './repeats.ts';

/**
 * Shell check that succeeds if a virtual environment can be created. Debian's Python cannot create one by default: it
 * lacks `ensurepip`.
 */
export const canCreateVenvCheck = 'command -v uv || python3 -I -c "import ensurepip, venv"';

export async function findInstallCommand(project: Tree, needsPytest: boolean): Promise<InstallCommand | null> {
  const [owner, environment] = [await findManifestOwner(project), await findEnvironment(project)];
  const install = await findOwnInstall(owner, needsPytest);
  if (install === null || install.replacedName !== undefined || environment.folder === project.folder) return install;
  const venv = posix.join(posix.relative(project.folder, environment.folder), '.venv');
  const shared = { ...install, environmentFolder: environment.folder, outputPath: venv };
  if (owner === project) return shared;
  const link = posix.join(posix.relative(owner.folder, project.folder), '.venv');
  const withLink = <T extends ProjectCommand>(command: T): T => ({
    ...command,
    line: `(${command.line}\n) && ln -sfn ${shellQuote(venv)} ${shellQuote(link)}`,
  });
  const fallbacks = (install.fallbacks ?? []).map((one) => (one.omits === 'everything' ? one : withLink(one)));
  return { ...withLink(shared), fallbacks };
}

async function findOwnInstall(project: Tree, needsPytest: boolean): Promise<InstallCommand | null> {
  const pyproject = await readPyproject(project);
  const install = await findManagerInstall(project, pyproject, needsPytest);
  if (!install?.fallbacks || !(await compilesExtensions(project))) return install;
  // Tests that pass without the project would vouch for sources that nothing has compiled.
  return { ...install, fallbacks: install.fallbacks.filter(({ omits }) => omits !== 'project') };
}

const compilesExtensions = (project: Tree): Promise<boolean> =>
  project.anyContentMatches(
    ['pyproject.toml', 'setup.py'],
    /\b(?:ext[_-]modules|maturin|setuptools[_-]rust|scikit[_-]build|skbuild|mesonpy|[cC]ython|pybind11)\b/,
  );

async function findManagerInstall(
  project: Tree,
  pyproject: Pyproject,
  needsPytest: boolean,
): Promise<InstallCommand | null> {
  const uvProjects = await findUvProjects(project);
  if (uvProjects.length > 0) return createUvInstall(project, uvProjects);
  if (project.has('poetry.lock')) return createPoetryInstall(project, pyproject);
  const pipInstall = await findPipInstall(project, pyproject, needsPytest);
  if (project.has('pdm.lock')) return orWithPip(createPdmInstall(project), pipInstall);
  // Only Poetry reads its own tables of dependencies.
  const needsPoetry = pyproject.tool.poetry?.dependencies !== undefined && listRequirementsFiles(project).length === 0;
  const install = needsPoetry ? orWithPip(createPoetryInstall(project, pyproject), pipInstall) : pipInstall;
  if (install === null || !isInUsersEnvironment()) return install;
  return {
    ...createCommand(project, 'the activated Python environment', 'python3 --version'),
    program: 'python3',
    replacedName: install.name,
  };
}

/** An environment that the user has activated probably has the dependencies. conda activates `base` in every shell. */
function isInUsersEnvironment(): boolean {
  const { VIRTUAL_ENV, CONDA_PREFIX, CONDA_DEFAULT_ENV } = process.env;
  return VIRTUAL_ENV !== undefined || (CONDA_PREFIX !== undefined && CONDA_DEFAULT_ENV !== 'base');
}

/** On a PC without the project's manager, pip takes over. */
const orWithPip = (install: InstallCommand, pipInstall: InstallCommand | null): InstallCommand => ({
  ...install,
  substituteCheck: canCreateVenvCheck,
  fallbacks: [...(install.fallbacks ?? []), ...(pipInstall ? [pipInstall, ...(pipInstall.fallbacks ?? [])] : [])],
});

/** Many applications have a `pyproject.toml`, but no layout in which its build backend finds a package. */
const withoutProject = <T extends ProjectCommand>(command: T): T & InstallFallback => ({
  ...command,
  name: `${command.name}, without the project itself`,
  omits: 'project',
});

/** Lets Python import the project's modules, as an editable install would. */
const addToPathScript = `uv run --no-sync python -c 'import os, sysconfig; print(os.getcwd(), os.path.abspath("src"), sep="\\n", file=open(sysconfig.get_path("purelib") + "/application.pth", "a"))'`;

const hasOwnIndexTest =
  '[ -n "$UV_DEFAULT_INDEX$UV_INDEX_URL" ] || grep -qs :// "$UV_CONFIG_FILE" "$XDG_CONFIG_HOME/uv/uv.toml" "$HOME/.config/uv/uv.toml"';

/**
 * Returns the shell word that makes `uv sync` reject an outdated lock file. With a mirror in this PC's settings, `--locked`
 * rejects every lock file that names the usual index. So the lock file is first checked against that index.
 */
async function findStrictLockOption(uvProjects: readonly Tree[]): Promise<string> {
  const lock = (await uvProjects[0]?.read('uv.lock')) ?? '';
  const manifests = (await Promise.all(uvProjects.map((one) => one.read('pyproject.toml')))).join('\n');
  const indexes = new Set(lock.match(/(?<=^source = \{ registry = ")https?:[^"]+/gm));
  const [usual, other] = [...indexes].filter((url) => !manifests.includes(url.replace(/\/$/, '')));
  if (usual === undefined || other !== undefined) return '--locked';
  const check = `uv lock --locked --default-index ${shellQuote(usual)} > /dev/null 2>&1`;
  return `"$({ ${hasOwnIndexTest}; } && ${check} && echo --frozen || echo --locked)"`;
}

/** `uv sync` removes the packages that it was not asked for, so each member of a workspace asks for those of all. */
async function createUvInstall(project: Tree, uvProjects: readonly Tree[]): Promise<InstallCommand> {
  const selection = new Set(uvProjects.length > 1 ? [' --all-packages'] : []);
  let hasExtras = false;
  for (const member of uvProjects) {
    const pyproject = await readPyproject(member);
    hasExtras ||= mayHaveExtras(member, pyproject);
    for (const name of await findTestExtras(member, pyproject)) selection.add(` --extra ${name}`);
    for (const name of selectTestGroups(Object.keys(pyproject['dependency-groups']))) selection.add(` --group ${name}`);
  }
  const options = ` --compile-bytecode${[...selection].join('')}`;
  const createApplicationCommand = (name: string, lockOption: string) =>
    withoutProject(
      createCommand(project, name, `uv sync ${lockOption} --no-install-project${options} && ${addToPathScript}`),
    );
  const strictOption = await findStrictLockOption(uvProjects);
  return {
    ...createCommand(project, 'uv sync', `uv sync ${strictOption}${options}`),
    fallbacks: [
      createApplicationCommand('uv sync', strictOption),
      createCommand(project, 'uv sync --frozen', `uv sync --frozen${options}`),
      createApplicationCommand('uv sync --frozen', '--frozen'),
      // `--frozen` refuses a lock file that lacks the project, as after a renaming. CI's plain `uv sync` updates it.
      { ...createCommand(project, 'uv sync, which updates uv.lock', `uv sync${options}`), isUnlocked: true },
    ],
    isRepeatedBy: (words) => repeatsUvSync(words, selection, hasExtras),
    isCoveredBy: (commands) => commands.some((words) => repeatsUvSync(words, selection, hasExtras)),
  };
}

/**
 * Poetry and PDM write no bytecode, and neither do the tests, so each of their runs would compile its imports again. Some
 * packages contain files that do not compile.
 */
const withBytecode = <T extends ProjectCommand>(command: T): T => ({
  ...command,
  line: `${command.line} && { .venv/bin/python -I -m compileall -qq -j 0 .venv/lib > /dev/null 2>&1 || true; }`,
});

function createPoetryInstall(project: Tree, { tool }: Pyproject): InstallCommand {
  // Poetry leaves out an optional group unless it is named.
  const groups = Object.entries(tool.poetry?.group ?? {}).flatMap(([name, { optional }]) => (optional ? [name] : []));
  const options = selectTestGroups(groups).map((name) => ` --with ${name}`);
  const line = [
    'export POETRY_VIRTUALENVS_IN_PROJECT=true',
    // Without a `python`, as on Debian, Poetry would take the one that it runs on.
    'command -v python > /dev/null || poetry env use python3',
    `poetry install --no-interaction --all-extras${options.join('')}`,
  ].join('; ');
  const command = { ...createCommand(project, 'poetry install', line), isUnlocked: !project.has('poetry.lock') };
  return {
    ...withBytecode(command),
    outputPath: '.venv',
    fallbacks: [withoutProject(withBytecode({ ...command, line: `${line} --no-root` }))],
    isRepeatedBy: (words) =>
      /^poetry install(?: (?:-n|-v+|--no-(?:interaction|ansi)|--all-extras))*$/.test(words.join(' ')),
  };
}

/** PDM would otherwise choose among all Pythons, including its own. It replaces one that does not fit. */
const createVenvScript = '[ -d .venv ] || python3 -m venv --without-pip .venv';

/** PDM installs the groups that its lock file has. */
function createPdmInstall(project: Tree): InstallCommand {
  const createPdmCommand = (name: string, options = '') =>
    withBytecode(
      createCommand(project, name, `command -v pdm > /dev/null && { ${createVenvScript}; }; ${name}${options}`),
    );
  return {
    ...createPdmCommand('pdm install --check'),
    outputPath: '.venv',
    fallbacks: [
      withoutProject(createPdmCommand('pdm install --check', ' --no-self')),
      createPdmCommand('pdm sync'),
      withoutProject(createPdmCommand('pdm sync', ' --no-self')),
    ],
  };
}

async function findPipInstall(
  project: Tree,
  pyproject: Pyproject,
  needsPytest: boolean,
): Promise<InstallCommand | null> {
  const extras = await findTestExtras(project, pyproject);
  const files = listRequirementsFiles(project);
  const tools = [...collectTestRequirements(pyproject), ...(needsPytest ? ['pytest'] : [])];
  const groups = selectTestGroups(Object.keys(pyproject['dependency-groups']));
  const target = (await isPackage(project, pyproject))
    ? `.${extras.length === 0 ? '' : `[${extras.join(',')}]`}`
    : null;
  if (files.length + tools.length === 0 && target === null) return null;
  const indexOptions = await readIndexOptions(project);
  /** Returns the install, and the same with one run for each requirements file if that differs. */
  const createCommands = (args: readonly string[]): readonly InstallFallback[] => {
    const fileArgs = files.map((path) => ['-r', path]);
    const runs = [...fileArgs, ...(args.length > 0 ? [[...indexOptions, ...args]] : [])];
    const canDisagree = files.length > 1 || (files.length > 0 && args.some((arg) => arg !== 'pytest'));
    return [
      ...(runs.length > 0 ? [createPipCommand(project, 'pip install', [[...fileArgs.flat(), ...args]])] : []),
      ...(canDisagree ? [createPipCommand(project, 'pip install, one file after the other', runs)] : []),
    ];
  };
  const [install, ...separately] = createCommands([...tools, ...(target === null ? [] : ['-e', target])]);
  const dependencies = expandOwnRequirements(pyproject, [...tools, ...(target && pyproject.project ? [target] : [])]);
  const ofPc = createCommand(
    project,
    "this PC's own Python packages",
    needsPytest ? 'pytest --version' : 'python3 --version',
  );
  const contents = { files, tools, groups, extras: target === null ? null : extras };
  const includes = new Map<string, readonly string[]>();
  for (const path of files) includes.set(path, (await project.read(path)).match(/(?<=^-r )\S+|^\w[\w.-]*/gm) ?? []);
  return install === undefined
    ? null
    : {
        ...install,
        program: 'uv',
        substituteCheck: canCreateVenvCheck,
        outputPath: '.venv',
        fallbacks: [
          ...separately,
          ...(target === null ? [] : createCommands(dependencies).map(withoutProject)),
          { ...ofPc, omits: 'everything' },
        ],
        isRepeatedBy: (words) => repeatsPipInstall(words, contents),
        isCoveredBy: (commands) => coversPipInstall(commands, contents, includes),
      };
}

/** Each of `runs` has the arguments of one `pip install`. A later run may replace what an earlier one has installed. */
function createPipCommand(project: Tree, name: string, runs: readonly (readonly string[])[]): InstallFallback {
  // Remove .venv on failure: a partial environment would hide the system packages. Leave a committed .venv alone.
  const cleanUpScript = project.pathsMatching(/^\.venv\//).length > 0 ? '' : 'rm -rf .venv; ';
  // Bytecode of an earlier run would look current for a file of the same size and second.
  const toScript = (createVenv: string, install: string, lastOption = ''): string =>
    [
      `{ [ -d .venv ] || ${createVenv}; }`,
      ...runs.map((args) => `${install}${args === runs.at(-1) ? lastOption : ''} ${args.map(quoteIfNeeded).join(' ')}`),
    ].join(' && ');
  const uvScript = toScript('uv venv -q .venv', 'uv pip install -q', ' --compile-bytecode');
  const pipScript = toScript('python3 -m venv .venv', '.venv/bin/pip install -q --retries 1');
  const line = `if command -v uv > /dev/null; then ${uvScript}; else ${pipScript}; fi || { ${cleanUpScript}exit 1; }`;
  return { ...createCommand(project, name, line), isUnlocked: true };
}
