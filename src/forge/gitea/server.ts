/** Gitea, and Forgejo, which has the same API. docs/guides/gitea.md lists how they differ from GitHub. */
import { z } from 'zod';
import type { Environment } from '../../base/process-context.ts';
import { slugOf } from '../names.ts';
import type { ForgeAddress, ForgeOptions, ForgeServer, WebhookDelivery } from '../server.ts';
import { encodePath, GiteaApi, tokenFix } from './api.ts';
import { GiteaCodeHost } from './code-host.ts';
import { GiteaReviews } from './reviews.ts';
import { loginSchema, repositorySchema } from './schemas.ts';
import { GiteaTracker } from './tracker.ts';

export function openGitea(address: ForgeAddress, env: Environment, options: ForgeOptions): ForgeServer {
  const api = new GiteaApi(address.url, env, options);
  const server: ForgeServer = {
    ...address,
    renewalAdvice: tokenFix,
    lacksBotAccounts: true,
    clock: api.clock,
    countRequests: (name) => api.countRequests(name),
    hasLogin: async () => api.token !== null,
    loginProblem: () => {
      if (api.token === null) return { code: 'no-token', server: address.id };
      return api.isTokenRejected ? { code: 'token-rejected', server: address.id } : null;
    },
    fetchLoginName: () => api.get(loginSchema, '/user'),
    repository: (name) => {
      const path = `/repos/${encodePath(slugOf(name))}`;
      const host = new GiteaCodeHost(api, path);
      return { server, name, host, tracker: new GiteaTracker(api, path), reviews: new GiteaReviews(api, path, host) };
    },
    parseWebhook,
  };
  return server;
}

/** The payload of a status has the `sha` of its commit. */
const payloadSchema = z.object({ repository: repositorySchema, sha: z.string().nullish() });

/** Every webhook only starts a poll. That of a label says neither which one it is, nor whether it was added. */
function parseWebhook(payload: unknown): WebhookDelivery | null {
  const { repository, sha } = payloadSchema.safeParse(payload).data ?? {};
  if (repository === undefined) return null;
  const { owner, name, id } = repository;
  return { owner: owner.login, name, id, issue: null, ...(sha && { checkedCommit: sha }) };
}
