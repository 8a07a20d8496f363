import { execFileSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { findExecutable } from '../../../src/sandbox/processes/search-path.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh, type TaskJson } from '../../support/mesh.ts';
import { isLongRun, leftToLongRun } from '../../support/vitest/long-run.ts';

type Files = Readonly<Record<string, string>>;
/** Where a manifest says that the library is, and the rate that the library has there. */
type Source = { readonly rate: number } & (
  | { readonly path: string }
  | { readonly url: string; readonly commit: string }
);

interface Tool {
  readonly program: string;
  /** The library's file that has its rate. */
  readonly rateFile: (rate: number) => readonly [path: string, text: string];
  readonly library: (module: string) => Files;
  readonly application: (source: Source, library: GiteaRepository) => Files;
  readonly steps: readonly string[];
}

/** Needs no package from a registry. */
const pythonBackend = `import os, zipfile
def build_wheel(wheel_directory, config_settings=None, metadata_directory=None):
    name = "api-1.0-py3-none-any.whl"
    with zipfile.ZipFile(os.path.join(wheel_directory, name), "w") as wheel:
        wheel.write("rates.py")
        wheel.writestr("api-1.0.dist-info/METADATA", "Metadata-Version: 2.1\\nName: api\\nVersion: 1.0\\n")
        wheel.writestr("api-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n")
        wheel.writestr("api-1.0.dist-info/RECORD", "")
    return name
`;

/** With `.git`, Go knows without asking the server that the module is in a git repository. */
const goModuleOf = ({ slug }: GiteaRepository): string => `127.0.0.1/${slug}.git`;

function resolveGoModule(library: GiteaRepository, commit: string): { Version: string; Sum: string; GoModSum: string } {
  const clone = library.clone();
  const cwd = mkdtempSync(`${clone}-go-`);
  writeFileSync(join(cwd, 'gitconfig'), `[url "${clone}"]\ninsteadOf = https://127.0.0.1/${library.slug}\n`);
  const env = {
    PATH: process.env.PATH,
    HOME: cwd,
    GIT_CONFIG_GLOBAL: join(cwd, 'gitconfig'),
    GOPRIVATE: '*',
    GOFLAGS: '-modcacherw',
  };
  const args = ['mod', 'download', '-json', `${goModuleOf(library)}@${commit}`];
  return JSON.parse(execFileSync('go', args, { cwd, env, encoding: 'utf8' }));
}

const tools: Readonly<Record<string, Tool>> = {
  npm: {
    program: 'npm',
    rateFile: (rate) => ['index.js', `exports.rate = ${rate};\n`],
    library: () => ({ 'package.json': '{"name":"api","version":"1.0.0"}' }),
    application: (source) => {
      const api = 'path' in source ? `file:${source.path}` : `git+${source.url}`;
      const root = { name: 'web', dependencies: { api } };
      const pinned = 'commit' in source && { version: '1.0.0', resolved: `${api}#${source.commit}` };
      const lock = { name: 'web', lockfileVersion: 3, packages: { '': root, 'node_modules/api': pinned } };
      return {
        '.npmrc': 'audit=false\nupdate-notifier=false\n',
        'package.json': JSON.stringify({ ...root, scripts: { test: 'node --test test.js' } }),
        ...(pinned && { 'package-lock.json': JSON.stringify(lock) }),
        'test.js': `require('node:test')('rate', () => require('node:assert').equal(require('api').rate, ${source.rate}));\n`,
      };
    },
    steps: ['npm install', 'npm test'],
  },
  pip: {
    program: 'python3',
    rateFile: (rate) => ['rates.py', `RATE = ${rate}\n`],
    library: () => ({
      'pyproject.toml': '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n',
      'backend.py': pythonBackend,
    }),
    application: (source) => ({
      'requirements.txt': 'path' in source ? `${source.path}\n` : `api @ git+${source.url}@${source.commit}\n`,
      'test_rate.py': `import unittest, rates\nclass Rate(unittest.TestCase):\n    def test_rate(self):\n        self.assertEqual(rates.RATE, ${source.rate})\n`,
    }),
    steps: ['pip install -r requirements.txt', 'python -m unittest'],
  },
  Cargo: {
    program: 'cargo',
    rateFile: (rate) => ['src/lib.rs', `pub const RATE: u32 = ${rate};\n`],
    library: () => ({ 'Cargo.toml': '[package]\nname = "api"\nversion = "1.0.0"\nedition = "2021"\n' }),
    application: (source) => {
      const place = 'path' in source ? `path = "${source.path}"` : `git = "${source.url}"`;
      const pin = 'path' in source ? '' : `source = "git+${source.url}#${source.commit}"\n`;
      return {
        'Cargo.toml': `[package]\nname = "web"\nversion = "1.0.0"\nedition = "2021"\n[dependencies]\napi = { ${place} }\n`,
        'Cargo.lock': `version = 3\n\n[[package]]\nname = "api"\nversion = "1.0.0"\n${pin}\n[[package]]\nname = "web"\nversion = "1.0.0"\ndependencies = [\n "api",\n]\n`,
        'src/lib.rs': `#[test]\nfn rate() {\n    assert_eq!(api::RATE, ${source.rate});\n}\n`,
      };
    },
    steps: ['cargo test'],
  },
  Go: {
    program: 'go',
    rateFile: (rate) => ['api.go', `package api\n\nconst Rate = ${rate}\n`],
    library: (module) => ({ 'go.mod': `module ${module}\n\ngo 1.19\n` }),
    application: (source, library) => {
      const module = goModuleOf(library);
      const pin = 'commit' in source ? resolveGoModule(library, source.commit) : null;
      const replace = 'path' in source ? `replace ${module} => ${source.path}\n` : '';
      return {
        'go.mod': `module example.test/web\n\ngo 1.19\n\nrequire ${module} ${pin?.Version ?? 'v0.0.0'}\n${replace}`,
        ...(pin && {
          'go.sum': `${module} ${pin.Version} ${pin.Sum}\n${module} ${pin.Version}/go.mod ${pin.GoModSum}\n`,
        }),
        'web_test.go': `package web\n\nimport (\n\tapi "${module}"\n\t"testing"\n)\n\nfunc TestRate(t *testing.T) {\n\tif api.Rate != ${source.rate} {\n\t\tt.Fatal(api.Rate)\n\t}\n}\n`,
      };
    },
    steps: ['go test ./...'],
  },
};

function workflowOf(steps: readonly string[], own: object, other: object, folder = '.'): Files {
  const checkouts = [own, other].map((inputs) => ({ uses: 'actions/checkout@v4', with: inputs }));
  const runs = steps.map((run) => ({ run, 'working-directory': folder }));
  const test = { 'runs-on': 'ubuntu-latest', steps: [...checkouts, ...runs] };
  return { '.github/workflows/ci.yml': JSON.stringify({ on: 'pull_request', jobs: { test } }) };
}

const ways = [
  'a relative path',
  'a pinned git URL',
  'a checkout inside the clone',
  'a checkout of a tag beside it',
] as const;

describe.skipIf(lacksGitea)(onGitea('a project that depends on a private repository is verified'), () => {
  const gitea = useGitea();
  let mesh: Mesh;
  beforeAll(async () => {
    const args = ['--sandbox', 'require', '--command', 'echo note > notes.txt'];
    mesh = await Mesh.start(
      [{ name: 'alpha', args, config: { installTools: false, setupNetwork: 'allowed' } }],
      gitea.envOf(),
    );
  });
  afterAll(() => mesh[Symbol.asyncDispose]());

  const cases = Object.entries(tools).flatMap(([name, tool]) => ways.map((way) => [name, way, tool] as const));
  it.for(cases)('with %s, by %s', async ([name, way, tool], { skip }) => {
    skip(name !== 'npm' && !isLongRun, leftToLongRun);
    skip((await findExecutable(process.env.PATH?.split(delimiter) ?? [], tool.program)) === null, `no ${tool.program}`);
    const api = await GiteaRepository.create(gitea, undefined, { private: true });
    for (const [path, text] of Object.entries(tool.library(goModuleOf(api)))) await api.commit('main', path, text);
    const commit = await api.commit('main', ...tool.rateFile(19));
    await gitea.ann.post(`${api.path}/tags`, { tag_name: 'old', target: commit });
    await api.commit('main', ...tool.rateFile(20));
    const repository = api.slug;
    const files = {
      'a relative path': () => tool.application({ path: `../${api.name}`, rate: 20 }, api),
      'a pinned git URL': () => tool.application({ url: `${api.url}.git`, commit, rate: 19 }, api),
      'a checkout inside the clone': () => ({
        ...tool.application({ path: './libs/api', rate: 20 }, api),
        ...workflowOf(tool.steps, {}, { repository, path: 'libs/api' }),
      }),
      'a checkout of a tag beside it': () => ({
        ...tool.application({ path: '../shared', rate: 19 }, api),
        ...workflowOf(tool.steps, { path: 'web' }, { repository, path: 'shared', ref: 'old' }, 'web'),
      }),
    }[way]();
    const web = await GiteaRepository.create(gitea, files, { private: true });
    const peer = mesh.peer('alpha');
    const flags = ['--repo', web.slug, '--with', api.slug, '--prompt', 'Add a note'];
    const { id, result } = await peer.done((await peer.json<TaskJson>(['submit', ...flags])).id);
    expect(result?.verified, (await peer.cli(['logs', id])).stdout).toBe(true);
    expect(result?.checks?.filter((check) => check.result !== 'passed' || check.reason !== null)).toEqual([]);
    const changed = await gitea.ann.get<{ filename: string }[]>(
      `${web.path}/pulls/${result?.pullRequest?.number}/files`,
    );
    expect(changed.map(({ filename }) => filename)).toEqual(['notes.txt']);
  });
});
