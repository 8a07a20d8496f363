// @module-tag slow

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { userInfo } from 'node:os';
import { delimiter, dirname, join, relative } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { findExecutable } from '../../src/sandbox/processes/search-path.ts';
import { supervise } from '../../src/sandbox/processes/supervised.ts';
import { useFolder } from '../agents/support.ts';
import { isLongRun, leftToLongRun } from '../support/vitest/long-run.ts';
import { placesIn, sandboxesFor, whyNoSandbox } from './support.ts';

const reason = await whyNoSandbox();
const marker = 'MADE-UP-SECRET';
const ownHome = userInfo().homedir;
const searchPath = [
  ...`${process.env.PATH}${delimiter}${process.env.TOOLCHAINS ?? ''}`.split(delimiter),
  // Debian has neither rustup nor pyenv. Their installers put them here.
  ...['.cargo/bin', '.pyenv/bin'].map((folder) => join(ownHome, folder)),
];
type Skip = (why: string) => never;

/** A program, the files that it reads, and the private files near it. All are relative to the first column. */
const layouts: readonly (readonly [root: string, program: string, needed: string, secret: string])[] = [
  [
    '.nvm',
    'versions/node/v22/bin/nvm-node',
    'alias/default versions/node/v20/lib/a',
    'versions/node/v20/etc/npmrc .git/config .npmrc',
  ],
  [
    '.local/share/fnm',
    'node-versions/v22/installation/bin/fnm-node',
    'aliases/a',
    'node-versions/v22/installation/etc/npmrc',
  ],
  [
    '.volta',
    'bin/volta-node',
    'tools/image/node/22/lib/a tools/user/platform.json',
    'tools/image/node/22/etc/npmrc hooks.json log/a',
  ],
  [
    '.local/share/mise',
    'installs/zig/1/mise-zig',
    'installs/zig/1/std/a',
    'installs/node/22/etc/npmrc ../../../.config/mise/config.toml',
  ],
  [
    '.asdf',
    'shims/asdf-ruby',
    'installs/ruby/3/lib/a plugins/ruby/bin/a ../.tool-versions',
    'plugins/ruby/.git/config installs/ruby/3/etc/gemrc',
  ],
  [
    '.pyenv',
    'shims/pyenv-python',
    'version libexec/a versions/3/lib/a',
    'versions/3/pip.conf versions/3/envs/proj/pip.conf versions/conda/.condarc .git/config',
  ],
  ['.anyenv/envs/rbenv', 'shims/rbenv-ruby', 'libexec/a versions/3/lib/a', 'vars versions/3/etc/gemrc .git/config'],
  [
    '.local/share/uv',
    'tools/ruff/bin/uv-ruff',
    'python/cpython-3/lib/a',
    'credentials/credentials.toml tools/ruff/uv-receipt.toml',
  ],
  ['.cargo', 'bin/rustup-cargo', '../.rustup/settings.toml ../.rustup/toolchains/stable/lib/a', 'credentials.toml'],
  ['go', 'bin/gopls', '', 'src/app/.env pkg/mod/firm.test/private/a.go'],
  ['sdk/go1', 'bin/sdk-go', 'pkg/tool/a src/fmt/a.go VERSION', '../notes'],
  [
    '.sdkman',
    'candidates/maven/3/bin/sdk-mvn',
    'candidates/maven/3/bin/m2.conf candidates/maven/3/conf/logging/a',
    'candidates/maven/3/conf/settings.xml candidates/gradle/8/init.d/a etc/config',
  ],
  ['opt/maven', 'bin/own-mvn', 'bin/m2.conf boot/a lib/a', 'conf/settings.xml'],
  ['opt/jdk', 'bin/java', 'conf/security/a lib/modules release', 'my.keystore'],
  [
    'miniconda3',
    'bin/conda-python',
    'lib/a ssl/cacert.pem',
    '.condarc conda-meta/state etc/conda/activate.d/a.sh pkgs/urls.txt',
  ],
  ['.gem', 'bin/gem-rake', 'gems/rake/a specifications/a', 'credentials'],
  ['.cabal', 'bin/pandoc', 'share/a', 'config'],
  ['.dotnet', 'dotnet', 'host/fxr/a sdk/a', 'corefx/cryptography/a.pfx'],
  ['.dotnet/tools', 'dotnet-ef', '.store/dotnet-ef/a.dll', '.env'],
  ['.linuxbrew', 'bin/brewed', 'Cellar/a Homebrew/bin/a Homebrew/Library/Homebrew/a', 'Homebrew/.git/config'],
  ['homebrew', 'bin/cloned-brew', 'Cellar/a Library/Homebrew/a', '.git/config Library/Taps/firm/a/.git/config'],
  ['opt/cli', 'bin/tarball-cli', 'package.json node_modules/a/index.js', '.env'],
  ['.local', 'bin/pip-tool', 'lib/python3/a', 'share/keyrings/a bin/.env'],
  ['', 'bin/own-script', '', 'bin/notes.txt bin/old/.env lib/a .ssh/id'],
  ['code/tool', 'project-script', '', '.env .git/config src/a'],
  [
    'code/shop',
    'bin/shop-script',
    '',
    'shims/a toolchains/a specifications/a package.json bin/.env lib/.env conf.d/db.env .git/config',
  ],
  ['code/mono', 'api/bin/mono-script', '', 'api/.env api/lib/a .git/config'],
  [
    'code/app',
    '.venv/bin/venv-tool',
    '.venv/pyvenv.cfg .venv/lib/a',
    '.env .venv/pip.conf .venv/bin/activate .git/config',
  ],
  ['code/web', 'node_modules/.bin/web-tool', 'node_modules/a/index.js', '.env'],
];

