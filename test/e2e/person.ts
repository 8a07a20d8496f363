import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CliResult, type Env, runCli } from '../support/cli.ts';
import { git } from '../support/git/repository.ts';
import type { PeerProcess } from '../support/mesh.ts';
import { type Scene, slug } from './support.ts';

/** A person's clone of the scene's repository, whose origin is on GitHub. */
export function cloneIn(parent: string, scene: Scene, name = 'widgets'): string {
  git(parent, 'clone', '--quiet', scene.bare, name);
  const clone = join(parent, name);
  git(clone, 'remote', 'set-url', 'origin', `${scene.github.serverUrl}/${slug}.git`);
  return clone;
}

/** The person pushes the branch `lexer`, and opens a pull request for it. Returns its number. */
export function openOwnPull(clone: string, scene: Scene): number {
  git(clone, 'switch', '--quiet', '--create', 'lexer');
  git(clone, 'commit', '--quiet', '--allow-empty', '--message', 'Plan the lexer');
  git(clone, 'push', '--quiet', scene.bare, 'lexer');
  return scene.github.openPull({ title: 'A lexer', head: 'lexer', base: 'main' });
}

/** The person commits `lexer.txt` without a push, and leaves `parser.txt` uncommitted. Returns the clone. */
export function beginWork(clone: string): string {
  writeFileSync(join(clone, 'lexer.txt'), 'committed\n');
  git(clone, 'add', 'lexer.txt');
  git(clone, 'commit', '--quiet', '--message', 'Add the lexer');
  writeFileSync(join(clone, 'parser.txt'), 'begun\n');
  return clone;
}

/** Runs `peer` in a folder on that PC. @throws unless it succeeds. */
export const inClone =
  (peer: Pick<PeerProcess, 'env'>, cwd: string, env: Env = {}) =>
  async (...args: readonly string[]): Promise<CliResult> => {
    const result = await runCli(args, { ...peer.env, ...env }, { cwd });
    if (result.code !== 0) throw new Error(`peer ${args.join(' ')}: exit ${result.code}\n${result.stderr}`);
    return result;
  };

/** Commits schedules, as if that had happened at the time `at`. */
export function commitSchedules(clone: string, at: number, files: Readonly<Record<string, string>>): void {
  mkdirSync(join(clone, '.peer/schedules'), { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(clone, '.peer/schedules', name), text);
  git(clone, 'add', '--all');
  const identity = ['-c', 'user.name=Anna', '-c', 'user.email=anna@example.com'];
  const env = { PATH: process.env.PATH, GIT_COMMITTER_DATE: new Date(at).toISOString() };
  execFileSync('git', [...identity, 'commit', '--quiet', '--message', 'Add schedules'], { cwd: clone, env });
}
