import { readdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { z } from 'zod';
import { readPlainFile } from '../../base/files/plain-file.ts';
import { parseAs } from '../../base/parse-json.ts';

/** A command that installs a project's dependencies. */
export interface Install {
  /** The name that people know: `npm ci`. */
  readonly name: string;
  /** The shell command. It does nothing if the dependencies are there. */
  readonly line: string;
  /** The program that this PC needs for it. */
  readonly program: string;
  /** Like `Detected.substitute`. */
  readonly substitute?: string;
  readonly folder: string;
}

/** Larger than any manifest. */
const maxBytes = 1024 * 1024;

/** Reads a file that a stranger or an agent may have written. Null if it is missing, too large or no plain file. */
export const read = (folder: string, name: string): Promise<string | null> =>
  readPlainFile(join(folder, name), maxBytes);

export const namesIn = (folder: string): Promise<readonly string[]> => readdir(folder).catch(() => []);

/** The usual commands for the manifests and lock files of the folder, or else of the whole clone. Both are real paths. */
export async function detectInstalls(clone: string, folder: string): Promise<readonly Install[]> {
  const found: Install[] = [];
  for (const look of [javascript, python, ruby, php, go, cargo]) {
    const install = (await look(folder, clone)) ?? (folder === clone ? null : await look(clone, clone));
    if (install !== null) found.push(install);
  }
  return found;
}

const manifestSchema = z.object({
  scripts: z.object({ test: z.string().optional() }).optional(),
  dependencies: z.looseObject({}).optional(),
  devDependencies: z.looseObject({}).optional(),
  /** Such as `pnpm@10.4.1`. */
  packageManager: z.string().optional().catch(undefined),
});

interface Manager {
  readonly manager: string;
  readonly install: string;
}

const locks: readonly (Manager & { readonly files: readonly string[] })[] = [
  { manager: 'npm', install: 'npm ci', files: ['package-lock.json', 'npm-shrinkwrap.json'] },
  { manager: 'pnpm', install: 'pnpm install --frozen-lockfile', files: ['pnpm-lock.yaml'] },
  { manager: 'yarn', install: 'yarn install', files: ['yarn.lock'] },
  { manager: 'bun', install: 'bun install --frozen-lockfile', files: ['bun.lock', 'bun.lockb'] },
];
const unlocked: Manager = { manager: 'npm', install: 'npm install --no-package-lock' };

export interface JavaScript extends Manager {
  /** The package's own test script; empty if there is none. */
  readonly test: string;
  /** The folder with the lock file, if there is one. */
  readonly at: string;
  readonly hasNeeds: boolean;
}

/** Null if the folder is no JavaScript package. */
export async function javascriptIn(folder: string, clone: string): Promise<JavaScript | null> {
  const text = await read(folder, 'package.json');
  if (text === null) return null;
  const manifest = parseAs(manifestSchema, text);
  const locked = await lockOf(folder, clone);
  const hasNeeds = locked !== null || manifest?.dependencies !== undefined || manifest?.devDependencies !== undefined;
  return { ...(locked ?? { ...unlocked, at: folder }), test: manifest?.scripts?.test?.trim() ?? '', hasNeeds };
}

/** Installs what the package needs, unless it is there. The path to it has only dots and slashes, so it needs no quotes. */
export function javascriptLine({ at, install }: JavaScript, folder: string): string {
  const root = relative(folder, at) || '.';
  return `{ [ -d ${root}/node_modules ] || ( cd ${root} && ${install} ); }`;
}

/**
 * In a monorepo, the lock file is in a folder above the package. If somebody has used the wrong package manager, there are
 * two, and the `package.json` beside them says which one counts.
 */
async function lockOf(folder: string, clone: string): Promise<(Manager & { readonly at: string }) | null> {
  const names = await namesIn(folder);
  const [lock, ...others] = locks.filter(({ files }) => files.some((file) => names.includes(file)));
  if (lock !== undefined) {
    const text = others.length === 0 ? null : await read(folder, 'package.json');
    const named = parseAs(manifestSchema, text ?? '')?.packageManager?.split('@')[0];
    return { ...(others.find(({ manager }) => manager === named) ?? lock), at: folder };
  }
  return folder === clone || !folder.startsWith(clone) ? null : lockOf(join(folder, '..'), clone);
}

async function javascript(folder: string, clone: string): Promise<Install | null> {
  const found = await javascriptIn(folder, clone);
  if (found === null || !found.hasNeeds) return null;
  return { name: found.install, line: javascriptLine(found, folder), program: found.manager, folder };
}

async function python(folder: string): Promise<Install | null> {
  const names = await namesIn(folder);
  if (names.includes('uv.lock')) return { name: 'uv sync', line: 'uv sync --frozen', program: 'uv', folder };
  if (names.includes('poetry.lock')) {
    const line = 'POETRY_VIRTUALENVS_IN_PROJECT=true poetry install --no-interaction';
    return { name: 'poetry install', line, program: 'poetry', folder };
  }
  // The person has started the peer in an environment of their own, which probably has what the project needs.
  if (process.env.VIRTUAL_ENV !== undefined || process.env.CONDA_PREFIX !== undefined) return null;
  const isPytest = await usesPytest(folder, names);
  const lists = requirementsIn(names);
  if (lists.length === 0 && !(isPytest && isPackage(names))) return null;
  const name = lists.length === 0 ? 'pip install -e .' : `pip install -r ${lists.join(' -r ')}`;
  const line = virtualEnvironment(names, isPytest ? ['pytest'] : []);
  return { name, line, program: 'uv', substitute: pipSubstitute, folder };
}

/** What `virtualEnvironment` needs if there is no uv. Debian's Python comes without `ensurepip`. */
const pipSubstitute = 'python3 -I -c "import ensurepip, venv"';
export const pytestSubstitute = `command -v uv || ${pipSubstitute}`;

/** Makes `pytest` work, if it does not yet. */
export const pytestLine = (names: readonly string[]): string =>
  `pytest --version > /dev/null 2>&1 || ${virtualEnvironment(names, ['pytest'])}`;

const requirementsIn = (names: readonly string[]): readonly string[] =>
  names.filter((name) => /^requirements[\w.-]*\.txt$/.test(name));

const isPackage = (names: readonly string[]): boolean =>
  names.some((name) => name === 'pyproject.toml' || name === 'setup.py');

/** Installs into a virtual environment beside the code. */
function virtualEnvironment(names: readonly string[], more: readonly string[]): string {
  const needs = [...more, ...requirementsIn(names).map((name) => `-r ${name}`)].join(' ');
  const install = (pip: string): string =>
    `${pip} install -q ${needs}${isPackage(names) ? ` && { ${pip} install -q -e . || true; }` : ''}`;
  const into = (venv: string): string => `{ [ -d .venv ] || ${venv} .venv; }`;
  const byUv = `${into('uv venv -q')} && ${install('uv pip')}`;
  const byPip = `${into('python3 -m venv')} && ${install('.venv/bin/pip')}`;
  return `{ if command -v uv > /dev/null; then ${byUv}; else ${byPip}; fi; }`;
}

export async function usesPytest(folder: string, names: readonly string[]): Promise<boolean> {
  return (
    names.includes('pytest.ini') || (await anyMatches(folder, pytestSections)) || (await hasPythonTests(folder, names))
  );
}

const pytestSections = {
  'pyproject.toml': /^\[tool\.pytest/m,
  'setup.cfg': /^\[tool:pytest\]/m,
  'tox.ini': /^\[pytest\]/m,
};

/** A Python project with a folder of tests. */
async function hasPythonTests(folder: string, names: readonly string[]): Promise<boolean> {
  const isProject = names.some((name) => /^(pyproject\.toml|setup\.(py|cfg)|requirements[\w.-]*\.txt)$/.test(name));
  if (!isProject || !names.includes('tests')) return false;
  return (await namesIn(join(folder, 'tests'))).some((name) => /^test_.*\.py$|_test\.py$/.test(name));
}

export async function anyMatches(folder: string, patterns: Readonly<Record<string, RegExp>>): Promise<boolean> {
  for (const [name, pattern] of Object.entries(patterns)) {
    if (pattern.test((await read(folder, name)) ?? '')) return true;
  }
  return false;
}

/** A command that needs no more than a lock file beside the code. */
const byLock =
  (lock: string, install: Omit<Install, 'folder'>) =>
  async (folder: string): Promise<Install | null> =>
    (await namesIn(folder)).includes(lock) ? { ...install, folder } : null;

const ruby = byLock('Gemfile.lock', {
  name: 'bundle install',
  // The system's own gems can only be written by root.
  line: 'bundle config set --local path vendor/bundle && bundle install',
  program: 'bundle',
});
const php = byLock('composer.lock', {
  name: 'composer install',
  line: 'composer install --no-interaction',
  program: 'composer',
});
const go = byLock('go.mod', { name: 'go mod download', line: 'go mod download', program: 'go' });
const cargo = byLock('Cargo.lock', { name: 'cargo fetch', line: 'cargo fetch --locked', program: 'cargo' });
