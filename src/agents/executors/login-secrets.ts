import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { parseJson } from '../../base/parse-json.ts';
import { registerFileSecrets } from '../../project/setup/register-file-secrets.ts';
import type { LoginNeeds } from '../../sandbox/sandbox.ts';

const maxLoginFileBytes = 1024 * 1024;

/**
 * Registers the tokens in an agent CLI's login file as secrets, so that no copy of them leaves this PC. The peer does
 * nothing else with the tokens: only that CLI may use them.
 */
export async function registerLoginSecrets(login: LoginNeeds | undefined): Promise<void> {
  if (login === undefined || login.folder === null) return;
  const file = join(login.folder, login.file);
  const text = await readRegularFile(await realpath(file).catch(() => file), maxLoginFileBytes);
  if (text === null) return;
  const json = parseJson(text);
  // Pretty-print JSON, so that each value is on its own line.
  registerFileSecrets(login.file, json === undefined ? text : JSON.stringify(json, null, 1));
}
