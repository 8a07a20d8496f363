import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { parseJsonAs } from '../../../../base/parse-json.ts';
import type { Environment } from '../../../../base/process-context.ts';
import { findCodex } from '../executable.ts';
import { readCodexSettings, type UserCodexCli } from '../settings.ts';
import { loginFile, placeholderKey, readUserConfig, resolveCodexLogin } from './login.ts';

const loginSchema = z.object({ tokens: z.object({ id_token: z.string() }) });
const claimsSchema = z.object({ email: z.string().min(1) });

export async function findCodexAccount(env: Environment): Promise<string | null> {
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

/**
 * Returns the email of the ChatGPT account that the Codex CLI is logged in to, or null if unknown. It is a claim of the
 * stored ID token. Do not ask `codex app-server`: it renews an expired login, and a refresh token works only once, so
 * stopping the server before it has saved the new token logs the user out.
 */
export async function readChatGptAccount({ configDir }: UserCodexCli): Promise<string | null> {
  const login = parseJsonAs(loginSchema, await readFile(join(configDir, loginFile), 'utf8').catch(() => ''));
  const [, payload = ''] = login?.tokens.id_token.split('.') ?? [];
  return parseJsonAs(claimsSchema, Buffer.from(payload, 'base64url').toString())?.email ?? null;
}
