import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * Patterns of tool-specific files that the tool can regenerate. These files are never part of an agent's work, in any
 * project. Other files are excluded only with evidence: see `generated.ts` and `leftovers.ts`.
 */
export const defaultExcludes: readonly string[] = [
  // Installed packages, and caches of compilers and test runners.
  'node_modules',
  '.venv',
  '__pycache__',
  '*.pyc',
  '.tox',
  '.*cache',
  '.nyc_output',
  '.coverage',
  '.hypothesis',
  // Created by our setup step (see `src/project/ecosystems`). Not every project ignores these paths.
  '.bundle',
  'vendor/bundle',
  '*.egg-info',
  '.next',
  '.nuxt',
  '.turbo',
  '.gradle',
  '.terraform',
  '.ipynb_checkpoints',
  '*.tsbuildinfo',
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
 * Writes the default excludes to the repository's `info/exclude`. Skips patterns that match a `tracked` file, because
 * some projects commit their `node_modules`. An agent can still add an excluded file with `git add --force`.
 */
export async function writeDefaultExcludes(gitDir: string, tracked: readonly string[], extraRules = ''): Promise<void> {
  const trackedLines = tracked.join('\n');
  const patterns = defaultExcludes.filter((pattern) => !patternToRegExp(pattern).test(trackedLines));
  await mkdir(join(gitDir, 'info'), { recursive: true });
  // git anchors a pattern with a slash to the root. The prefix makes it match at any depth.
  const lines = patterns.map((pattern) => (pattern.includes('/') ? `**/${pattern}` : pattern));
  await writeFile(join(gitDir, 'info', 'exclude'), `${lines.join('\n')}\n${extraRules}`);
}

/** Returns a regex that finds a matching file or folder in a newline-separated list of paths. */
const patternToRegExp = (pattern: string): RegExp =>
  new RegExp(`(?:^|/)${pattern.replaceAll('.', '\\.').replaceAll('*', '[^/\n]*')}(?:/|$)`, 'm');
