import { closeSync, openSync, readFileSync, readSync, statSync } from 'node:fs';
import { findSecretTokens } from '../../base/secrets/formats.ts';

/** By path. Every command searches the PATH again, so read only the files that have changed. */
const verdicts = new Map<string, { readonly stamp: string; readonly hasToken: boolean }>();

/** Whether a program is text with a token in it, such as a wrapper that sets `GITHUB_TOKEN`. */
export function isScriptWithToken(realPath: string): boolean {
  // A published package has none of the user's tokens, but it may have a public key of the same format.
  if (realPath.includes('/node_modules/')) return false;
  try {
    const stats = statSync(realPath);
    if (!stats.isFile()) return false;
    const stamp = `${stats.ino} ${stats.size} ${stats.ctimeMs}`;
    const known = verdicts.get(realPath);
    if (known?.stamp === stamp) return known.hasToken;
    const hasToken = isText(realPath) && findSecretTokens(readFileSync(realPath, 'latin1')).length > 0;
    verdicts.set(realPath, { stamp, hasToken });
    return hasToken;
  } catch {
    // What the peer cannot read, a command cannot read either.
    return false;
  }
}

function isText(path: string): boolean {
  const head = Buffer.alloc(1_024);
  const fd = openSync(path, 'r');
  try {
    return !head.subarray(0, readSync(fd, head)).includes(0);
  } finally {
    closeSync(fd);
  }
}
