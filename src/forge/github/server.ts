import { z } from 'zod';
import type { Environment } from '../../base/process-context.ts';
import type { ForgeOptions, ForgeServer } from '../server.ts';
import { installEtagCache } from './api/etag-cache.ts';
import { createOctokit, parseResponse } from './api/http.ts';
import { quotasOf } from './api/quota.ts';
import { gitHubAddress, gitHubSettings } from './api/settings.ts';
import { RepositoryClient } from './client.ts';
import { createCodeHost } from './code-host.ts';
import { findLoginProblem } from './logins/login.ts';
import { createReviews } from './reviews.ts';
import { loginSchema } from './schemas.ts';
import { createTracker } from './tracker.ts';
import { parseWebhook } from './webhooks.ts';

export function openGitHub(env: Environment, options: ForgeOptions): ForgeServer {
  const { now = Date.now, isPolling = false } = options;
  const settings = gitHubSettings(env);
  const { login } = settings;
  const octokit = createOctokit(settings, options);
  const quota = quotasOf(login).rest;
  if (isPolling) {
    octokit.hook.before('request', () => quota.require(now()));
    installEtagCache(octokit);
  }
  const server: ForgeServer = {
    ...gitHubAddress(env),
    quota,
    parseWebhook,
    renewalAdvice: login.renewalHint,
    loginProblem: () => findLoginProblem(login),
    hasLogin: async () => login.type !== 'gh' || (await login.token(null)) !== null,
    async fetchLoginName() {
      if (login.type !== 'app') return parseResponse(loginSchema, (await octokit.request('GET /user')).data).login;
      return `${parseResponse(z.object({ slug: z.string() }), (await octokit.request('GET /app')).data).slug}[bot]`;
    },
    repository({ owner, name }) {
      const client = new RepositoryClient(octokit, settings, { owner, name }, now);
      const parts = { host: createCodeHost(client), tracker: createTracker(client), reviews: createReviews(client) };
      return { server, name: client.repository, ...parts };
    },
  };
  return server;
}
