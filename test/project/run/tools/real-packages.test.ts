// @module-tag slow

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { createCommand } from '../../../../src/ecosystems/ecosystem.ts';
import { findToolRequests } from '../../../../src/project/read/tools/requests.ts';
import { Shell } from '../../../../src/project/run/shell/shell.ts';
import { findMicromamba } from '../../../../src/project/run/tools/micromamba.ts';
import { Packages } from '../../../../src/project/run/tools/packages.ts';
import { provideTools, withToolchain } from '../../../../src/project/run/tools/toolchain.ts';
import { openSandboxes } from '../../../../src/sandbox/open-sandboxes.ts';
import { type Files, useFolder } from '../../../agents/support.ts';
import { cliCache } from '../../../support/agents/other-cli.ts';
import { isLongRun, leftToLongRun } from '../../../support/vitest/long-run.ts';
import { writeTree } from '../../support.ts';
import { quietly, sourceOf, useRealMicromamba } from './support.ts';

const folder = useFolder();
useRealMicromamba();
const timeoutMs = 15 * 60_000;
const peerHome = join(cliCache, 'state');

const node = { '.nvmrc': '18', 'package.json': '{"name": "a", "scripts": {"which": "node -v"}}' };
const python = {
  '.python-version': '3.13.1',
  'pyproject.toml': '[project]\nname = "a"\nversion = "1"\nrequires-python = ">=3.9"\n[tool.pdm]\ndistribution = false',
};

const cases: readonly [name: string, files: Files, line: string, expected: RegExp][] = [
  [
    'Node builds a native module',
    {
      ...node,
      'binding.gyp': '{"targets": [{"target_name": "a", "sources": ["a.c"]}]}',
      'a.c': '#include <uv.h>\n#include <node_api.h>\nNAPI_MODULE_INIT() { uv_version(); return exports; }',
    },
    `npm install --no-audit && node -p 'require("./build/Release/a.node") && process.version'`,
    /^v18\./m,
  ],
  ['Python makes an environment', python, 'python3 -m venv .venv && .venv/bin/pip -V', /python 3\.13/],
  [
    'Go has the race detector',
    { '.go-version': '1.22', 'go.mod': 'module a\ngo 1.22', 'a.go': 'package main\nfunc main() {}' },
    'go run -race . && go version',
    /go1\.22/,
  ],
  [
    'Ruby builds an extension',
    { '.ruby-version': '3.3.0', Gemfile: '', 'a.c': '#include <ruby.h>\nvoid Init_a(void) {}' },
    `ruby -rmkmf -e 'have_func("puts") or abort; create_makefile("a")' && make && bundle exec ruby -r./a -v -e 1`,
    /ruby 3\.3/,
  ],
  [
    'Java compiles',
    { '.java-version': '11', 'A.java': 'class A {}' },
    'javac A.java && "$JAVA_HOME/bin/java" -version',
    /"11\./,
  ],
  [
    'a driver links with the client library of MySQL',
    {
      'requirements-dev.txt': 'mysqlclient',
      'a.c': '#include <mysql.h>\n#include <stdio.h>\nint main(void) { puts(mysql_get_client_info()); }',
    },
    'cc a.c $(mysql_config --cflags --libs) $MYSQLCLIENT_LDFLAGS && ./a.out',
    /^\d+\.\d+/m,
  ],
  ['Bun runs', { 'bun.lockb': '' }, 'bun -e "console.log(6 * 7)" && bunx --version', /^42$/m],
  [
    "pnpm uses the project's Node",
    { ...node, '.tool-versions': 'pnpm 10' },
    'pnpm install && pnpm run which',
    /^v18\./m,
  ],
  ["Yarn 1 uses the project's Node", { ...node, 'yarn.lock': '' }, 'yarn install && yarn run which', /^v18\./m],
  [
    "Yarn 4 uses the project's Node",
    { ...node, '.tool-versions': 'yarn 4' },
    'yarn install --no-immutable && yarn -v && yarn run which',
    /^4\..*\nv18\./m,
  ],
  ["uv uses the project's Python", { ...python, '.tool-versions': 'uv latest' }, 'uv run python -V', /^Python 3\.13/m],
  [
    "Poetry uses the project's Python",
    { ...python, '.tool-versions': 'poetry 2' },
    'poetry run python -V',
    /^Python 3\.13/m,
  ],
  [
    "PDM uses the project's Python",
    { ...python, '.tool-versions': 'pdm 2' },
    'pdm install && pdm run python -V',
    /^Python 3\.13/m,
  ],
];

describe('from conda-forge, in the sandbox', () => {
  test.for(cases)('%s', { timeout: timeoutMs }, async ([, files, line, expected], { skip, onTestFinished }) => {
    skip(!isLongRun, leftToLongRun);
    const packages = new Packages({ folder: join(peerHome, 'tools'), isEnabled: true });
    skip((await findMicromamba()) === null, 'it needs micromamba');
    // Hides the version managers of this PC.
    mkdirSync(join(folder.path, 'home'));
    vi.stubEnv('HOME', join(folder.path, 'home'));
    onTestFinished(() => void vi.unstubAllEnvs());
    const opened = await openSandboxes({ mode: 'auto', peerHome, allowHosts: [] });
    if (opened.type === 'none') return skip(opened.reason);
    const toolchain = await provideTools(await findToolRequests(sourceOf(files), [''], []), packages, quietly);
    expect(toolchain.tools.filter(({ fits }) => !fits)).toEqual([]);

    const clone = join(folder.path, 'work', 'clone');
    writeTree(clone, files);
    writeTree(peerHome, { secret: '' });
    const sandbox = opened.sandboxes.open(() => {});
    onTestFinished(() => sandbox.close());
    const output: string[] = [];
    const shell = new Shell({
      sandbox: withToolchain(sandbox, toolchain),
      paths: { clone, repositoryName: 'a', writableDirs: [], readableDirs: [], stateDir: join(folder.path, 'sandbox') },
      tagPrefix: 'real-packages.',
      onEvent: (event) => event.type === 'output' && output.push(event.line),
    });
    const limits = [`test ! -e '${peerHome}/secret'`, ...toolchain.readablePaths.map((path) => `test ! -w '${path}'`)];
    const deadline = { ...quietly, remainingLimits: () => ({ wallMs: timeoutMs, idleMs: timeoutMs }) };
    const failure = await shell.run('test', createCommand({ folder: '' }, [...limits, line].join(' && ')), deadline);
    expect(failure?.tail).toBeUndefined();
    expect(output.join('\n')).toMatch(expected);
  });
});
