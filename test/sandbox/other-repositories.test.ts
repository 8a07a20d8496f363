import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { withOtherRepositories } from '../../src/sandbox/other-repositories.ts';
import { noSandbox, type SandboxNeeds, withConfine } from '../../src/sandbox/sandbox.ts';
import { useFolder } from '../agents/support.ts';
import { git, makeBareRepository } from '../support/git/repository.ts';

const folder = useFolder();

/** Gives commands github.com/Acme/api as another repository. */
function prepare() {
  const files = { 'package.json': '{"name":"api","version":"1.0.0"}', 'index.js': 'exports.rate = 19;\n' };
  const mirrorDir = makeBareRepository(join(folder.path, 'the mirror.git'), files);
  const clone = join(folder.path, 'clone');
  mkdirSync(clone);
  const others = [
    { slug: 'Acme/api', url: 'https://github.com/Acme/api.git', dir: join(folder.path, 'api'), mirrorDir },
  ];
  const stateDir = join(folder.path, "it's the sandbox");
  const paths = { clone, repositoryName: 'web', writableDirs: [], readableDirs: [], others, stateDir };
  const seenNeeds: SandboxNeeds[] = [];
  const inner = withConfine(noSandbox, async (command, needs) => {
    seenNeeds.push(needs);
    return command;
  });
  const sandbox = withOtherRepositories(inner, paths);
  const run = async (line: string, variables = {}): Promise<string> => {
    const env = { PATH: process.env.PATH ?? '', HOME: folder.path, ...variables };
    const command = { file: '/bin/sh', args: ['-c', line], cwd: clone, env, processTag: 'test', stdin: '/dev/null' };
    const confined = await sandbox.confine(command, { readablePaths: [], writablePaths: [], hosts: [] }, paths);
    return (
      await promisify(execFile)(confined.file, [...confined.args], { cwd: clone, env: confined.env })
    ).stdout.trim();
  };
  return { clone, mirrorDir, seenNeeds, run };
}

it('leads every spelling of the URL to the mirror, and no other repository', async () => {
  const { mirrorDir, run } = prepare();
  const own = [
    'https://github.com/Acme/api',
    'https://github.com/acme/api.git',
    'git@github.com:Acme/api.git',
    'ssh://git@github.com/acme/api',
  ];
  const foreign = [
    'https://github.com/Acme/api-docs.git',
    'https://github.com/acme/api.js',
    'git@github.com:acme/apis',
    'https://gitlab.com/Acme/api',
  ];
  const targets = await run([...own, ...foreign].map((url) => `git ls-remote --get-url ${url}`).join('; '));
  expect(targets.split('\n')).toEqual([...own.map(() => pathToFileURL(mirrorDir).href), ...foreign]);
  expect((await run('echo "$GOPRIVATE"')).split(',')).toContain('github.com/acme/api');
});

it("lets npm install from GitHub, which refuses a private repository's tarball", async () => {
  const { clone, mirrorDir, seenNeeds, run } = prepare();
  const [key, cert] = [join(folder.path, 'key.pem'), join(folder.path, 'cert.pem')];
  const subject = ['-subj', '/CN=codeload.github.com', '-addext', 'subjectAltName=DNS:codeload.github.com'];
  execFileSync('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', ...subject, '-keyout', key, '-out', cert], {
    stdio: 'ignore',
  });
  const requests: string[] = [];
  const codeload = createTlsServer(
    { key: readFileSync(key), cert: readFileSync(cert) },
    ({ headers, url }, response) => {
      requests.push(`${headers.host}${url}`);
      response.writeHead(404, { connection: 'close' }).end();
    },
  );
  await using proxy = createServer().on('connect', (_, socket) => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    codeload.emit('connection', socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const commit = git(mirrorDir, 'rev-parse', 'main');
  const root = { name: 'web', dependencies: { api: 'github:Acme/api' } };
  const resolved = `git+ssh://git@github.com/Acme/api.git#${commit}`;
  const packages = { '': root, 'node_modules/api': { version: '1.0.0', resolved } };
  writeFileSync(join(clone, 'package.json'), JSON.stringify(root));
  writeFileSync(join(clone, 'package-lock.json'), JSON.stringify({ name: 'web', lockfileVersion: 3, packages }));

  const HTTPS_PROXY = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const line = `npm install --no-audit --no-update-notifier --silent && node -p 'require("api").rate'`;
  // A `cafile` in the PC's /etc/npmrc would override NODE_EXTRA_CA_CERTS.
  expect(await run(line, { HTTPS_PROXY, npm_config_cafile: cert })).toBe('19');
  expect(requests).toContain(`codeload.github.com/Acme/api/tar.gz/${commit}`);
  expect(seenNeeds.map(({ sharedHosts }) => sharedHosts)).toEqual([['codeload.github.com']]);
  expect(readFileSync(join(clone, 'package-lock.json'), 'utf8')).toContain(resolved);
});
