import { secrets } from '../../base/secrets/secrets.ts';

/** Matches a line of a config file: `NAME=value`, `"name": "value",` or `name: value`. */
const settingPattern = /^\s*(?:export\s+|-\s+)?["']?([\w./:@-]+?)["']?\s*[=:]\s*(.+?),?\s*$/gm;
const privateKeyPattern = /-----BEGIN [\s\S]+?-----END [^-]+-----/g;

/**
 * Registers the secrets in a config or key file for redaction. Each setting is judged like an environment variable, so
 * a harmless value such as `NODE_ENV=production` is not redacted.
 */
export function registerFileSecrets(fileName: string, text: string): void {
  for (const [key] of text.matchAll(privateKeyPattern)) secrets.register(fileName, key);
  for (const [, variable = '', value = ''] of text.matchAll(settingPattern))
    secrets.registerVariables({ [variable]: value });
  // A single-line file may be a bare token. Register the line under a name that ends in `_KEY`, so that it is judged
  // like a secret variable.
  if (!text.trim().includes('\n')) secrets.registerVariables({ [`${fileName}_KEY`]: text.trim() });
}
