import { join } from 'node:path';
import type { ToolName, Variables } from '../../pipeline.ts';
import {
  type DeclaringFile,
  devEngine,
  driverFiles,
  enforced,
  inJson,
  inToml,
  lockFormats,
  managerFiles,
  matching,
  packageManager,
  versionFile,
} from './declarations.ts';
import type { LineLength } from './versions.ts';

/** All that the peer knows about one tool. */
export interface Tool {
  /** Its name for people. */
  readonly title: string;
  /** The program, and the arguments that make it print its version. */
  readonly versionCommand: readonly [string, ...string[]];
  /** A header that must be in the folder that the program prints with `--includedir`. */
  readonly header?: string;
  readonly lineLength: LineLength;
  /** Rewrites the tool's own names for versions, such as `lts/iron`. */
  readonly normalize?: (version: string) => string;
  /** Where a project declares it. An earlier file wins over a later one that contradicts it. */
  readonly files: readonly DeclaringFile[];
  /** Shows that the project brings its own copy, which every version of the tool starts. */
  readonly ownCopy?: DeclaringFile;
  /** The actions that set it up, each with its input for the version. That name with `-file` is the input for a file. */
  readonly actions: Readonly<Record<string, string>>;
  /** A major version of the first of `actions` that exists, for the steps that the peer suggests. */
  readonly actionVersion?: string;
  /** Actions of other tools, which set this one up only if they get the input. */
  readonly otherActions?: Readonly<Record<string, string>>;
  /** Folders of version managers, relative to the home folder, with one subfolder for each version. */
  readonly managerFolders: readonly string[];
  /** Its name on conda-forge. */
  readonly packageName: string;
  /** The Python that it runs on. The solver would take the newest, on which older releases fail. */
  readonly ownPython?: string;
  /** The line to install if the project leaves the choice open. Many dependencies do not build on the newest. */
  readonly establishedLine?: string;
  /** Set if only these programs of its package go on the PATH, and not the Node or Python that comes with it. */
  readonly onlyPrograms?: readonly string[];
  /** The interpreters that load this library. */
  readonly loadedBy?: readonly ToolName[];
  /** Set if its package calls conda's compilers by name. */
  readonly callsCompilers?: true;
  /** The variable that names its installation, and where that lies in its package. */
  readonly home?: { readonly variable: string; readonly inPackage: string };
  /** Symlinks to add to its package, each with its target there. */
  readonly links?: Readonly<Record<string, string>>;
  /** What its package needs besides the PATH. */
  readonly variables?: (prefix: string) => Variables;
}

const miseAndAsdf = (name: string, asdfName = name) => [
  `.local/share/mise/installs/${name}`,
  `.asdf/installs/${asdfName}`,
];

/** Node names its LTS lines in alphabetical order: Argon is 4, Boron is 6, and Iron is 20. */
const resolveLtsName = (version: string): string =>
  version.replace(/^lts[/-](?!latest)([a-z])[a-z]+$/i, (_, initial: string) =>
    String(4 + 2 * (initial.toLowerCase().charCodeAt(0) - 'a'.charCodeAt(0))),
  );

