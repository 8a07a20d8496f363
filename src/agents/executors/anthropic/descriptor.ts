import { anthropicProfile } from '../../../base/agents/profiles.ts';
import type { AgentDescriptor } from '../descriptor.ts';
import { selfHostedModelFromEnv } from '../self-hosted-model.ts';
import { AnthropicExecutor } from './executor.ts';
import { anthropicSettings } from './settings.ts';

export const anthropicDescriptor: AgentDescriptor = {
  ...anthropicProfile,
  isAutoCandidate: true,
  vendor: 'anthropic',
  createExecutor: ({ env, prices }) => new AnthropicExecutor(anthropicSettings(env), prices),
  // The limits and outages of a self-hosted model server do not affect other PCs.
  findAccount: async (env) => (selfHostedModelFromEnv(env) === null ? anthropicSettings(env).apiKey : null),
};
