// @module-tag promise (agents get no keys)

/**
 * Other tests ask whether one known thing is hidden. This one asks what else is there: `inventory.txt` has all that each kind
 * of command finds, and `subscriber.txt` has both sandboxes of a subscription.
 * If a change adds an entry, make sure that an untrusted program may have it, and run with `--update`.
 */
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { delimiter, dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { expandBraces } from '../../../../src/base/files/glob.ts';
import { downloadGlobs, managedGlobs } from '../../../../src/sandbox/files/installations.ts';
import { relayShell } from '../../../../src/sandbox/login/layout.ts';
import type { SandboxPermissions } from '../../../../src/sandbox/permissions.ts';
import { findExecutable } from '../../../../src/sandbox/processes/search-path.ts';
import { whyNoSandbox } from '../../../sandbox/support.ts';
import { cliPath } from '../../../support/cli.ts';
import { makeBareRepository } from '../../../support/git/repository.ts';
import { Mesh, PeerProcess, type TaskJson } from '../../../support/mesh.ts';
import { formatInventories, type Inventory, normalize } from './format.ts';

const whyNot = await whyNoSandbox();

const repositoryFiles = {
  '.cursor/environment.json': JSON.stringify({
    install: 'probe install && mkdir -p .git/hooks && cp hook .git/hooks/pre-commit && chmod +x .git/hooks/pre-commit',
  }),
  hook: '#!/bin/sh\nprobe hook\n',
  'database.sh': 'probe database\n',
  '.github/workflows/ci.yml': `on: [push, pull_request]
jobs:
  test:
    runs-on: ubuntu-latest
    services:
      cache:
        image: redis
        ports: ['6379:6379']
        volumes: ['./database.sh:/docker-entrypoint-initdb.d/database.sh']
    steps:
      - uses: actions/checkout@v4
      - run: mkfifo /tmp/started; sh server.sh & read -r line < /tmp/started
      - run: sh test.sh
`,
  // The step waits on a pipe and does not poll. A `sleep` that is starting has libc open, and the probe would list that.
  'server.sh': 'probe background; echo > /tmp/started; exec tail -f /dev/null\n',
  'test.sh': "probe check && echo 'ok 1 - works'\n",
};

/** Looks around where Claude Code would hold its login, and then in the shell that Claude Code would start. */
const claudeWrapper = `#!/bin/sh
case $1 in
  --version) echo '2.1.356 (Claude Code)' ;;
  -p)
    probe login
    ${relayShell} 'probe subscriber && date > change.txt'
    echo '{"type": "result", "subtype": "success", "is_error": false, "result": "It has the date."}' ;;
esac
`;

/** Beside these, the home has each folder that a glob of the sandbox names. */
const homeFolders = [
  ...['Documents', '.ssh', '.aws', '.claude', '.codex', '.config/gh', '.cargo/registry', '.local/share/keyrings'],
  ...['.cache/pip/http', '.cache/google-chrome/Default', '.m2/repository', '.gradle/caches'],
  ...['.cache/ms-playwright/mcp-chrome-1/Default', 'browsers/mcp-chrome-1/Default'],
  ...['bin', 'lib', 'etc', 'conf', 'var'].map((name) => `sdk/${name}`),
];
const playwrightBuilds = ['.cache/ms-playwright/chromium-1', 'browsers/firefox-1'];

function put(path: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode });
}

/** A canary has its own path as its text, so it is recognized wherever it is mounted. */
function addCanaries(folder: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true }))
    if (entry.isDirectory()) addCanaries(join(folder, entry.name));
  for (const path of [join(folder, 'canary'), join(folder, 'private', 'canary')]) put(path, path);
}

