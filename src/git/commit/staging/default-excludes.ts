import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { memoize } from '../../../base/memoize.ts';
import { ecosystems } from '../../../ecosystems/table.ts';

/**
 * Ignore patterns for files that tools generate. They apply to every project. `generated.ts` and `leftovers.ts` exclude
 * further files by inspecting the clone.
 */
export const defaultExcludes: readonly string[] = [
  ...ecosystems.flatMap(({ ignored = [] }) => ignored),
  '.terraform',
  // State of coding agents.
  '.aider.*history*',
  '.aider.tags*',
  '.claude/worktrees',
  '.claude/settings.local.json',
  '.playwright-mcp',
  '.pi-subagents',
  // Files left by operating systems, editors and running processes.
  '.DS_Store',
  'Thumbs.db',
  '*.swp',
  '*~',
  '.#*',
  '*.orig',
  '*.rej',
  'nohup.out',
  '*.pid',
];

/**
 * Writes the default excludes to the repository's `info/exclude`. Skips patterns that match a tracked file, because
 * some projects commit their `node_modules`. An agent can still add an excluded file with `git add --force`.
 */
export async function writeDefaultExcludes(
  gitDir: string,
  trackedFiles: readonly { readonly path: string }[],
  extraRules = '',
): Promise<void> {
  const patterns = listUntrackedPatterns(trackedFiles);
  mkdirSync(join(gitDir, 'info'), { recursive: true });
  // git matches a pattern that contains a slash only at the root. Add a wildcard prefix so that it matches at any
  // depth.
  const lines = patterns.map((pattern) => (pattern.includes('/') ? `**/${pattern}` : pattern));
  writeFileSync(join(gitDir, 'info', 'exclude'), `${lines.join('\n')}\n${extraRules}`);
}

const listUntrackedPatterns = memoize((trackedFiles: readonly { readonly path: string }[]) => {
  const lines = trackedFiles.map(({ path }) => path).join('\n');
  // A search for plain text is much faster, and rules out nearly all patterns.
  const isTracked = (pattern: string): boolean =>
    pattern.split('*').every((part) => lines.includes(part)) && patternToRegExp(pattern).test(lines);
  return defaultExcludes.filter((pattern) => !isTracked(pattern));
});

/** Returns a regex that finds a matching file or folder in a newline-separated list of paths. */
export const patternToRegExp = (pattern: string): RegExp =>
  new RegExp(`(?:^|/)${pattern.replaceAll('.', '\\.').replaceAll('*', '[^/\n]*')}(?:/|$)`, 'm');
