import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { readRegularBytes } from '../../base/files/regular-file.ts';
import { registerSettings } from '../../base/secrets/private-text.ts';
import { decodeAnyText } from '../../base/user-input/text-file.ts';
import type { LoginNeeds } from '../../sandbox/sandbox.ts';

const maxLoginFileBytes = 1024 * 1024;

/**
 * Registers the tokens in an agent CLI's login file as secrets, so that they are redacted from everything that leaves
 * this PC. The peer never authenticates with these tokens.
 */
export async function registerLoginSecrets(
  login: Pick<LoginNeeds, 'folder' | 'credentialsFileName'> | undefined,
): Promise<void> {
  if (login === undefined || login.folder === null) return;
  const file = join(login.folder, login.credentialsFileName);
  const bytes = await readRegularBytes(await realpath(file).catch(() => file), maxLoginFileBytes);
  // The file's ids are no secrets: a session may name its account.
  if (bytes !== null) registerSettings(login.credentialsFileName, decodeAnyText(bytes));
}
