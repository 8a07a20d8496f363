import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { fromTemplate } from './template.ts';

const isolated = {
  PATH: process.env.PATH,
  HOME: tmpdir(),
  GIT_CONFIG_NOSYSTEM: '1',
  GIT_CONFIG_GLOBAL: '/dev/null',
  GIT_AUTHOR_NAME: 'Somebody',
  GIT_AUTHOR_EMAIL: 'somebody@example.test',
  GIT_COMMITTER_NAME: 'Somebody',
  GIT_COMMITTER_EMAIL: 'somebody@example.test',
};

/** Runs git without any configuration of this machine. */
export const git = (folder: string, ...args: readonly string[]): string =>
  execFileSync('git', args, {
    cwd: folder,
    env: isolated,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
  }).trim();

/** Creates a bare repository whose `main` contains the files. */
export function makeBareRepository(folder: string, files: Readonly<Record<string, string>>): string {
  const [parent, name] = [dirname(folder), basename(folder)];
  fromTemplate(`bare ${name}: ${JSON.stringify(files)}`, parent, [name], () => cloneOf(files, folder));
  return folder;
}

function cloneOf(files: Readonly<Record<string, string>>, bare: string): void {
  const work = mkdtempSync(join(tmpdir(), 'files-'));
  git(work, 'init', '--quiet', '--initial-branch=main');
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(work, path)), { recursive: true });
    writeFileSync(join(work, path), text);
  }
  git(work, 'add', '--all');
  git(work, 'commit', '--quiet', '--message', 'The beginning');
  git(dirname(bare), 'clone', '--quiet', '--bare', work, bare);
  rmSync(work, { recursive: true });
}

/** The branches by name, each with its commit. */
export function branchesOf(bare: string): Readonly<Record<string, string>> {
  const lines = git(bare, 'for-each-ref', '--format=%(refname:short) %(objectname)', 'refs/heads').split('\n');
  return Object.fromEntries(lines.filter((line) => line !== '').map((line) => line.split(' ') as [string, string]));
}

/** Adds a commit to a branch of a bare repository, and returns its id. A file whose text is null is deleted. */
export function commitFiles(
  bare: string,
  branch: string,
  files: Readonly<Record<string, string | null>>,
  parents: readonly string[] = [branch],
): string {
  const data = (text: string): string => `data ${Buffer.byteLength(text)}\n${text}`;
  const commands = [
    `commit refs/heads/${branch}`,
    'mark :1',
    `committer ${isolated.GIT_COMMITTER_NAME} <${isolated.GIT_COMMITTER_EMAIL}> now`,
    data('Edit\n'),
    ...parents.map((parent, index) => `${index === 0 ? 'from' : 'merge'} ${parent}^0`),
    ...Object.entries(files).map(([path, text]) =>
      text === null ? `D ${path}` : `M 100644 inline ${path}\n${data(text)}`,
    ),
    '',
    'get-mark :1\n',
  ];
  // One command does the work of six, and tests make hundreds of commits.
  const args = ['fast-import', '--quiet', '--force', '--date-format=now'];
  return execFileSync('git', args, { cwd: bare, env: isolated, input: commands.join('\n'), encoding: 'utf8' }).trim();
}
