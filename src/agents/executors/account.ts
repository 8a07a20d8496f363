import { createHash } from 'node:crypto';
import { anthropicSettings } from './anthropic/settings.ts';
import { storedAccount } from './claude-code/login.ts';
import { claudeCodeSettings, isBilled } from './claude-code/settings.ts';
import { planAccount as planAccountOfCodex } from './codex/account.ts';
import { loginFor, noKey } from './codex/login.ts';
import { findCodex } from './codex/program.ts';
import { codexSettings } from './codex/settings.ts';
import { ownModel } from './own-model.ts';

/**
 * Identifies the key or account that an executor uses. PCs with the same one share its usage limits. It is a hash
 * because other peers see it. Null if unknown.
 */
export async function accountOf(
  executor: string,
  env: Readonly<Record<string, string | undefined>>,
): Promise<string | null> {
  const secret = await secretOf(executor, env);
  if (secret === null) return null;
  return createHash('sha256').update(`issue-mesh account\n${secret}`).digest('hex').slice(0, 16);
}

async function secretOf(executor: string, env: Readonly<Record<string, string | undefined>>): Promise<string | null> {
  if (executor === 'codex') return codexAccount(env);
  // The limit of an own server, such as one that is switched off, says nothing about another PC.
  if (ownModel(env) !== null) return null;
  if (executor === 'anthropic') return anthropicSettings(env).apiKey;
  if (executor !== 'claude-code') return null;
  const { login, own } = claudeCodeSettings(env);
  if (isBilled(login)) return typeof login.key === 'string' ? login.key : null;
  // Nothing but the token says whose it is.
  return login.type === 'plan' ? ((await storedAccount(own))?.oauthAccount?.accountUuid ?? null) : null;
}

async function codexAccount(env: Readonly<Record<string, string | undefined>>): Promise<string | null> {
  const settings = codexSettings(env);
  const program = await findCodex(settings);
  if ('problem' in program) return null;
  const login = await loginFor(settings, program.file);
  if ('problem' in login) return null;
  // The limit of a server without a key says nothing about another PC.
  return login.type === 'api-key'
    ? login.key === noKey
      ? null
      : login.key
    : planAccountOfCodex(program.file, settings.own);
}
