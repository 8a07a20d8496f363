import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { HomeError } from '../../home/errors.ts';
import { createAtomically, readSecret, writeAtomically } from '../../home/files.ts';
import type { Home } from '../../home/home.ts';

const tokenVariable = 'PEER_API_TOKEN';

/**
 * The token of the HTTP API: PEER_API_TOKEN, or else one in the state folder, created at its first use.
 * @throws HomeError
 */
export async function apiToken(
  { apiToken: path }: Pick<Home, 'apiToken'>,
  env: Readonly<Record<string, string | undefined>> = {},
): Promise<string> {
  const given = givenToken(env);
  if (given !== null) return given;
  await createIfMissing(path);
  const token = (await readSecret(path))?.trim() ?? '';
  if (isToken(token)) return token;
  throw new HomeError(
    'bad-token',
    path,
    `${path} does not hold a token of 16 characters or more: delete it to get a new one`,
  );
}

/**
 * The token in PEER_API_TOKEN; null if there is none.
 * @throws HomeError
 */
export function givenToken(env: Readonly<Record<string, string | undefined>>): string | null {
  const given = env[tokenVariable] ?? '';
  if (given === '' || isToken(given)) return given || null;
  const message = `${tokenVariable} must have 16 characters or more, without spaces: correct it, or unset it`;
  throw new HomeError('bad-token', tokenVariable, message);
}

const isToken = (text: string): boolean => /^[!-~]{16,}$/.test(text);

async function createIfMissing(path: string): Promise<void> {
  const token = `${randomBytes(32).toString('base64url')}\n`;
  const found = await readFile(path, 'latin1').catch(() => null);
  if (found === null) await createAtomically(path, token);
  // A power cut can leave a file empty, or full of NUL bytes.
  else if (/^\0*$/.test(found)) await writeAtomically(path, token);
}

/** Takes the same time for every wrong token, whatever its length. */
export const isSame = (given: string, token: string): boolean => timingSafeEqual(digest(given), digest(token));

const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
