/** The same dependencies, as each package manager declares them. All packages are files, so none needs a registry. */
import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Files } from '../../../agents/support.ts';
import { writeTree } from '../../support.ts';

/** The major version of each package. */
type Packages = Readonly<Record<string, number>>;

export interface Dependencies {
  readonly direct: Packages;
  /** They stand in a file that the manifest includes. */
  readonly included: Packages;
  /** Those of another package in the repository, which the project depends on. */
  readonly sibling: Packages;
  readonly hasOtherManager: boolean;
}

export const baseDependencies: Dependencies = {
  direct: { price: 1, money: 1 },
  included: { tax: 1 },
  sibling: { rate: 1 },
  hasOtherManager: false,
};

export const dependencyChanges: Readonly<Record<string, Partial<Dependencies>>> = {
  'an added dependency': { direct: { price: 1, money: 1, fee: 1 } },
  'a removed dependency': { direct: { money: 1 } },
  'a raised dependency': { direct: { price: 2, money: 1 } },
  'a dependency in an included file': { included: { tax: 2 } },
  'a dependency of a sibling package': { sibling: { rate: 2 } },
  'another package manager': { direct: { money: 1 }, hasOtherManager: true },
};

const releases = ['price-1', 'price-2', 'money-1', 'fee-1', 'tax-1', 'tax-2', 'rate-1', 'rate-2'];
const names = ['fee', 'money', 'price', 'rate', 'tax'];

/** The tests compare this with the versions that they can load. */
export function expectedVersions({ direct, included, sibling }: Dependencies): string {
  const versions: Packages = { ...direct, ...included, ...sibling };
  return names.map((name) => `${name} ${versions[name] ?? 'missing'}\n`).join('');
}

export interface Manager {
  readonly needs: readonly string[];
  /** The manager that the project moves to. */
  readonly other: string;
  /** What a person types in a fresh clone. */
  readonly byHand: string;
  /** The command that writes the lock file, and the file's path. */
  readonly lock?: readonly [command: string, path: string];
  readonly files: (dependencies: Dependencies) => Files;
  /** Writes the files of the packages into a checkout. */
  readonly packReleases: (root: string) => void;
}

function packTarballs(root: string): void {
  const cwd = join(root, 'archives');
  for (const release of releases) {
    const [name, major] = release.split('-');
    const manifest = JSON.stringify({ name, version: `${major}.0.0` });
    writeTree(cwd, { 'package/package.json': manifest, 'package/index.js': `module.exports = ${major};\n` });
    execFileSync('tar', ['czf', `${release}.tgz`, 'package'], { cwd });
  }
  rmSync(join(cwd, 'package'), { recursive: true });
}

const nodeTest = `const { test } = require('node:test');
const load = (name) => { try { return require(name); } catch { return 'missing'; } };
const sources = { rate: 'sibling', tax: 'included' };
test('versions', () => require('node:assert').equal(
  ${JSON.stringify(names)}.map((name) => name + ' ' + load(sources[name] ?? name) + '\\n').join(''),
  require('node:fs').readFileSync('expected.txt', 'utf8'),
));
`;

/** `sibling` is a member of the workspace. `included` is a folder that the manifest names by its path. */
function nodeFiles({ direct, included, sibling }: Dependencies, siblingRange: string): Files {
  const toRanges = (packages: Packages, root: string) =>
    Object.fromEntries(
      Object.entries(packages).map(([name, major]) => [name, `file:${root}archives/${name}-${major}.tgz`]),
    );
  const dependencies = { ...toRanges(direct, ''), sibling: siblingRange, included: 'file:included' };
  return {
    '.gitignore': 'node_modules\n.yarn\n',
    '.npmrc': 'offline=true\naudit=false\nfund=false\nupdate-notifier=false\n',
    'package.json': JSON.stringify({
      name: 'shop',
      private: true,
      workspaces: ['sibling'],
      scripts: { test: 'node --test test/versions.test.js' },
      dependencies,
    }),
    'test/versions.test.js': nodeTest,
    'sibling/package.json': JSON.stringify({
      name: 'sibling',
      version: '1.0.0',
      dependencies: toRanges(sibling, '../'),
    }),
    'sibling/index.js': "module.exports = require('rate');\n",
    'included/package.json': JSON.stringify({ name: 'included', version: '1.0.0' }),
    'included/index.js': `module.exports = ${included.tax};\n`,
  };
}