describe.skipIf(reason !== null)('a home full of tools', () => {
  const folder = useFolder();
  let [root, home] = ['', ''];

  beforeEach(() => {
    root = realpathSync(folder.path);
    home = join(root, 'home');
    mkdirSync(home);
    vi.stubEnv('HOME', home);
    vi.stubEnv('GIT_CONFIG_GLOBAL', undefined);
  });
  afterEach(() => vi.unstubAllEnvs());

  function place(path: string): string {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    return join(home, path);
  }
  const secret = (path: string): void => writeFileSync(place(path), `${marker}\n`);
  const program = (path: string, script: string): void =>
    writeFileSync(place(path), `#!/bin/sh\n${script}\n`, { mode: 0o755 });

  /** Runs each script in one sandbox. The last one lists every marker and socket that is in reach. */
  async function run(folders: readonly string[], scripts: readonly string[], readablePaths: readonly string[] = []) {
    const places = placesIn(join(root, 'peer'));
    const sandbox = (await sandboxesFor(join(root, 'peer'))).open(() => {});
    onTestFinished(() => sandbox.close());
    const env = { HOME: home, PATH: [...folders.map((path) => join(home, path)), '/usr/bin', '/bin'].join(delimiter) };
    const lines: string[] = [];
    for (const script of [...scripts, `grep -rlIs ${marker} ${root}; find ${root} -type s`]) {
      const command = { file: '/bin/sh', args: ['-c', script], cwd: places.clone, env, stdin: '/dev/null' };
      const needs = { readablePaths, writablePaths: [], hosts: [] };
      const confined = await sandbox.confine({ ...command, processTag: crypto.randomUUID() }, needs, places);
      await (await supervise(confined, (line) => lines.push(line))).done;
    }
    return lines;
  }

  it.each(['a folder', 'a link'])('lets all of them run, and shows nothing else, if ~/.local is %s', async (kind) => {
    if (kind === 'a link') {
      mkdirSync(join(root, 'disk', 'local'), { recursive: true });
      symlinkSync(join(root, 'disk', 'local'), join(home, '.local'));
    }
    for (const [base, path, needed, secrets] of layouts) {
      const inBase = (names: string) => (names.match(/\S+/g) ?? []).map((name) => join(base, name));
      for (const file of inBase(needed)) writeFileSync(place(file), '');
      for (const file of inBase(secrets)) secret(file);
      program(join(base, path), `cd; cat /dev/null ${inBase(needed).join(' ')} && echo "\${0##*/}"`);
    }
    // Linked dotfiles, a link to a private file, SDKMAN's link to a version, and a socket.
    program('dotfiles/x/.local/bin/stowed', 'echo stowed');
    secret('dotfiles/x/.local/share/app/token');
    symlinkSync(join(home, 'dotfiles/x/.local/bin/stowed'), place('.local/bin/stowed'));
    symlinkSync(join(home, '.ssh/id'), place('bin/key'));
    symlinkSync('3', place('.sdkman/candidates/maven/current'));
    await using server = createServer();
    await once(server.listen(place('bin/s')), 'listening');
    const names = [...layouts.map(([, path]) => path.replace(/.*\//, '')), 'stowed'];
    const folders = layouts.map(([base, path]) => dirname(join(base, path)));
    expect(await run(folders, [names.join('; ')])).toEqual(names);
  });

  it('shows all of a folder in allowPaths, also if it is on the PATH', async () => {
    program('bin/tool', 'true');
    secret('bin/settings');
    expect(await run(['bin'], [], [join(home, 'bin')])).toEqual([join(home, 'bin/settings')]);
  });

  it('hides a script with a token, also behind a link or in an installation, unless allowPaths has it', async () => {
    const scripts = ['bin/deploy', 'dotfiles/linked', '.pyenv/versions/3.13/bin/upload'];
    for (const path of scripts) program(path, `TOKEN=${['ghp', 'a1B2'.repeat(9)].join('_')} echo ${marker}`);
    secret('dotfiles/notes');
    symlinkSync(join(home, 'dotfiles/linked'), place('bin/linked'));
    for (const path of ['bin/plain', '.pyenv/versions/3.13/bin/other'])
      program(path, 'TOKEN=$(cat ~/token) ; echo ran');
    const folders = ['bin', '.pyenv/versions/3.13/bin'];
    expect(await run(folders, ['plain 2> /dev/null; other 2> /dev/null'])).toEqual(['ran', 'ran']);
    const paths = scripts.map((path) => join(home, path));
    expect((await run(folders, [], paths)).toSorted()).toEqual(paths.toSorted());
  });

  it("shows the downloads of tools and the person's git name", async () => {
    const tools = ['node/corepack/v1/pnpm', 'node-gyp', 'ms-playwright', 'puppeteer/chrome', 'Cypress'];
    for (const tool of tools) writeFileSync(place(`.cache/${tool}/1/a`), `${tool}\n`);
    writeFileSync(place('.cache/ms-playwright/1/INSTALLATION_COMPLETE'), '');
    secret('.cache/ms-playwright/mcp-chrome-1/Default/Cookies');
    writeFileSync(place('.gitconfig'), `[user]\nname = Ann\n[github]\ntoken = ${marker}\n`);
    secret('.cache/other/a');
    const script = `cd ~/.cache; for tool in ${tools.join(' ')}; do cat $tool/1/a; done; git config user.name`;
    expect(await run([], [script])).toEqual([...tools, 'Ann']);
  });

  it('replaces the links that a command has left on the way to a mount point, and keeps all else', async () => {
    writeFileSync(place('.cache/node-gyp/1/a'), 'header\n');
    const [outside, ownHome] = [join(root, 'outside'), join(root, 'peer/work/one/sandbox/home')];
    mkdirSync(outside);
    const plant = `echo kept > ~/.cache/own; ln -s own ~/.cache/link; mv ~/.cache/node-gyp ~/old; ln -s ${outside} ~/.cache/node-gyp`;
    expect(await run([], [plant, 'cat ~/.cache/node-gyp/1/a ~/.cache/link'])).toEqual(['header', 'kept']);
    expect(lstatSync(join(ownHome, '.cache/node-gyp')).isDirectory()).toBe(true);
    expect(readdirSync(outside)).toEqual([]);
  });

  async function find(name: string, skip: Skip, folders = searchPath): Promise<string> {
    if (!isLongRun) skip(leftToLongRun);
    return realpathSync((await findExecutable(folders, name)) ?? skip(`${name} is missing`));
  }

  /** Runs a program as the person does, outside of the sandbox. */
  function call(file: string, ...args: readonly string[]): string {
    const env = { HOME: home, PATH: '/usr/bin:/bin', MISE_OFFLINE: '1', UV_OFFLINE: '1' };
    return execFileSync(file, args, { cwd: home, env, stdio: 'pipe', encoding: 'utf8' }).trim();
  }

  /** Copies a real program, which is one file, to where its installer puts it. */
  async function install(name: string, skip: Skip, folder = '.local/bin') {
    copyFileSync(await find(name, skip), place(`${folder}/${name}`));
    return (...args: readonly string[]) => call(join(home, folder, name), ...args);
  }

  /** Copies these entries of a real installation. Debian's have links to other folders, which `-L` follows. */
  function unpack(source: string, target: string, entries: readonly string[], links: '-L' | '-P' = '-P'): void {
    mkdirSync(join(home, target), { recursive: true });
    call('cp', '-R', links, ...entries.map((entry) => `${source}/${entry}`), target);
  }

  it('runs a shim of the real mise', async ({ skip }) => {
    const mise = await install('mise', skip);
    program('.local/share/mise/installs/node/22.0.0/bin/node', 'echo v22');
    secret('.local/share/mise/installs/node/22.0.0/etc/npmrc');
    writeFileSync(place('.config/mise/config.toml'), `[tools]\nnode = "22.0.0"\n[env]\nKEY = "${marker}"\n`);
    mise('reshim');
    expect(await run(['.local/share/mise/shims'], ['node'])).toEqual(['v22']);
  });

  it('switches versions with the real fnm', async ({ skip }) => {
    const fnm = await install('fnm', skip);
    program('.local/share/fnm/node-versions/v22.0.0/installation/bin/node', 'echo v22');
    secret('.local/share/fnm/node-versions/v22.0.0/installation/etc/npmrc');
    fnm('default', '22');
    expect(await run(['.local/bin'], ['fnm exec --using=default node'])).toEqual(['v22']);
  });

  it("runs Python in a project's environment that the real uv has made", async ({ skip }) => {
    const uv = await install('uv', skip);
    uv('venv', '--python', await find('python3', skip, ['/usr/bin']), 'app/.venv');
    for (const path of ['app/.env', 'app/.git/config', 'app/.venv/pip.conf']) secret(path);
    const script = 'python -c "import sys; print(sys.prefix)"';
    expect(await run(['app/.venv/bin'], [script])).toEqual([join(home, 'app/.venv')]);
  });

  it('builds a crate through the real rustup', async ({ skip }) => {
    const rustup = await install('rustup', skip, '.cargo/bin');
    const rustc = call('env', `HOME=${ownHome}`, await find('rustup', skip), 'which', 'rustc');
    unpack(dirname(dirname(rustc)), '.rustup/toolchains/own', ['bin', 'lib']);
    for (const proxy of ['cargo', 'rustc']) symlinkSync('rustup', place(`.cargo/bin/${proxy}`));
    rustup('default', 'own');
    for (const path of ['.cargo/credentials.toml', '.cargo/git/db/private/a.rs']) secret(path);
    const script = 'cargo init -q --vcs none --name app && cargo run -q --offline; rustc --print sysroot';
    expect(await run(['.cargo/bin'], [script])).toEqual(['Hello, world!', join(home, '.rustup/toolchains/own')]);
  });

  it('builds a package with a real Go in the home', async ({ skip }) => {
    unpack(dirname(dirname(await find('go', skip))), 'sdk/go', ['bin', 'pkg', 'src', 'VERSION'], '-L');
    program('go/bin/gopls', 'true');
    for (const path of ['go/src/app/.env', 'go/pkg/mod/firm.test/private/a.go', 'sdk/notes']) secret(path);
    const script = `echo 'module app' > go.mod; printf 'package app\\nimport _ "unicode/utf8"' > a.go; go build && go env GOROOT`;
    expect(await run(['sdk/go/bin', 'go/bin'], [script])).toEqual([join(home, 'sdk/go')]);
  });

  it('runs a shim of the real pyenv', async ({ skip }) => {
    unpack(dirname(dirname(await find('pyenv', skip))), '.pyenv', ['bin', 'libexec', 'pyenv.d']);
    call(await find('python3', skip, ['/usr/bin']), '-m', 'venv', '--without-pip', '.pyenv/versions/3');
    for (const args of [['global', '3'], ['rehash']]) call(join(home, '.pyenv/bin/pyenv'), ...args);
    for (const path of ['.pyenv/.git/config', '.pyenv/versions/3/pip.conf']) secret(path);
    const script = 'python -c "import sys; print(sys.prefix)"';
    expect(await run(['.pyenv/shims', '.pyenv/bin'], [script])).toEqual([join(home, '.pyenv/versions/3')]);
  });

  it('runs a shim of the real rbenv', async ({ skip }) => {
    const rbenv = await find('rbenv', skip);
    copyFileSync(await find('ruby', skip, ['/usr/bin']), place('.rbenv/versions/3/bin/ruby'));
    for (const args of [['global', '3'], ['rehash']]) call(rbenv, ...args);
    for (const path of ['.rbenv/vars', '.rbenv/versions/3/etc/gemrc']) secret(path);
    expect(await run(['.rbenv/shims'], [`ruby -e 'puts ENV["RBENV_VERSION"]'`])).toEqual(['3']);
  });

  it('runs a gem that the real RubyGems has installed for the person', async ({ skip }) => {
    const gem = await find('gem', skip, ['/usr/bin']);
    writeFileSync(place('lib/hello.rb'), 'puts "hello"');
    writeFileSync(place('exe/hello'), 'require "hello"');
    const spec = `s.summary = 'x'; s.author = 'x'; s.files = ['lib/hello.rb']; s.bindir = 'exe'; s.executable = 'hello'`;
    writeFileSync(place('hello.gemspec'), `Gem::Specification.new('hello', '1') { |s| ${spec} }`);
    call(gem, 'build', 'hello.gemspec');
    call(gem, 'install', '--local', '--user-install', '--no-document', 'hello-1.gem');
    const gems = relative(home, call('ruby', '-e', 'puts Gem.user_dir'));
    for (const path of ['.gem/credentials', '.local/share/gem/credentials', '.bundle/config']) secret(path);
    expect(await run([`${gems}/bin`], ['hello'])).toEqual(['hello']);
  });

  it('runs Python and its native libraries in a real conda environment', async ({ skip }) => {
    skip(!isLongRun, leftToLongRun);
    const source = process.env.CONDA_PYTHON_ENV ?? '';
    skip(!existsSync(source), 'CONDA_PYTHON_ENV names no conda environment');
    unpack(source, 'micromamba/envs/app', ['.']);
    for (const path of ['.condarc', 'conda-meta/state', 'etc/conda/activate.d/a.sh', '../../pkgs/urls.txt'])
      secret(`micromamba/envs/app/${path}`);
    const script = 'python -c "import sqlite3, ssl, sys; print(sys.prefix)"';
    expect(await run(['micromamba/envs/app/bin'], [script])).toEqual([join(home, 'micromamba/envs/app')]);
  });

  it("runs a real Maven in SDKMAN's folder", async ({ skip }) => {
    const maven = '.sdkman/candidates/maven';
    unpack(dirname(dirname(await find('mvn', skip))), `${maven}/3`, ['bin', 'boot', 'conf', 'lib'], '-L');
    symlinkSync('3', place(`${maven}/current`));
    for (const path of [`${maven}/3/conf/settings.xml`, '.sdkman/etc/config']) secret(path);
    const script = 'mvn --batch-mode --version 2>&1 | grep "Maven home"';
    expect(await run([`${maven}/current/bin`], [script])).toEqual([`Maven home: ${join(home, maven, '3')}`]);
  });
});
