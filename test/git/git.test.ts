// @module-tag slow

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { GitError, git, redactUrlCredentials, setGitProcessTag } from '../../src/git/git.ts';
import { makeRepository, useFolder } from '../agents/support.ts';
import { listenLocally } from '../support/git/git-server.ts';

const folder = useFolder();
const failure = async (promise: Promise<unknown>): Promise<GitError> => {
  const error = await promise.then(
    () => null,
    (reason: unknown) => reason,
  );
  if (error instanceof GitError) return error;
  throw new Error(`no GitError: ${error}`);
};

const ask = (url: string) => git(['ls-remote', '--', url], { remote: { url, authorization: null } });

describe('git runs', () => {
  test('with a mark, so the next peer can find processes that outlived this one', async () => {
    setGitProcessTag('a-mark');
    const { stdout } = await git(['-c', 'alias.show-env=!env', 'show-env'], { cwd: folder.path });
    expect(stdout).toMatch(/^ISSUE_MESH_RUN=a-mark$/m);
  });

  test('with branches as plain files in a new repository, whatever the default of this git is', async () => {
    const { stdout } = await git(['-c', 'alias.show-env=!env', 'show-env'], { cwd: folder.path });
    expect(stdout).toMatch(/^GIT_DEFAULT_REF_FORMAT=files$/m);
  });

  test('without the configuration of the user and the system, and without tokens', async () => {
    const home = join(folder.path, 'home');
    mkdirSync(home);
    writeFileSync(join(home, '.gitconfig'), '[user]\n  name = planted\n[alias]\n  x = !env\n');
    const { HOME, GITHUB_TOKEN, GIT_CONFIG_GLOBAL } = process.env;
    const before = { HOME, GITHUB_TOKEN, GIT_CONFIG_GLOBAL };
    delete process.env.GIT_CONFIG_GLOBAL;
    Object.assign(process.env, { HOME: home, GITHUB_TOKEN: 'secret-for-the-test', PEER_MESH_KEY: 'another-secret' });
    try {
      const { stdout } = await git(['-c', 'alias.show-env=!env', 'show-env'], { cwd: folder.path });
      expect(stdout).not.toMatch(/secret/);
      expect((await failure(git(['config', 'user.name'], { cwd: folder.path }))).exitCode).toBe(1);
      expect((await git(['config', 'core.hooksPath'], { cwd: folder.path })).stdout).toBe('/dev/null');
    } finally {
      restore(before);
      delete process.env.PEER_MESH_KEY;
    }
  });

  test('without transports that run a command', async () => {
    const error = await failure(ask(`ext::sh -c "touch ${folder.path}/ran"`));
    expect(error.message).toMatch(/'ext' not allowed/);
  });
});

describe('an ssh failure', () => {
  const before = process.env.GIT_SSH_COMMAND;
  afterEach(() => restore({ GIT_SSH_COMMAND: before }));

  /** A fake ssh. With `-G` it prints the settings for an address, as ssh does. */
  const useSsh = (said: string, exitCode: number, port: number, more = ''): void => {
    const ssh = join(folder.path, 'a ssh');
    const settings = `case "$*" in *-G*) printf 'hostname 127.0.0.1\\nport ${port}\\n${more}'; exit;; esac`;
    writeFileSync(ssh, `#!/bin/sh\n${settings}\ncat >&2 <<'END'\n${said}\nEND\nexit ${exitCode}\n`, { mode: 0o755 });
    process.env.GIT_SSH_COMMAND = `'${ssh}'`;
  };

  test.each([
    ['ssh: connect to host git.test port 22: Connection refused', 255, false, 'network', /: Connection refused$/],
    ['@@@ WARNING @@@\nHost key verification failed.', 255, true, 'auth', /: Host key verification/],
    ['git@git.test: Permission denied (publickey).', 255, true, 'auth', /: git@git\.test: Permission denied/],
    ['Verbindung abgelehnt', 255, false, 'network', /: Verbindung abgelehnt$/],
    ['ERROR: Repository not found.', 1, true, 'not-found', /: ERROR: Repository not found\.$/],
    ['Warning: Permanently added a key.', 128, true, 'not-found', /: fatal: Could not read from remote repository\.$/],
  ])(
    'is classified by its exit code and by whether the server answers: %j',
    async (said, exitCode, isUp, code, message) => {
      await using server = await listenLocally(async () => {});
      useSsh(said, exitCode, isUp ? Number(new URL(server.origin).port) : 1);
      expect(await failure(ask('git@git.test:a/b.git'))).toMatchObject({
        code,
        message: expect.stringMatching(message),
      });
    },
  );

  test('has its own code if ssh is not installed', async () => {
    process.env.GIT_SSH_COMMAND = 'no-such-ssh';
    expect((await failure(ask('git@git.test:a/b.git'))).code).toBe('no-ssh');
  });

  test('behind a jump host is classified without contacting the server', async () => {
    useSsh('no', 255, 1, 'proxyjump bastion\\n');
    expect((await failure(ask('ssh://git@git.test/a/b.git'))).code).toBe('auth');
  });
});