/** Both a build backend, and a script that writes the wheels of the releases. */
const wheelWriter = `import os, re, sys, zipfile
def write(folder, name, version, files, needs=()):
    info, file = f"{name}-{version}.dist-info", f"{name}-{version}-py3-none-any.whl"
    requirements = "".join(f"Requires-Dist: {one}\\n" for one in needs)
    files[f"{info}/METADATA"] = f"Metadata-Version: 2.1\\nName: {name}\\nVersion: {version}\\n{requirements}"
    files[f"{info}/WHEEL"] = "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n"
    files[f"{info}/RECORD"] = "".join(f"{path},,\\n" for path in [*files, f"{info}/RECORD"])
    with zipfile.ZipFile(f"{folder}/{file}", "w") as wheel:
        for path, text in files.items(): wheel.writestr(path, text)
    return file
def build_editable(folder, config_settings=None, metadata_directory=None):
    needs = open("needs.in").read().split() if os.path.exists("needs.in") else re.findall(r"\\w+==\\d", open("pyproject.toml").read())
    return write(folder, os.path.basename(os.getcwd()), "1", {os.path.basename(os.getcwd()) + ".pth": os.getcwd()}, needs)
if __name__ == "__main__":
    for name, major in (release.split("-") for release in sys.argv[1:]):
        write(".", name, major, {f"{name}.py": f"version = {major}"})
`;

/** Writes the wheels of releases such as `price-2`. Each has a module with its `version`. */
export function writeWheels(folder: string, wanted: readonly string[]): void {
  mkdirSync(folder, { recursive: true });
  execFileSync('python3', ['-', ...wanted], { cwd: folder, input: wheelWriter });
}

const packWheels = (root: string): void => writeWheels(join(root, 'api/wheels'), releases);

const pythonTest = `import importlib, unittest
def load(name):
    try: return importlib.import_module(name).version
    except ImportError: return "missing"
class Versions(unittest.TestCase):
    def test_versions(self):
        with open("../expected.txt") as file:
            self.assertEqual("".join(f"{name} {load(name)}\\n" for name in ${JSON.stringify(names)}), file.read())
`;

const toRequirements = (packages: Packages): readonly string[] =>
  Object.entries(packages).map(([name, major]) => `${name}==${major}`);

/** A package in `folder`, with this `[project]` besides its name. */
export const pythonPackage = (folder: string, project: string): Files => ({
  [`${folder}/backend.py`]: wheelWriter,
  [`${folder}/pyproject.toml`]: `[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n[project]\nname = "${folder}"\nversion = "1"\n${project}\n`,
});

/** The project is in `api`, so its sibling `common` is outside of its folder. */
const pythonFiles = ({ sibling }: Dependencies): Files => ({
  '.gitignore': '.venv\n__pycache__\n',
  ...pythonPackage('common', `dependencies = ${JSON.stringify(toRequirements(sibling))}`),
  // Only uv's project uses it. No test would cover its deletion, so a move to pip keeps it.
  ...pythonPackage('taxes', 'dynamic = ["dependencies"]'),
  'api/tests/test_versions.py': pythonTest,
});

const yarnSettings = 'nodeLinker: node-modules\nenableTelemetry: false\n';
const isYarnClassic = (): boolean =>
  execFileSync('yarn', ['--version'], { cwd: '/', encoding: 'utf8' }).startsWith('1.');