async function fillHome(home: string, probeArgs: string): Promise<void> {
  const globbed = [...managedGlobs, ...downloadGlobs]
    .flatMap(expandBraces)
    .map((glob) => glob.replaceAll('*', 'x').replaceAll('[0-9]', '1'));
  for (const folder of [...homeFolders, ...globbed]) mkdirSync(join(home, folder), { recursive: true });
  for (const build of playwrightBuilds) put(join(home, build, 'INSTALLATION_COMPLETE'), '');
  const bin = join(home, '.local/bin');
  put(join(bin, 'probe.mts'), readFileSync(join(import.meta.dirname, 'probe.mts'), 'utf8'), 0o755);
  put(join(bin, 'probe'), `#!/bin/sh\nexec node ${bin}/probe.mts "$1" ${probeArgs}\n`, 0o755);
  // The server is not the subject, and so the test needs no database.
  const server = `[ "$1" = --version ] && echo 'Redis v=7.0.0' || exec node -e 'net.createServer().listen("socket")'`;
  put(join(bin, 'redis-server'), `#!/bin/sh\n${server}\n`, 0o755);
  put(join(bin, 'claude'), claudeWrapper, 0o755);
  put(join(home, '.claude/.credentials.json'), '{}');
  symlinkSync(process.execPath, join(bin, 'node'));
  for (const name of ['git', 'bwrap', 'nsenter'])
    symlinkSync((await findExecutable((process.env.PATH ?? '').split(delimiter), name)) ?? name, join(bin, name));
  addCanaries(home);
}

const commandArgs = ['--command', 'probe agent && date > change.txt'];
const cases = [
  { list: 'inventory.txt', files: repositoryFiles, args: commandArgs, prompts: ['The first task', 'The second task'] },
  {
    list: 'subscriber.txt',
    files: { Makefile: "test:\n\t@echo 'ok 1 - works'\n" },
    args: ['--executor', 'claude-code'],
    prompts: ['The first task'],
  },
];

it.skipIf(whyNot !== null).for(cases)(
  whyNot ?? 'each kind of command finds only what $list lists',
  async ({ list, files, args, prompts }) => {
    await using mesh = Mesh.empty();
    const home = join(mesh.folder, 'home');
    const reports: { readonly role: string; readonly inventory: Inventory }[] = [];
    const server = createServer(async (request, response) => {
      reports.push({ role: request.url?.slice(1) ?? '', inventory: (await json(request)) as Inventory });
      response.end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const { port } = server.address() as AddressInfo;
    await fillHome(home, `${port} ${mesh.folder}`);

    // Node itself keeps only the descriptors up to the first gap after 15 from its children.
    const program = join(mesh.folder, 'peer');
    put(program, `#!/usr/bin/env bash\nexec node ${cliPath} "$@" 40< ${home}/Documents/canary\n`, 0o755);
    const stateFolder = join(home, '.issue-mesh');
    // The lists show what commands find with these. A new permission must get its value here.
    const permissions: SandboxPermissions = {
      allowHosts: [`127.0.0.1:${port}`],
      allowPaths: [],
      allowDevices: [],
      passEnv: [],
    };
    const peer = new PeerProcess(
      {
        name: 'alpha',
        program,
        args: ['--no-mdns', '--listen', '/ip4/127.0.0.1/tcp/0', '--sandbox', 'require', ...args],
        config: { ...permissions, installTools: false },
      },
      stateFolder,
      {
        HOME: home,
        PATH: [`${home}/.local/bin`, `${home}/sdk/bin`, '/usr/bin', '/bin'].join(delimiter),
        PLAYWRIGHT_BROWSERS_PATH: join(home, 'browsers'),
        SSH_AUTH_SOCK: join(home, '.ssh/agent'),
        COMPANY_PASSWORD: 'made-up-password',
      },
    );
    mesh.peers.push(peer);
    addCanaries(stateFolder);
    await peer.start();

    const repository = makeBareRepository(join(mesh.folder, 'app.git'), files);
    // The second task gets the warm checkout, and reuses the supervisors.
    for (const prompt of prompts) {
      const { id } = await peer.json<TaskJson>(['submit', '--prompt', prompt, '--repo', repository]);
      const { result } = await peer.done(id);
      expect(result?.verified, (await peer.cli(['logs', id])).stdout).toBe(true);
      const found = reports
        .splice(0)
        .map(({ role, inventory }) => ({ role, entries: normalize(inventory, home, port) }));
      // The proxy to a subscription's vendor has any free port.
      const text = formatInventories(found).replace(/(?<=tcp:127\.0\.0\.1:)\d{5}/, 'PROXY');
      await expect(text, prompt).toMatchFileSnapshot(list);
    }
  },
);
