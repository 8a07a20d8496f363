import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * Names that only one tool gives, to files that it can make again. They are never an agent's work, in any project.
 * Other files need evidence: see `generated.ts` and `leftovers.ts`.
 */
export const neverWork: readonly string[] = [
  // What package managers install, and compilers and test runners keep.
  ...['node_modules', '.venv', '__pycache__', '*.pyc', '.tox', '.*cache', '.nyc_output', '.coverage', '.hypothesis'],
  // Our own setup makes these (see `src/project/ecosystems`), and not every project ignores them.
  ...['.bundle', 'vendor/bundle', '*.egg-info'],
  ...['.next', '.nuxt', '.turbo', '.gradle', '.terraform', '.ipynb_checkpoints', '*.tsbuildinfo'],
  // What agents keep for themselves.
  ...['.aider.*history*', '.aider.tags*', '.claude/worktrees', '.claude/settings.local.json', '.playwright-mcp'],
  '.pi-subagents',
  // What systems, editors and running programs leave.
  ...['.DS_Store', 'Thumbs.db', '*.swp', '*~', '.#*', '*.orig', '*.rej', 'nohup.out', '*.pid'],
];

/**
 * Makes git ignore these files in a repository, even without a rule in `.gitignore`. Some projects commit their
 * `node_modules`, so patterns that match `tracked` files do not apply. An agent can add such a file with `git add --force`.
 */
export async function ignoreNeverWork(gitDir: string, tracked: readonly string[], more = ''): Promise<void> {
  const text = tracked.join('\n');
  const patterns = neverWork.filter((pattern) => !matcherOf(pattern).test(text));
  await mkdir(join(gitDir, 'info'), { recursive: true });
  // A pattern with a slash applies only to the root, unless it begins like this.
  const lines = patterns.map((pattern) => (pattern.includes('/') ? `**/${pattern}` : pattern));
  await writeFile(join(gitDir, 'info', 'exclude'), `${lines.join('\n')}\n${more}`);
}

/** Finds a file or folder with that name in a list of paths, one on each line. */
const matcherOf = (pattern: string): RegExp =>
  new RegExp(`(?:^|/)${pattern.replaceAll('.', '\\.').replaceAll('*', '[^/\n]*')}(?:/|$)`, 'm');
