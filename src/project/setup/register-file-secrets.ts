import { secrets } from '../../base/secrets/secrets.ts';

/** Matches a line of a config file: `NAME=value`, `"name": "value",` or `name: value`. */
const settingPattern = /^\s*(?:export\s+|-\s+)?["']?([\w./:@-]+?)["']?\s*[=:]\s*(.+?),?\s*$/gm;
const privateKeyPattern = /-----BEGIN [\s\S]+?-----END [^-]+-----/g;

/**
 * Registers the secrets in a config or key file for redaction. Uses the same rule as for environment variables, so
 * `NODE_ENV=production` is not a secret.
 */
export function registerFileSecrets(name: string, text: string): void {
  for (const [key] of text.matchAll(privateKeyPattern)) secrets.register(name, key);
  for (const [, variable = '', value = ''] of text.matchAll(settingPattern))
    secrets.registerVariables({ [variable]: value });
  // A single-line file may be a bare token.
  if (!text.trim().includes('\n')) secrets.registerVariables({ [`${name}_KEY`]: text.trim() });
}
