import { constants } from 'node:fs';
import { access, open, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, normalize, resolve } from 'node:path';
import { run } from '../base/run.ts';
import { git } from '../git/git.ts';
import { mayRunCommand } from './start-options.ts';

/** Matches a word that the shell takes literally, apart from a leading `~`: no assignment, quotes or globs. */
const literalWordPattern = /^(?:~\/)?[\p{L}\p{M}\p{N}_./+@%:,-]+$/u;

interface AgentFlags {
  readonly executors?: readonly string[];
  readonly command?: string | null | undefined;
}

/**
 * Returns why the agent's command line cannot run. Returns null if the command looks runnable, is too complex to check,
 * or is unused because another executor runs. `cwd` is the folder in which the user wrote the command.
 */
export async function findCommandProblem(
  { executors = ['auto'], command }: AgentFlags,
  cwd: string,
): Promise<string | null> {
  if (!mayRunCommand(executors)) return null;
  const [firstCommand = ''] = (command ?? '').trim().split(/[;&|<>()\n]/, 1);
  const [word = '', ...args] = firstCommand.split(/\s+/);
  if (!literalWordPattern.test(word)) return null;
  const problem = word.includes('/')
    ? await findFileProblem(word, cwd, findExecutableProblem)
    : await findPathLookupProblem(word);
  if (problem !== null || !interpreterPattern.test(basename(word))) return problem;
  const script = args.find((arg) => !arg.startsWith('-')) ?? '';
  return literalWordPattern.test(script) ? findFileProblem(script, cwd, (path) => findScriptProblem(path, word)) : null;
}

/** Interpreters whose first argument is the agent's script. */
const interpreterPattern = /^(?:(?:ba|da|k|z)?sh|python[\d.]*|node|deno|bun|tsx|ruby|perl|php)$/;
const shellPattern = /sh$/;

async function findPathLookupProblem(word: string): Promise<string | null> {
  if (await isKnownToShell(word)) return null;
  return `program ${word} not found on the PATH: check the command, or give the program's absolute path`;
}

async function findFileProblem(
  word: string,
  cwd: string,
  check: (path: string) => Promise<string | null>,
): Promise<string | null> {
  const path = word.replace(/^~(?=\/)/, homedir());
  if (path.startsWith('/')) return check(path);
  // A file that is committed to the repository exists in every clone.
  if (!(await isFile(resolve(cwd, path))) || (await isInRepository(path, cwd))) return null;
  return `${word} is relative to each task's clone, not to this folder: give the absolute path, ${resolve(cwd, path)}`;
}

async function findExecutableProblem(path: string): Promise<string | null> {
  if (!(await isFile(path))) return `program ${path} not found: check the command`;
  try {
    await access(path, constants.X_OK);
  } catch {
    return `${path} is not executable: run \`chmod +x ${path}\``;
  }
  const [, interpreter, argument] = /^#! *(\S+)(?: +(\S+))?/.exec(await readHead(path)) ?? [];
  if (interpreter === undefined) return null;
  if (await hasCrlf(path)) return crlfMessage(path);
  const requiredCommand = basename(interpreter) === 'env' && argument !== undefined ? argument : interpreter;
  if (requiredCommand.startsWith('-') || (await isKnownToShell(requiredCommand))) return null;
  return `${path} needs ${requiredCommand}, which is not installed: install it, or correct the first line of the file`;
}

async function findScriptProblem(path: string, interpreter: string): Promise<string | null> {
  if (!(await isFile(path))) return `file ${path} not found: check the command`;
  return shellPattern.test(interpreter) && (await hasCrlf(path)) ? crlfMessage(path) : null;
}

const crlfMessage = (path: string): string =>
  `${path} has Windows line ends (CRLF), so it cannot run: save it with Unix line ends (LF)`;

const hasCrlf = async (path: string): Promise<boolean> => /^[^\n]*\r\n/.test(await readHead(path));

async function readHead(path: string): Promise<string> {
  const file = await open(path).catch(() => null);
  if (file === null) return '';
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(1_000), 0, 1_000, 0);
    return buffer.toString('latin1', 0, bytesRead);
  } finally {
    await file.close();
  }
}

/** Whether the shell can resolve the word: as an executable on the PATH, a builtin, or a keyword such as `if`. */
async function isKnownToShell(word: string): Promise<boolean> {
  const { failed } = await run('/bin/sh', ['-c', 'command -v "$1"', 'sh', word]);
  return !failed;
}

/** Whether git tracks this path, taken relative to the repository root, where the command runs. */
async function isInRepository(path: string, cwd: string): Promise<boolean> {
  try {
    await git(['ls-files', '--error-unmatch', '--', `:(top,literal)${normalize(path)}`], { cwd });
    return true;
  } catch {
    return false;
  }
}

async function isFile(path: string): Promise<boolean> {
  const stats = await stat(path).catch(() => null);
  return stats?.isFile() === true;
}
