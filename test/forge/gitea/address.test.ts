import { expect, test } from 'vitest';
import { parseIssue, parseRepository } from '../../../src/agents/intake/repository.ts';
import { parseReference } from '../../../src/base/user-input/reference.ts';
import { normalizeEnv } from '../../../src/base/user-input/variables.ts';
import { mergeEnvironmentFile } from '../../../src/cli/service/environment.ts';
import { forgeAddress } from '../../../src/forge/http/address.ts';
import { createForgeResolver } from '../../../src/forge/open.ts';
import type { HostId } from '../../../src/protocol/values/ids.ts';
import { localCauseText } from '../../../src/view/text/cause-text.ts';

const url = 'https://git.example.test';
const env = { GITEA_SERVER_URL: url, GITEA_TOKEN: 'a-token' };
const widgets = { type: 'github', owner: 'acme', name: 'widgets' } as const;

test.each(['git.example.test', 'HTTPS://Git.Example.Test:443/', 'https://me:secret@git.example.test/api/v1'])(
  '%s names the same server on every PC',
  (text) => {
    expect(forgeAddress(normalizeEnv({ GITEA_SERVER_URL: text }))).toMatchObject({ name: 'Gitea', url, id: url });
  },
);

test('a token in place of the address is not shown', () => {
  expect(JSON.stringify(forgeAddress({ GITEA_SERVER_URL: '5f1d0c9a7be24e6f' }))).not.toContain('5f1d');
});

test.each([
  [url, `${url}/acme/widgets/issues/7#issuecomment-12`, `${url}/acme/widgets.git`],
  [url, `${url}/api/v1/repos/acme/widgets/issues/7`, 'ssh://git@git.example.test:2222/acme/widgets.git'],
  [`${url}/git`, `${url}/git/acme/widgets/issues/7`, `${url}/git/acme/widgets`],
  [`${url}/git`, 'acme/widgets#7', 'git@git.example.test:acme/widgets.git'],
])('on %s, %s is an issue of %s', async (server, issue, repository) => {
  const context = { cwd: '/', host: 'this' as HostId, env: { GITEA_SERVER_URL: server } };
  expect(parseIssue(issue, context.env)).toEqual({ number: 7, repository: widgets });
  expect(await parseRepository(repository, context)).toEqual(widgets);
});

test('the addresses of a pull request and of a folder are understood', () => {
  expect(parseReference(`${url}/acme/widgets/pulls/12/files`)).toMatchObject({ number: 12, isPull: true });
  expect(parseReference(`${url}/acme/widgets/src/branch/develop/web`)).toMatchObject({ tree: 'develop/web' });
});

test('an issue on GitHub is not looked for on Gitea', () => {
  expect(() => parseIssue('https://github.com/acme/widgets/issues/7', env)).toThrow(
    'github.com is not the Gitea in use',
  );
});

test.each([
  ['GitHub', widgets],
  ['another Gitea', { ...widgets, server: 'https://other.example.test' }],
])('a PC on Gitea declines a task for %s', async (_, repository) => {
  expect((await createForgeResolver(env))(repository)).toEqual({ noAccess: { code: 'other-forge', server: url } });
});

test('a PC without a token is told which one it lacks', async () => {
  const forge = (await createForgeResolver({ GITEA_SERVER_URL: url, GITHUB_TOKEN: 'other' }))({
    ...widgets,
    server: url,
  });
  expect('noAccess' in forge && localCauseText(forge.noAccess)).toMatch(/has no Gitea token: .*GITEA_TOKEN/);
});

test('a service keeps both variables', () => {
  expect(mergeEnvironmentFile('', env)).toMatch(/^GITEA_SERVER_URL=.*git\.example\.test.*\nGITEA_TOKEN=.*a-token/m);
});
