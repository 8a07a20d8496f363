/**
 * Runs the slow and end-to-end tests of the folders that have changed since a commit, and the slow tests that import a
 * changed file: `npm run test:changed -- main`. Uncommitted changes count too.
 * Further arguments go to Vitest, and `--list` only prints the files.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { selectAffected } from '../test/support/vitest/affected.ts';
import { withImporters } from '../test/support/vitest/importers.ts';
import { e2eTests, projectRoot, slowTests } from '../test/support/vitest/tags.ts';

const git = (...args: readonly string[]): readonly string[] =>
  execFileSync('git', args, { cwd: projectRoot, encoding: 'utf8' }).split('\0');

/** Imports within `src/` are not followed, because nearly every test reaches most of the sources that way. */
function selectImporting(changed: readonly string[]): readonly string[] {
  const files = globSync('{test,scripts}/**/*.ts', { cwd: projectRoot });
  const sources = new Map(files.map((file) => [file, readFileSync(join(projectRoot, file), 'utf8')]));
  const reached = withImporters(changed, sources);
  return slowTests.filter((test) => reached.has(test));
}

function main([commit, ...rest]: readonly string[]): number {
  const isCommit = (name: string) => spawnSync('git', ['cat-file', '-e', `${name}^{commit}`]).status === 0;
  if (commit === undefined || commit.startsWith('-') || !isCommit(commit)) {
    console.error('usage: npm run test:changed -- COMMIT [--list] [options of vitest]');
    return 2;
  }
  const changed = [
    ...git('diff', '-z', '--name-only', '--no-renames', '--merge-base', commit, '--'),
    ...git('ls-files', '-z', '--others', '--exclude-standard'),
  ];
  const files = selectAffected([...changed, ...selectImporting(changed)], [...slowTests, ...e2eTests]);
  if (files.length === 0) console.error(`No change since ${commit} affects a slow test.`);
  else if (rest.includes('--list')) console.log(files.join('\n'));
  else {
    const args = ['vitest', 'run', '--project', 'slow', '--project', 'e2e', ...files, ...rest];
    return spawnSync('npx', args, { cwd: projectRoot, stdio: 'inherit' }).status ?? 1;
  }
  return 0;
}

process.exitCode = main(process.argv.slice(2));