const gradleToolchain = matching(/(?:JavaLanguageVersion\.of|jvmToolchain)\(\s*(\d+)/);
const mavenRelease = matching(/<(?:maven\.compiler\.(?:release|source)|java\.version|release)>(?:1\.)?(\d+)</);

export const tools: Readonly<Record<ToolName, Tool>> = {
  node: {
    title: 'Node',
    versionCommand: ['node', '--version'],
    lineLength: 1,
    normalize: resolveLtsName,
    files: [
      ['.nvmrc', versionFile],
      ['.node-version', versionFile],
      ...managerFiles('node', 'nodejs'),
      ['package.json', inJson('volta', 'node')],
      ['package.json', devEngine('runtime', 'node')],
      ['package.json', inJson('engines', 'node'), ['yarn.lock', /^# yarn lockfile v1/m]],
      ['package.json'],
    ],
    actions: { 'actions/setup-node': 'node-version' },
    otherActions: { 'pnpm/setup': 'runtime' },
    actionVersion: 'v5',
    managerFolders: [
      '.nvm/versions/node',
      '.local/share/fnm/node-versions',
      ...miseAndAsdf('node', 'nodejs'),
      '.nodenv/versions',
      '.volta/tools/image/node',
    ],
    packageName: 'nodejs',
    establishedLine: '22',
    // node-gyp would download the headers.
    variables: (prefix) => ({ npm_config_nodedir: prefix }),
    // Unlike the official build, it keeps those of libuv, zlib and OpenSSL outside `include/node`.
    links: { 'deps/uv/include': 'include' },
  },
  python: {
    title: 'Python',
    versionCommand: ['python3', '--version'],
    lineLength: 2,
    files: [
      ['.python-version', versionFile],
      ...managerFiles('python'),
      ['pyproject.toml', enforced(inToml('project', 'requires-python'))],
      ['pyproject.toml', enforced(inToml('tool', 'poetry', 'dependencies', 'python'))],
      ['Pipfile', inToml('requires', 'python_version')],
      ['runtime.txt', matching(/^python-(\S+)/)],
      ['pyproject.toml'],
      ['setup.py'],
      ['requirements.txt'],
      ['manage.py'],
    ],
    actions: { 'actions/setup-python': 'python-version', 'pdm-project/setup-pdm': 'python-version' },
    actionVersion: 'v5',
    otherActions: { 'astral-sh/setup-uv': 'python-version' },
    managerFolders: ['.pyenv/versions', ...miseAndAsdf('python'), '.local/share/uv/python'],
    packageName: 'python',
    establishedLine: '3.12',
  },
  go: {
    title: 'Go',
    versionCommand: ['go', 'version'],
    lineLength: 2,
    files: [
      ['.go-version', versionFile],
      ...managerFiles('go', 'golang'),
      ['go.work', enforced(matching(/^go[ \t]+([\d.]+)/m), '>=')],
      ['go.mod', enforced(matching(/^go[ \t]+([\d.]+)/m), '>=')],
      ['go.mod'],
    ],
    actions: { 'actions/setup-go': 'go-version' },
    actionVersion: 'v5',
    managerFolders: ['.goenv/versions', ...miseAndAsdf('go', 'golang')],
    packageName: 'go',
    callsCompilers: true,
    home: { variable: 'GOROOT', inPackage: 'go' },
    // As in the official build, Go fetches a newer version of itself if a module needs one.
    variables: () => ({ GOTOOLCHAIN: 'auto' }),
  },
  ruby: {
    title: 'Ruby',
    versionCommand: ['ruby', '--version'],
    lineLength: 2,
    files: [
      ['.ruby-version', versionFile, ['Gemfile', /^ruby\b.*\.ruby-version/m]],
      ...managerFiles('ruby'),
      ['Gemfile', enforced(matching(/^ruby[ (]+['"]([^'"]+)['"]/m))],
      ['Gemfile'],
    ],
    actions: { 'ruby/setup-ruby': 'ruby-version' },
    actionVersion: 'v1',
    managerFolders: ['.rbenv/versions', '.rubies', '.rvm/rubies', ...miseAndAsdf('ruby')],
    packageName: 'ruby',
    establishedLine: '3.3',
    callsCompilers: true,
  },
  java: {
    title: 'Java',
    // A runtime without a compiler builds nothing.
    versionCommand: ['javac', '-version'],
    lineLength: 1,
    normalize: (version) => version.replace(/^[a-z][a-z\d]*-/i, '').replace(/^1\.(?=[5-8])/, ''),
    files: [
      ['.java-version', versionFile],
      ['.sdkmanrc', matching(/^java[ \t]*=[ \t]*(\S+)/m)],
      ...managerFiles('java'),
      ['build.gradle', gradleToolchain],
      ['build.gradle.kts', gradleToolchain],
      ['pom.xml', enforced(mavenRelease, '>=')],
      ['pom.xml'],
      ['build.gradle'],
      ['build.gradle.kts'],
      ['gradlew'],
    ],
    actions: { 'actions/setup-java': 'java-version' },
    actionVersion: 'v4',
    managerFolders: ['.sdkman/candidates/java', ...miseAndAsdf('java'), '/usr/lib/jvm'],
    packageName: 'openjdk',
    establishedLine: '21',
    home: { variable: 'JAVA_HOME', inPackage: join('lib', 'jvm') },
  },
  bun: {
    title: 'Bun',
    versionCommand: ['bun', '--version'],
    lineLength: 1,
    files: [
      ['.bun-version', versionFile],
      ...managerFiles('bun'),
      ['package.json', packageManager('bun')],
      ['bun.lock', () => ({ constraint: '>=1.2' })],
      ['bun.lockb'],
    ],
    actions: { 'oven-sh/setup-bun': 'bun-version' },
    otherActions: { 'pnpm/setup': 'runtime' },
    actionVersion: 'v2',
    managerFolders: miseAndAsdf('bun'),
    packageName: 'bun',
    onlyPrograms: ['bun', 'bunx'],
  },
  pnpm: {
    title: 'pnpm',
    versionCommand: ['pnpm', '--version'],
    lineLength: 1,
    files: [
      ['package.json', packageManager('pnpm')],
      ['package.json', devEngine('packageManager', 'pnpm')],
      ...managerFiles('pnpm'),
      ['package.json', inJson('volta', 'pnpm')],
      ['package.json', inJson('engines', 'pnpm')],
      [
        'pnpm-lock.yaml',
        lockFormats({ 7: /^lockfileVersion: '?5\.4/, 8: /^lockfileVersion: '?6/, '>=9': /^lockfileVersion: '?9/ }),
      ],
      ['pnpm-workspace.yaml'],
    ],
    actions: { 'pnpm/action-setup': 'version', 'pnpm/setup': 'version' },
    actionVersion: 'v4',
    managerFolders: miseAndAsdf('pnpm'),
    packageName: 'pnpm',
    onlyPrograms: ['pnpm', 'pnpx'],
  },
  yarn: {
    title: 'Yarn',
    versionCommand: ['yarn', '--version'],
    lineLength: 1,
    files: [
      ['package.json', packageManager('yarn')],
      ...managerFiles('yarn'),
      ['package.json', inJson('volta', 'yarn')],
      ['yarn.lock', lockFormats({ 3: /^__metadata:\n +version: [56]$/m, '>=2': /^__metadata:/m })],
    ],
    ownCopy: ['.yarnrc.yml', matching(/^yarnPath:(.+)/m)],
    actions: {},
    managerFolders: [...miseAndAsdf('yarn'), '.volta/tools/image/yarn'],
    packageName: 'yarn',
    establishedLine: '1',
    onlyPrograms: ['yarn', 'yarnpkg'],
  },
  uv: {
    title: 'uv',
    versionCommand: ['uv', '--version'],
    lineLength: 1,
    files: [
      ['uv.toml', enforced(inToml('required-version'))],
      ['pyproject.toml', enforced(inToml('tool', 'uv', 'required-version'))],
      ...managerFiles('uv'),
      ['uv.lock'],
    ],
    actions: { 'astral-sh/setup-uv': 'version' },
    actionVersion: 'v6',
    managerFolders: miseAndAsdf('uv'),
    packageName: 'uv',
    onlyPrograms: ['uv', 'uvx'],
  },
  poetry: {
    title: 'Poetry',
    versionCommand: ['poetry', '--version'],
    lineLength: 1,
    files: [
      ['pyproject.toml', enforced(inToml('tool', 'poetry', 'requires-poetry'))],
      ...managerFiles('poetry'),
      ['poetry.lock', lockFormats({ '>=2': /^# .* by Poetry 2\./ })],
      ['pyproject.toml', (text) => (/^\[tool\.poetry\.dependencies\]/m.test(text) ? {} : null)],
    ],
    actions: { 'snok/install-poetry': 'version', 'abatilo/actions-poetry': 'poetry-version' },
    actionVersion: 'v1',
    managerFolders: miseAndAsdf('poetry'),
    packageName: 'poetry',
    ownPython: '3.12',
    onlyPrograms: ['poetry'],
    // Poetry 1 would build the project's environment on its own Python.
    variables: () => ({ POETRY_VIRTUALENVS_PREFER_ACTIVE_PYTHON: 'true' }),
  },
  pdm: {
    title: 'PDM',
    versionCommand: ['pdm', '--version'],
    lineLength: 1,
    files: [...managerFiles('pdm'), ['pdm.lock']],
    actions: { 'pdm-project/setup-pdm': 'version' },
    actionVersion: 'v4',
    managerFolders: miseAndAsdf('pdm'),
    packageName: 'pdm',
    ownPython: '3.12',
    onlyPrograms: ['pdm'],
    variables: () => ({ PDM_CHECK_UPDATE: 'false' }),
  },
  // GitHub's runners have the headers of these two, so no workflow mentions them.
  libpq: {
    title: 'libpq',
    versionCommand: ['pg_config', '--version'],
    // Debian's client has the program without the headers.
    header: 'libpq-fe.h',
    lineLength: 1,
    files: driverFiles('psycopg2', 'pg'),
    actions: {},
    managerFolders: [],
    packageName: 'libpq',
    onlyPrograms: ['pg_config'],
    loadedBy: ['python', 'ruby'],
    // psycopg2 does not record where it has found the library.
    variables: (prefix) => ({ LDFLAGS: `-Wl,-rpath,${prefix}/lib` }),
  },
  libmysqlclient: {
    title: 'libmysqlclient',
    versionCommand: ['mysql_config', '--version'],
    lineLength: 1,
    files: driverFiles('mysqlclient', 'mysql2'),
    actions: {},
    managerFolders: [],
    packageName: 'mysql-devel',
    // Version 9 lacks `mysql_native_password`, with which MariaDB's users log in.
    establishedLine: '8',
    onlyPrograms: ['mysql_config'],
    loadedBy: ['python', 'ruby'],
    variables: (prefix) => ({
      MYSQLCLIENT_CFLAGS: `-I${prefix}/include/mysql`,
      MYSQLCLIENT_LDFLAGS: `-L${prefix}/lib -Wl,-rpath,${prefix}/lib -lmysqlclient`,
    }),
  },
};

/** Returns the `uses` of a step that sets the tool up, and the input for its version. */
export function findSetupStep({ actions, actionVersion }: Tool) {
  const [action, input] = Object.entries(actions)[0] ?? [];
  return input === undefined ? undefined : { uses: `${action}@${actionVersion}`, input };
}

export const findToolWithProgram = (program: string): Tool | undefined =>
  Object.entries(tools).find(([name, { versionCommand, onlyPrograms = [] }]) =>
    [name, versionCommand[0], ...onlyPrograms].includes(program),
  )?.[1];
