import { claudeCodeProfile } from '../../../base/agents/profiles.ts';
import type { AgentDescriptor } from '../descriptor.ts';
import { selfHostedModelFromEnv } from '../self-hosted-model.ts';
import { claudeCodeConversations } from './conversations.ts';
import { ClaudeCodeExecutor } from './executor.ts';
import { isBilled, isRejectedKey, readClaudeCodeSettings, readStoredAccount } from './settings.ts';

export const claudeCodeDescriptor: AgentDescriptor = {
  ...claudeCodeProfile,
  isAutoCandidate: true,
  vendor: 'anthropic',
  createExecutor: ({ env, prices }) => new ClaudeCodeExecutor(readClaudeCodeSettings(env), prices),
  conversations: claudeCodeConversations,
  isRejectedKey,

  async findAccount(env) {
    if (selfHostedModelFromEnv(env) !== null) return null;
    const { login, userCli } = readClaudeCodeSettings(env);
    if (isBilled(login)) return typeof login.key === 'string' ? login.key : null;
    // Only a stored subscription login has an account id. A token alone does not reveal its account.
    return login.type === 'plan' ? (readStoredAccount(userCli)?.oauthAccount?.accountUuid ?? null) : null;
  },
};
