import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { forgeHandlers } from '../../src/daemon/requests/forge.ts';
import { gitHubSettings } from '../../src/forge/github/settings.ts';
import { createForgeResolver } from '../../src/forge/open.ts';
import { stubControlDeps } from '../../src/peer/control/app.ts';
import { FakeService, makeView } from '../peer/control/fake-service.ts';
import { type FakeGitHub, startFakeGitHub } from '../support/fake-github/server.ts';
import { makeBareRepository } from '../support/git/repository.ts';
import { CliWorld } from './world.ts';

let world: CliWorld;
let github: FakeGitHub;
let service: FakeService;

beforeEach(async () => {
  world = new CliWorld();
  mkdirSync(world.home);
  const gitDir = makeBareRepository(join(world.folder, 'r.git'), { 'web/a.txt': 'a' });
  const issues = [{ number: 7, title: 'Fix it' }];
  const secret = { owner: 'acme', name: 'secret', gitDir, issues, isPrivate: true };
  github = await startFakeGitHub({ repositories: [secret], tokens: ['t'] });
  const view = makeView('Fix it');
  service = new FakeService(view);
  service.reply = () => ({ type: 'submitted', task: view.task.id });
});
afterEach(async () => {
  await github.close();
  await world[Symbol.asyncDispose]();
});

const servePeer = async (env: Readonly<Record<string, string>>): Promise<void> => {
  const extend = forgeHandlers({ GITHUB_API_URL: github.apiUrl, ...env });
  await world.serve(service, { ...stubControlDeps, handlers: extend });
};
const run = (line: string, env = {}) => world.run(line.split(' '), { GITHUB_API_URL: github.apiUrl, ...env });
const gitHubLine = (): string => world.stdout.join('\n').match(/^(?:ok|!|BAD) +GitHub +.*$/m)?.[0] ?? '';

describe('the login of the running peer', () => {
  it.each(['7 --repo acme/secret', '7 --repo acme/secret --path web', '--prompt x --repo acme/secret --base main'])(
    'is used by a shell without a login: peer submit %s',
    async (line) => {
      await servePeer({ GITHUB_TOKEN: 't' });
      expect(await run(`submit ${line}`), world.stderr.join('\n')).toBe(0);
      expect(world.stderr).toEqual([expect.stringMatching(/^submitted: /)]);
    },
  );

  it('is replaced by the login of the shell if it is missing', async () => {
    await servePeer({});
    expect(await run('submit 7 --repo acme/secret', { GH_TOKEN: 't' }), world.stderr.join('\n')).toBe(0);
    expect(await run('submit 7 --repo acme/secret')).toBe(2);
  });

  it.each([
    ['7 --repo acme/secret', 2],
    ['--prompt x --repo acme/secret', 0],
  ])('has to be fixed where the peer runs if GitHub rejects it: peer submit %s', async (line, code) => {
    await servePeer({ GITHUB_TOKEN: 'expired' });
    expect(await run(`submit ${line}`)).toBe(code);
    expect(world.stderr[0]).toMatch(
      /GitHub refused the token .*set GITHUB_TOKEN to a valid token where the peer runs, then run `peer stop` and `peer start`$/,
    );
  });

  it('is the one that `peer doctor` checks, whatever the shell has', async () => {
    await servePeer({});
    await run('doctor', { GITHUB_TOKEN: 't' });
    expect(gitHubLine()).toMatch(
      /^! .*the running peer: no credentials, .*`gh auth login`, then run `peer stop` and `peer start`$/,
    );
    world.stdout.length = 0;
    await servePeer({ GITHUB_TOKEN: 'expired' });
    await run('doctor', { GITHUB_TOKEN: 't' });
    expect(gitHubLine()).toMatch(/^BAD .*the running peer: GitHub refused the token/);
  });

  it('needs no restart after an outage, which `peer doctor` says', async () => {
    const stopped = await startFakeGitHub({ repositories: [], tokens: ['t'] });
    await stopped.close();
    await servePeer({ GITHUB_API_URL: stopped.apiUrl, GITHUB_TOKEN: 't' });
    await run('doctor', { GITHUB_TOKEN: 't' });
    expect(gitHubLine()).toMatch(/^BAD .*the running peer: .*The peer tries again by itself/);
    expect(gitHubLine()).not.toContain('peer stop');
  });

  it('does not hide from `peer doctor` that the next start in this shell would fail', async () => {
    await servePeer({ GITHUB_TOKEN: 't' });
    await run('doctor', { GH_TOKEN: 'expired' });
    const found = world.stdout.join('\n').match(/^.* GitHub +.*$/gm);
    expect(found).toEqual([
      expect.stringMatching(/^ok +GitHub +the running peer: logged in as /),
      expect.stringMatching(/^! +GitHub +this terminal: GitHub refused the token .*GH_TOKEN/),
    ]);
  });
});

describe('a GitHub login', () => {
  const tokenFor = (env: Readonly<Record<string, string>>) => gitHubSettings(env).login.token(null);
  const bin = (script: string): string => {
    const folder = join(world.folder, 'bin');
    mkdirSync(folder);
    writeFileSync(join(folder, 'gh'), `#!/bin/sh\n${script}\n`);
    chmodSync(join(folder, 'gh'), 0o755);
    return [folder, dirname(process.execPath), '/usr/bin', '/bin'].join(delimiter);
  };

  it('comes from GH_TOKEN, GITHUB_TOKEN or gh, in this order', async () => {
    await servePeer({});
    const PATH = bin('test "$*" = "auth token --hostname github.com" && echo of-gh');
    expect(await tokenFor({ PATH, GH_TOKEN: 'a', GITHUB_TOKEN: 'b' })).toBe('a');
    expect(await tokenFor({ PATH, GH_TOKEN: '', GITHUB_TOKEN: 'b' })).toBe('b');
    expect(await tokenFor({ PATH })).toBe('of-gh');
    expect(await tokenFor({ PATH, GITHUB_SERVER_URL: 'https://git.lan' })).toBeNull();
  });

  it('of gh is known to the first caller that needs the forge, however slowly gh answers', async () => {
    await servePeer({});
    const forgeFor = await createForgeResolver({ PATH: bin('sleep 0.2; echo of-gh') });
    expect(forgeFor({ type: 'github', owner: 'acme', name: 'secret' })).not.toHaveProperty('noAccess');
  });

  it('is missing if gh is not installed or not logged in', async () => {
    await servePeer({});
    expect(await tokenFor({ PATH: '/nowhere' })).toBeNull();
    expect(await tokenFor({ PATH: bin('exit 1') })).toBeNull();
  });
});
