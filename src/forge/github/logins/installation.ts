import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { ForgeError, nullIfFailed, nullIfNotFound } from '../../errors.ts';
import { GitHubApi, type GitHubSettings } from '../api/api.ts';
import { TokenLogin } from '../api/login.ts';

/** GitHub may refuse a new token for a second or two, until all its servers know the token. */
export const newTokenPatienceMs = 5_000;
const probeIntervalMs = 500;

/** Creates a token for the App's installation on a repository. These requests carry the App's JWT. */
export async function createInstallationToken(settings: GitHubSettings, slug: string): Promise<string> {
  const api = new GitHubApi(settings);
  // A second token does no harm, so the request for one may be repeated.
  const ask = async <T>(schema: z.ZodType<T>, method: 'GET' | 'POST', path: string): Promise<T> =>
    api.parse(schema, await api.send({ method, path, isRepeatable: true }));
  // The id changes if the App is installed again.
  const installation = await nullIfNotFound(ask(z.object({ id: z.int() }), 'GET', `/repos/${slug}/installation`));
  if (installation === null) {
    const app = await ask(z.object({ html_url: z.string() }), 'GET', '/app');
    const fix = `add the repository at ${app.html_url}/installations/new`;
    throw new ForgeError('forbidden', `the GitHub App is not installed on ${slug}`, fix, 404);
  }
  const path = `/app/installations/${installation.id}/access_tokens`;
  const { token } = await ask(z.object({ token: z.string() }), 'POST', path);
  await waitUntilAccepted(settings, slug, token);
  return token;
}

/** The probes have a login of their own, so that their refusals do not mark the App as rejected. */
async function waitUntilAccepted(settings: GitHubSettings, slug: string, token: string): Promise<void> {
  const signal = AbortSignal.timeout(newTokenPatienceMs);
  const login = new TokenLogin(token, 'the token of the GitHub App');
  const api = new GitHubApi({ ...settings, login }, { retryDelaysMs: [], signal });
  while ((await nullIfFailed(api.send({ method: 'GET', path: `/repos/${slug}` }))) === null && !signal.aborted)
    await sleep(probeIntervalMs);
}