describe('a remote’s credential', () => {
  let servers: Server[] = [];
  let seen: { readonly url: string | undefined; readonly authorization: string | undefined }[] = [];

  beforeEach(() => {
    servers = [];
    seen = [];
  });
  afterEach(() => {
    for (const server of servers) server.close();
  });

  const serve = async (status: number, headers: Record<string, string> = {}): Promise<string> => {
    const server = createServer((request, response) => {
      seen.push({ url: request.headers.host, authorization: request.headers.authorization });
      response.writeHead(status, headers).end();
    });
    servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  };
  const list = (url: string, for_ = url) =>
    failure(
      git(['ls-remote', '--', `${url}/r.git`], { remote: { url: `${for_}/r.git`, authorization: 'Basic c2VjcmV0' } }),
    );
  /** A refused request is repeated once. */
  const twice = <T>(request: T): T[] => [request, request];

  test('is sent to the remote, and a refusal is `forbidden`', async () => {
    const error = await list(await serve(403));
    expect(error.code).toBe('forbidden');
    expect(error.message).not.toContain('c2VjcmV0');
    expect(seen[0]?.authorization).toBe('Basic c2VjcmV0');
  });

  test('is not sent to another host', async () => {
    await list(await serve(404), 'https://forge.example');
    expect(seen).toMatchObject(twice({ authorization: undefined }));
  });

  test('is used even if the user’s git configuration prefers ssh', async () => {
    const url = await serve(403);
    const before = process.env.GIT_CONFIG_GLOBAL;
    process.env.GIT_CONFIG_GLOBAL = join(folder.path, 'gitconfig');
    writeFileSync(process.env.GIT_CONFIG_GLOBAL, `[url "ssh://git@127.0.0.1:1/"]\n  insteadOf = ${url}/\n`);
    try {
      await list(url);
    } finally {
      restore({ GIT_CONFIG_GLOBAL: before });
    }
    expect(seen).toMatchObject(twice({ authorization: 'Basic c2VjcmV0' }));
  });

  test('is not sent along a redirect', async () => {
    const elsewhere = await serve(404);
    const url = await serve(302, { location: `${elsewhere}/r.git/info/refs?service=git-upload-pack` });
    await list(url);
    expect(seen).toMatchObject(twice({ url: new URL(url).host }));
  });

  test('comes from the keyring of the person’s desktop, if a helper of theirs asks for it there', async () => {
    const names = ['GIT_CONFIG_GLOBAL', 'DBUS_SESSION_BUS_ADDRESS', 'XDG_RUNTIME_DIR'];
    const before = Object.fromEntries(names.map((name) => [name, process.env[name]]));
    const config = join(folder.path, 'gitconfig');
    Object.assign(process.env, {
      GIT_CONFIG_GLOBAL: config,
      DBUS_SESSION_BUS_ADDRESS: 'the-bus',
      XDG_RUNTIME_DIR: '/r',
    });
    const helper = 'f() { echo username=$DBUS_SESSION_BUS_ADDRESS; echo password=$XDG_RUNTIME_DIR; }; f';
    writeFileSync(config, `[credential]\n  helper = "!${helper}"\n`);
    try {
      await failure(ask(`${await serve(401, { 'www-authenticate': 'Basic realm="x"' })}/r.git`));
    } finally {
      restore(before);
    }
    expect(seen.at(-1)?.authorization).toBe(`Basic ${Buffer.from('the-bus:/r').toString('base64')}`);
  });

  test('is never asked for interactively', async () => {
    const url = await serve(401, { 'www-authenticate': 'Basic realm="x"' });
    expect((await failure(ask(`${url}/r.git`))).code).toBe('auth');
  });

  test.each([
    [404, 'not-found'],
    [413, 'rejected'],
    [503, 'network'],
    [429, 'network'],
  ] as const)('with HTTP status %i fails as `%s`', async (status, code) => {
    expect((await list(await serve(status))).code).toBe(code);
  });
});

