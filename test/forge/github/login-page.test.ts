import { expect, it } from 'vitest';
import { openForge } from '../../../src/forge/open.ts';
import { prepareWatch } from '../../../src/watch/intake/prepare-watch.ts';
import { listenLocally } from '../../support/git/git-server.ts';

it('a login page that answers in place of GitHub, as in a hotel, is named', async () => {
  await using server = await listenLocally(async (_, response) => {
    response.setHeader('content-type', 'text/html').end('<title>Welcome to Hotel Seeblick</title>');
  });
  const env = { GITHUB_TOKEN: 'ghp_test', GITHUB_API_URL: server.origin };
  const forge = openForge(env, { retryDelaysMs: [] });
  const watched = prepareWatch(forge, { owner: 'acme', name: 'widgets' }, null);
  await expect(watched).rejects.toThrow(/the response is not from GitHub's API, .*: check the network/);
});
