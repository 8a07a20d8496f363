import { z } from 'zod';
import { ForgeError, nullIfNotFound } from '../../errors.ts';
import { GitHubApi, type GitHubSettings } from '../api/api.ts';

/** Creates a token for the App's installation on a repository. These requests carry the App's JWT. */
export async function createInstallationToken(settings: GitHubSettings, slug: string): Promise<string> {
  const api = new GitHubApi(settings);
  const ask = async <T>(schema: z.ZodType<T>, method: 'GET' | 'POST', path: string): Promise<T> =>
    api.parse(schema, await api.send({ method, path }));
  // The id changes if the App is installed again.
  const installation = await nullIfNotFound(ask(z.object({ id: z.int() }), 'GET', `/repos/${slug}/installation`));
  if (installation === null) {
    const app = await ask(z.object({ html_url: z.string() }), 'GET', '/app');
    const fix = `add the repository at ${app.html_url}/installations/new`;
    throw new ForgeError('forbidden', `the GitHub App is not installed on ${slug}`, fix, 404);
  }
  return (await ask(z.object({ token: z.string() }), 'POST', `/app/installations/${installation.id}/access_tokens`))
    .token;
}
