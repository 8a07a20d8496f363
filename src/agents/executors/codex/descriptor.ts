import { codexProfile } from '../../../base/agents/profiles.ts';
import type { AgentDescriptor } from '../descriptor.ts';
import { codexConversations } from './conversations.ts';
import { CodexExecutor } from './executor.ts';
import { findCodexAccount } from './login/account.ts';
import { readCodexSettings } from './settings.ts';

export const codexDescriptor: AgentDescriptor = {
  ...codexProfile,
  isAutoCandidate: true,
  vendor: 'openai',
  createExecutor: ({ env, prices }) => new CodexExecutor(readCodexSettings(env), prices),
  findAccount: findCodexAccount,
  conversations: codexConversations,
};