export const managers: Readonly<Record<string, Manager>> = {
  npm: {
    needs: ['npm'],
    other: 'pnpm',
    byHand: 'npm ci && npm test',
    lock: ['npm install --package-lock-only', 'package-lock.json'],
    files: (dependencies) => nodeFiles(dependencies, '1.0.0'),
    packReleases: packTarballs,
  },
  pnpm: {
    needs: ['pnpm'],
    other: 'npm',
    byHand: 'pnpm install --frozen-lockfile && pnpm test',
    lock: ['pnpm install --lockfile-only', 'pnpm-lock.yaml'],
    files: (dependencies) => ({
      ...nodeFiles(dependencies, 'workspace:*'),
      'pnpm-workspace.yaml': 'packages: [sibling]\n',
    }),
    packReleases: packTarballs,
  },
  Yarn: {
    needs: ['yarn'],
    other: 'Bun',
    byHand: 'yarn install --immutable && yarn test',
    lock: ['yarn install', 'yarn.lock'],
    files: (dependencies) => ({
      ...nodeFiles(dependencies, '1.0.0'),
      ...(!isYarnClassic() && { '.yarnrc.yml': yarnSettings }),
    }),
    packReleases: packTarballs,
  },
  Bun: {
    needs: ['bun'],
    other: 'pnpm',
    byHand: 'bun install --frozen-lockfile && bun run test',
    lock: ['bun install', 'bun.lock'],
    files: (dependencies) => nodeFiles(dependencies, 'workspace:*'),
    packReleases: packTarballs,
  },
  pip: {
    needs: ['python3'],
    other: 'uv',
    byHand:
      'cd api && python3 -m venv .venv && .venv/bin/pip install -q -r requirements.txt && .venv/bin/python -m unittest discover -s tests',
    files: (dependencies) => ({
      ...pythonFiles(dependencies),
      'api/requirements.txt': [
        '--no-index',
        '--find-links wheels',
        '-r deps/base.in',
        '-e ../common',
        ...toRequirements(dependencies.direct),
      ].join('\n'),
      'api/deps/base.in': toRequirements(dependencies.included).join('\n'),
    }),
    packReleases: packWheels,
  },
  uv: {
    needs: ['uv', 'python3'],
    other: 'pip',
    byHand: 'cd api && uv sync --locked && .venv/bin/python -m unittest discover -s tests',
    lock: ['cd api && uv lock', 'api/uv.lock'],
    files: (dependencies) => ({
      ...pythonFiles(dependencies),
      'taxes/needs.in': toRequirements(dependencies.included).join('\n'),
      'api/pyproject.toml': `[project]
name = "api"
version = "1"
requires-python = ">=3.9"
dependencies = ${JSON.stringify([...toRequirements(dependencies.direct), 'common', 'taxes'])}
[tool.uv]
no-index = true
find-links = ["wheels"]
sources = { common = { path = "../common", editable = true }, taxes = { path = "../taxes", editable = true } }
`,
    }),
    packReleases: packWheels,
  },
};

/** Returns the project's files with the lock file, which the real manager writes in a copy of `checkout`'s releases. */
export function withLockFile({ lock }: Manager, files: Files, checkout: string): Files {
  if (lock === undefined) return files;
  const [HOME, [command, path]] = [mkdtempSync(`${checkout}-lock-`), lock];
  const cwd = join(HOME, 'shop');
  for (const folder of ['archives', 'api/wheels'].filter((one) => existsSync(join(checkout, one))))
    cpSync(join(checkout, folder), join(cwd, folder), { recursive: true });
  writeTree(cwd, files);
  // Yarn's hash of a `file:` package includes the modes of its files.
  for (const file of Object.keys(files)) chmodSync(join(cwd, file), 0o644);
  execFileSync('sh', ['-c', command], { cwd, env: { PATH: process.env.PATH, HOME }, stdio: 'pipe' });
  // Yarn also formats the manifests, and the peer refuses a change that its install rewrites.
  return Object.fromEntries([...Object.keys(files), path].map((file) => [file, readFileSync(join(cwd, file), 'utf8')]));
}
