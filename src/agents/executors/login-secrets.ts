import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { parseJson } from '../../base/parse-json.ts';
import { registerFileSecrets } from '../../project/setup/register-file-secrets.ts';
import type { LoginNeeds } from '../../sandbox/sandbox.ts';

const maxLoginFileBytes = 1024 * 1024;

/**
 * Registers the tokens in an agent CLI's login file as secrets, so that they are redacted from everything that leaves
 * this PC. The peer never authenticates with these tokens.
 */
export async function registerLoginSecrets(login: LoginNeeds | undefined): Promise<void> {
  if (login === undefined || login.folder === null) return;
  const file = join(login.folder, login.credentialsFileName);
  const text = await readRegularFile(await realpath(file).catch(() => file), maxLoginFileBytes);
  if (text === null) return;
  const json = parseJson(text);
  // Pretty-print JSON, because `registerFileSecrets` expects one value per line.
  registerFileSecrets(login.credentialsFileName, json === undefined ? text : JSON.stringify(json, null, 1));
}
