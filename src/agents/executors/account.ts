import { createHash } from 'node:crypto';
import type { Environment } from '../../base/process-context.ts';
import { anthropicSettings } from './anthropic/settings.ts';
import { readStoredAccount } from './claude-code/login.ts';
import { isBilled, readClaudeCodeSettings } from './claude-code/settings.ts';
import { readChatGptAccount } from './codex/account.ts';
import { findCodex } from './codex/executable.ts';
import { placeholderKey, readUserConfig, resolveCodexLogin } from './codex/login.ts';
import { readCodexSettings } from './codex/settings.ts';
import { selfHostedModelFromEnv } from './self-hosted-model.ts';

/**
 * Returns an id for the API key or account that an executor uses, or null if unknown. PCs with the same id share usage
 * limits. The id is a hash because other peers see it.
 */
export async function accountHashOf(executor: string, env: Environment): Promise<string | null> {
  const secret = await findAccountSecret(executor, env);
  if (secret === null) return null;
  return createHash('sha256').update(`issue-mesh account\n${secret}`).digest('hex').slice(0, 16);
}

async function findAccountSecret(executor: string, env: Environment): Promise<string | null> {
  if (executor === 'codex') return findCodexAccount(env);
  // A self-hosted model server is not a shared account: its limits and outages do not affect other PCs.
  if (selfHostedModelFromEnv(env) !== null) return null;
  if (executor === 'anthropic') return anthropicSettings(env).apiKey;
  if (executor !== 'claude-code') return null;
  const { login, userCli } = readClaudeCodeSettings(env);
  if (isBilled(login)) return typeof login.key === 'string' ? login.key : null;
  // Only a stored subscription login has an account id. A login that consists of just a token does not reveal its
  // account.
  return login.type === 'plan' ? ((await readStoredAccount(userCli))?.oauthAccount?.accountUuid ?? null) : null;
}

async function findCodexAccount(env: Environment): Promise<string | null> {
  const settings = readCodexSettings(env);
  const executable = await findCodex(settings);
  const config = await readUserConfig(settings);
  if ('problem' in executable || 'problem' in config) return null;
  const login = await resolveCodexLogin(settings, config, executable.file);
  if ('problem' in login) return null;
  // A model server that needs no API key has no account that other PCs could share.
  if (login.type === 'api-key') return login.key === placeholderKey ? null : login.key;
  return readChatGptAccount(settings.userCli);
}
