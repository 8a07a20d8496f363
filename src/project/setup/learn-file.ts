import { secrets } from '../../base/secrets/secrets.ts';

/** `NAME=value`, `"name": "value",` or `name: value`, as in files of settings. */
const setting = /^\s*(?:export\s+|-\s+)?["']?([\w./:@-]+?)["']?\s*[=:]\s*(.+?),?\s*$/gm;
const privateKey = /-----BEGIN [\s\S]+?-----END [^-]+-----/g;

/**
 * Remembers the secrets in a file of settings or keys. The same rule applies as for environment variables, so
 * `NODE_ENV=production` is none.
 */
export function learnFile(name: string, text: string): void {
  for (const [key] of text.matchAll(privateKey)) secrets.learn(name, key);
  for (const [, variable = '', value = ''] of text.matchAll(setting)) secrets.learnVariables({ [variable]: value });
  // The whole file may be one token.
  if (!text.trim().includes('\n')) secrets.learnVariables({ [`${name}_KEY`]: text.trim() });
}
