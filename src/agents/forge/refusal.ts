import type { GitError } from '../../git/git.ts';

/**
 * Why the server refused a push, in its own words; null if it did not refuse it. `git push --porcelain` prints
 * `!\t<from>:<to>\t[remote rejected] (<reason>)` for programs, and passes on the server's messages as `remote: …`.
 */
export function refusalIn({ stdout, stderr }: Pick<GitError, 'stdout' | 'stderr'>): string | null {
  const [line, reason = 'no reason given'] = /^!\t.*\t\[remote rejected\](?: \((.*)\))?$/m.exec(stdout) ?? [];
  if (line === undefined) return null;
  const said = [...stderr.matchAll(/^remote:(.*)$/gm)]
    .map(([, text = '']) => text.trim())
    .filter((text) => text !== '');
  return `the server refuses the push (${reason})${said.length === 0 ? '' : `: ${said.join(' ')}`}`;
}
