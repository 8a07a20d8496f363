import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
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
  const trackedLines = trackedFiles.map(({ path }) => path).join('\n');
  const patterns = defaultExcludes.filter((pattern) => !patternToRegExp(pattern).test(trackedLines));
  mkdirSync(join(gitDir, 'info'), { recursive: true });
  // git matches a pattern that contains a slash only at the root. Add a wildcard prefix so that it matches at any
  // depth.
  const lines = patterns.map((pattern) => (pattern.includes('/') ? `**/${pattern}` : pattern));
  writeFileSync(join(gitDir, 'info', 'exclude'), `${lines.join('\n')}\n${extraRules}`);
}

/** Returns a regex that finds a matching file or folder in a newline-separated list of paths. */
export const patternToRegExp = (pattern: string): RegExp =>
  new RegExp(`(?:^|/)${pattern.replaceAll('.', '\\.').replaceAll('*', '[^/\n]*')}(?:/|$)`, 'm');
