import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { readPlainFile } from '../../base/files/plain-file.ts';
import { parseJson } from '../../base/parse-json.ts';
import { learnFile } from '../../project/setup/learn-file.ts';
import type { LoginNeeds } from '../../sandbox/sandbox.ts';

const maxBytes = 1024 * 1024;

/**
 * Remembers the tokens of a login that an agent's program keeps in a file, so that no copy of them leaves this PC. The
 * peer does nothing else with them: only that program may use them.
 */
export async function learnLogin(login: LoginNeeds | undefined): Promise<void> {
  if (login === undefined || login.folder === null) return;
  const file = join(login.folder, login.file);
  const text = await readPlainFile(await realpath(file).catch(() => file), maxBytes);
  if (text === null) return;
  const json = parseJson(text);
  // With one value in each line.
  learnFile(login.file, json === undefined ? text : JSON.stringify(json, null, 1));
}