describe('a git failure', () => {
  test('by a refused connection is `network`', async () => {
    expect((await failure(ask('http://127.0.0.1:1/r.git'))).code).toBe('network');
  });

  test('by a path without a repository is `not-found`', async () => {
    expect((await failure(ask(join(folder.path, 'none')))).code).toBe('not-found');
  });

  test('by an abort is told apart from a timeout', async () => {
    const slow = ['-c', 'alias.slow=!sleep 60', 'slow'];
    const options = { cwd: folder.path };
    const aborted = await failure(git(slow, { ...options, signal: AbortSignal.timeout(50) }));
    expect(aborted).toMatchObject({ code: 'aborted', message: expect.not.stringContaining('undefined') });
    expect((await failure(git(slow, { ...options, timeoutMs: 50 }))).code).toBe('timeout');
  });

  test.each(['Permission denied', 'Connection timed out', 'repository not found'])(
    'of a local command is `failed`, even if it prints "%s"',
    async (said) => {
      const speaks = ['-c', `alias.speaks=!echo "fatal: ${said}" >&2; exit 128`, 'speaks'];
      const error = await failure(git(speaks, { cwd: folder.path }));
      expect(error).toMatchObject({ code: 'failed', message: `git speaks: fatal: ${said}` });
    },
  );

  test('of any other kind is `failed`, with git’s message and exit code', async () => {
    const gitDir = makeRepository(folder.path);
    const error = await failure(git(['rev-parse', '--verify', 'none'], { gitDir }));
    expect(error).toMatchObject({
      code: 'failed',
      exitCode: 128,
      message: 'git rev-parse: fatal: Needed a single revision',
    });
  });
});

test('credentials in a URL are removed from messages', () => {
  expect(redactUrlCredentials('fetch https://me:pass@host/x failed')).toBe('fetch https://host/x failed');
});

function restore(variables: Readonly<Record<string, string | undefined>>): void {
  for (const [name, value] of Object.entries(variables)) {
    if (value === undefined) delete process.env[name];
    else process.env[name] = value;
  }
}

test('a git that would ignore the settings and the login is refused by name', () => {
  const old = join(folder.path, 'old');
  mkdirSync(old);
  writeFileSync(join(old, 'git'), '#!/bin/sh\necho git version 2.31.8\n', { mode: 0o755 });
  const module = new URL('../../src/git/git.ts', import.meta.url).href;
  const script = `import('${module}').then(({ git }) => git(['status'])).catch((error) => console.log(error.message))`;
  const said = execFileSync(process.execPath, ['-e', script], { env: { PATH: old }, encoding: 'utf8' });
  expect(said.trim()).toBe('git 2.31.8 is too old: install 2.32 or later');
});
