/** Keeps the values of settings out of what the peer prints. The row of a setting says whether it is secret. */
import { maskAssignments } from '../../../base/secrets/commands.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import { findSetting, settingRows } from './table.ts';

const isUrl = (text: string): boolean => /^https?:/i.test(text);

/** Of a secret, shows only a URL's origin or a command's program. The value may be invalid, as in an error message. */
export function maskSecret(name: string, value: unknown): unknown {
  // Users may write `NAME=value` instead of `NAME`.
  if (name === 'passEnv' && typeof value === 'string') return value.replace(/=.*/s, '=…');
  const setting = findSetting(name);
  if (setting?.isSecret !== true || value === null || typeof value === 'boolean') return value;
  if (typeof value !== 'string') return '***';
  if (isUrl(value)) return `${URL.parse(value)?.origin ?? 'https://…'}/***`;
  return setting.type.mayBeCommand ? maskAssignments(value).replace(/\s.*/s, ' ***') : '***';
}

/** Has the secret settings redacted from all output. Of a URL or a command, that concerns the tokens in it. */
export function registerSecretSettings(config: Readonly<Record<string, unknown>>): void {
  for (const [name, { isSecret, type }] of settingRows) {
    const value = config[name];
    if (!isSecret || typeof value !== 'string') continue;
    if (isUrl(value) || type.mayBeCommand) secrets.registerVariables({ [name]: value });
    else secrets.register(name, value);
  }
}
