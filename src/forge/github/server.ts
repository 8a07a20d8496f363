import { z } from 'zod';
import type { Environment } from '../../base/process-context.ts';
import type { ForgeOptions, ForgeServer } from '../server.ts';
import { GitHubApi } from './api/api.ts';
import { findLoginProblem } from './api/login.ts';
import { quotasOf } from './api/quota.ts';
import { RepositoryClient } from './client.ts';
import { createCodeHost } from './code-host.ts';
import { createReviews } from './reviews.ts';
import { loginSchema } from './schemas.ts';
import { gitHubAddress, gitHubSettings } from './settings.ts';
import { createTracker } from './tracker.ts';
import { parseWebhook } from './webhooks.ts';

export function openGitHub(env: Environment, options: ForgeOptions): ForgeServer {
  const api = new GitHubApi(gitHubSettings(env), options);
  const { login } = api.settings;
  const server: ForgeServer = {
    ...gitHubAddress(env),
    quota: quotasOf(login).rest,
    clock: api.clock,
    countRequests: (name) => api.countRequests(name),
    parseWebhook,
    renewalAdvice: login.renewalHint,
    privateFilesAdvice:
      'In a private repository, a classic token or `gh auth login` can download attached files, but a fine-grained token cannot.',
    loginProblem: () => findLoginProblem(login),
    hasLogin: async () => login.type !== 'gh' || (await login.token(null)) !== null,
    async fetchLoginName() {
      const answer = await api.send({ method: 'GET', path: login.type === 'app' ? '/app' : '/user' });
      if (login.type !== 'app') return api.parse(loginSchema, answer).login;
      return `${api.parse(z.object({ slug: z.string() }), answer).slug}[bot]`;
    },
    repository({ owner, name }) {
      const client = new RepositoryClient(api, { owner, name });
      const parts = { host: createCodeHost(client), tracker: createTracker(client), reviews: createReviews(client) };
      return { server, name: client.repository, ...parts };
    },
  };
  return server;
}
