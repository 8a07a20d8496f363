import { generateKeyPairSync } from 'node:crypto';
import { chmodSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { recordAuthResult } from '../../../../src/forge/github/api/login.ts';
import { GhLogin } from '../../../../src/forge/github/logins/gh-login.ts';
import { gitHubSettings } from '../../../../src/forge/github/settings.ts';
import { checkToken, openForge } from '../../../../src/forge/open.ts';
import { fetchIssue } from '../../../../src/watch/conversation/read/read-issue.ts';
import { prepareWatch } from '../../../../src/watch/intake/prepare-watch.ts';
import { useFolder } from '../../../agents/support.ts';
import { branch, name, Setup } from '../setup.ts';

/** In the format that GitHub offers for download. */
const privateKey = generateKeyPairSync('rsa', {
  modulusLength: 2_048,
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
}).privateKey;
const app = {
  id: 42,
  slug: 'my-mesh',
  privateKey,
  installedOn: ['Acme/Widgets'],
  permissions: { contents: 'write', issues: 'write', pull_requests: 'write' },
} as const;
const folder = useFolder();
const keyFile = (): string => join(folder.path, 'app.pem');

async function start(
  key = privateKey,
  installedOn: readonly string[] = app.installedOn,
  comments = ['one'],
  now = Date.now,
) {
  writeFileSync(keyFile(), key);
  const setup = await Setup.start({ issues: [{ number: 7, title: 'Fix it', comments }] }, { ...app, installedOn }, now);
  const env = { ...setup.env(null), GITHUB_APP_ID: '42', GITHUB_APP_PRIVATE_KEY_FILE: keyFile() };
  return { setup, env };
}

test.each(['"a-token"', 'ghp_…'])('a token that cannot be one is named: %s', async (value) => {
  const error = {
    code: 'unauthorized',
    message:
      /^GITHUB_TOKEN contains .*: set the variable to only the token, or to the path of a file that contains the token$/,
  };
  expect(await checkToken({ GITHUB_TOKEN: value })).toMatchObject({ type: 'refused', error });
});

describe('a GitHub App', () => {
  test('reads issues, pushes and opens pull requests under its own name', async () => {
    const { setup, env } = await start();
    await using _ = setup;
    expect(await checkToken(env)).toEqual({ type: 'valid', login: 'my-mesh[bot]' });
    await expect(fetchIssue(openForge(env).repository(name), 7)).resolves.toMatchObject({ title: 'Fix it' });
    const forge = setup.forgeOf(env);
    const commit = setup.publisher.commit();
    const { gitDir } = setup.publisher;
    expect(await forge.push({ gitDir, commit, branch, expectedTip: null })).toEqual({ type: 'pushed' });
    const draft = { ...setup.draft(commit), labels: ['peer'] };
    await forge.openPullRequest(draft);
    expect(setup.github.pulls()).toMatchObject([{ author: 'my-mesh[bot]', labels: ['peer'] }]);
    // One token for all of it.
    expect(setup.github.app?.tokens).toHaveLength(1);
  });

  test.each([-4, 4])('is accepted if the clock of the PC is wrong by some minutes: %d', async (minutes) => {
    const { setup, env } = await start(undefined, undefined, undefined, () => Date.now() + minutes * 60_000);
    await using _ = setup;
    expect(await checkToken(env)).toEqual({ type: 'valid', login: 'my-mesh[bot]' });
    await expect(fetchIssue(openForge(env).repository(name), 7)).resolves.toMatchObject({ title: 'Fix it' });
  });

  test('finds the bots that may start work', async () => {
    const { setup, env } = await start();
    await using _ = setup;
    const { watch } = await prepareWatch(openForge(env), { ...name, bots: ['renovate'] }, null);
    expect(watch.bots).toMatchObject([{ login: 'renovate[bot]' }]);
  });

  test('reads lists of more than a page, whose links name the repository only by its id', async () => {
    const comments = Array.from({ length: 250 }, (_, index) => `${index}`);
    const { setup, env } = await start(privateKey, undefined, comments);
    await using _ = setup;
    const issues = openForge(env).repository(name).tracker;
    expect(await issues.listComments(7)).toHaveLength(250);
  });

  test('that is not installed on a repository is reported with the page to install it on', async () => {
    const { setup, env } = await start(privateKey, []);
    await using _ = setup;
    await expect(fetchIssue(openForge(env).repository(name), 7)).rejects.toMatchObject({
      code: 'forbidden',
      message:
        'the GitHub App is not installed on Acme/Widgets: add the repository at https://github.test/apps/my-mesh/installations/new',
    });
  });

  test('with the private key of another App is refused', async () => {
    const other = generateKeyPairSync('rsa', { modulusLength: 2_048 }).privateKey.export({
      type: 'pkcs8',
      format: 'pem',
    });
    const { setup, env } = await start(other.toString());
    await using _ = setup;
    expect(await checkToken(env)).toMatchObject({
      type: 'refused',
      error: { message: expect.stringMatching(/^GitHub refused the token \(401\): check GITHUB_APP_ID, and that/) },
    });
  });

  test.each([
    [
      { GITHUB_APP_ID: '1' },
      'GITHUB_APP_ID is set, but GITHUB_APP_PRIVATE_KEY_FILE is not: set both variables, or neither',
    ],
    [
      { GITHUB_APP_PRIVATE_KEY_FILE: '/k' },
      'GITHUB_APP_PRIVATE_KEY_FILE is set, but GITHUB_APP_ID is not: set both variables, or neither',
    ],
    [
      { GITHUB_APP_ID: '1', GITHUB_APP_PRIVATE_KEY_FILE: 'app.pem' },
      'GITHUB_APP_PRIVATE_KEY_FILE is not an absolute path: set it to the full path of the downloaded .pem file',
    ],
    [
      { GITHUB_APP_ID: '1', GITHUB_APP_PRIVATE_KEY_FILE: '/nowhere/app.pem' },
      'cannot read the key of the GitHub App in /nowhere/app.pem (ENOENT: no such file or directory): check GITHUB_APP_PRIVATE_KEY_FILE, and that you have permission to read the file',
    ],
    [
      { GITHUB_APP_ID: '1', GITHUB_APP_PRIVATE_KEY_FILE: '/dev/null' },
      'cannot read the key of the GitHub App in /dev/null (not a regular file): check GITHUB_APP_PRIVATE_KEY_FILE, and that you have permission to read the file',
    ],
  ])('that is configured wrongly is reported with the fix: %j', async (env, message) => {
    await expect(gitHubSettings(env).login.token(null)).rejects.toMatchObject({ code: 'unauthorized', message });
  });
});

test('gh is asked for a token again after a minute, so a person can log in while the peer runs', async () => {
  const gh = join(folder.path, 'gh');
  writeFileSync(gh, '#!/bin/sh\nexit 1\n');
  chmodSync(gh, 0o755);
  let now = 0;
  const { login } = gitHubSettings({ PATH: `${folder.path}:/bin` });
  const { performance } = globalThis;
  const original = performance.now.bind(performance);
  performance.now = () => original() + now;
  try {
    expect([await login.token(null), login.isAvailable]).toEqual([null, false]);
    writeFileSync(gh, '#!/bin/sh\necho new\n');
    expect(await login.token(null)).toBeNull();
    now = 61_000;
    expect([await login.token(null), login.isAvailable]).toEqual(['new', true]);
  } finally {
    performance.now = original;
  }
});

test.each([0, 1])(
  'gh 2.4, which answers `gh auth token` with its help and exit code %i, gives its token',
  async (code) => {
    const script = `#!/bin/sh
[ "$*" = "config get --host github.com oauth_token" ] && echo gho_old && exit
echo "Usage:  gh auth <command> [flags]"; exit ${code}
`;
    writeFileSync(join(folder.path, 'gh'), script, { mode: 0o755 });
    expect(await new GhLogin({ PATH: `${folder.path}:/bin` }, 'https://github.com').token()).toBe('gho_old');
  },
);

test('gh may take a minute to answer on a busy PC', async () => {
  const busy = join(folder.path, 'busy');
  writeFileSync(busy, '');
  const script = `#!/bin/sh\nwhile [ -e ${busy} ]; do sleep 0.01; done\necho late\n`;
  writeFileSync(join(folder.path, 'gh'), script, { mode: 0o755 });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const answer = new GhLogin({ PATH: `${folder.path}:/bin` }, 'https://github.com').token();
  vi.advanceTimersByTime(60_000);
  vi.useRealTimers();
  rmSync(busy);
  expect(await answer).toBe('late');
});

test('gh is asked again once GitHub has rejected its token', async () => {
  const logIn = (token: string) =>
    writeFileSync(join(folder.path, 'gh'), `#!/bin/sh\necho ${token}\n`, { mode: 0o755 });
  const login = new GhLogin({ PATH: `${folder.path}:/bin` }, 'https://github.com');
  logIn('gho_expired');
  await login.token();
  logIn('gho_renewed');
  recordAuthResult(login, true);
  expect(await login.token()).toBe('gho_expired');
  recordAuthResult(login, false);
  expect(await login.token()).toBe('gho_renewed');
});
