import { listOwnLines } from './mail.ts';

/** Whether a comment starts by mentioning one of these logins, as in "@reporter, can you answer that?". */
export function startsWithMention(comment: string, logins: readonly string[]): boolean {
  const [, name] = /^\s*@([\w.-]*\w)/.exec(listOwnLines(comment)[0] ?? '') ?? [];
  return logins.some((login) => login.replace(/\[bot\]$/, '').toLowerCase() === name?.toLowerCase());
}
