import { constants } from 'node:fs';
import { access, open, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, normalize, resolve } from 'node:path';
import { run } from '../base/run.ts';
import { git } from '../git/git.ts';
import { mayRunCommand } from './start-options.ts';

/** A word that the shell does not change, except for a leading `~`: no assignment, quotes or patterns. */
const plainWord = /^(?:~\/)?[\p{L}\p{M}\p{N}_./+@%:,-]+$/u;

interface AgentFlags {
  readonly executors?: readonly string[];
  readonly command?: string | null | undefined;
}

/**
 * Says why the agent's command line cannot run. Null if its first word names a program or is too complex to check, or
 * if another executor runs. `cwd` is the folder in which the user wrote the command.
 */
export async function commandTrouble(
  { executors = ['auto'], command }: AgentFlags,
  cwd: string,
): Promise<string | null> {
  if (!mayRunCommand(executors)) return null;
  const [first = ''] = (command ?? '').trim().split(/[;&|<>()\n]/, 1);
  const [word = '', ...rest] = first.split(/\s+/);
  if (!plainWord.test(word)) return null;
  const trouble = word.includes('/') ? await troubleWithFile(word, cwd, troubleAt) : await troubleOnPath(word);
  if (trouble !== null || !interpreters.test(basename(word))) return trouble;
  const script = rest.find((one) => !one.startsWith('-')) ?? '';
  return plainWord.test(script) ? troubleWithFile(script, cwd, (path) => troubleWithScript(path, word)) : null;
}

/** Programs whose first argument is the agent's script. */
const interpreters = /^(?:(?:ba|da|k|z)?sh|python[\d.]*|node|deno|bun|tsx|ruby|perl|php)$/;
const shells = /sh$/;

async function troubleOnPath(word: string): Promise<string | null> {
  if (await isKnownToShell(word)) return null;
  return `program ${word} not found on the PATH: check the command, or give the program's absolute path`;
}

async function troubleWithFile(
  word: string,
  cwd: string,
  check: (path: string) => Promise<string | null>,
): Promise<string | null> {
  const path = word.replace(/^~(?=\/)/, homedir());
  if (path.startsWith('/')) return check(path);
  // A program that is committed to the repository is in every clone.
  if (!(await isFile(resolve(cwd, path))) || (await isInRepository(path, cwd))) return null;
  return `${word} is relative to each task's clone, not to this folder: give the absolute path, ${resolve(cwd, path)}`;
}

async function troubleAt(path: string): Promise<string | null> {
  if (!(await isFile(path))) return `program ${path} not found: check the command`;
  try {
    await access(path, constants.X_OK);
  } catch {
    return `${path} is not executable: run \`chmod +x ${path}\``;
  }
  const [, interpreter, argument] = /^#! *(\S+)(?: +(\S+))?/.exec(await beginningOf(path)) ?? [];
  if (interpreter === undefined) return null;
  if (await hasWindowsLines(path)) return windowsLines(path);
  const needed = basename(interpreter) === 'env' && argument !== undefined ? argument : interpreter;
  if (needed.startsWith('-') || (await isKnownToShell(needed))) return null;
  return `${path} needs ${needed}, which is not installed: install it, or correct the first line of the file`;
}

async function troubleWithScript(path: string, interpreter: string): Promise<string | null> {
  if (!(await isFile(path))) return `file ${path} not found: check the command`;
  return shells.test(interpreter) && (await hasWindowsLines(path)) ? windowsLines(path) : null;
}

const windowsLines = (path: string): string =>
  `${path} has Windows line ends (CRLF), so it cannot run: save it with Unix line ends (LF)`;

const hasWindowsLines = async (path: string): Promise<boolean> => /^[^\n]*\r\n/.test(await beginningOf(path));

async function beginningOf(path: string): Promise<string> {
  const file = await open(path).catch(() => null);
  if (file === null) return '';
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(1_000), 0, 1_000, 0);
    return buffer.toString('latin1', 0, bytesRead);
  } finally {
    await file.close();
  }
}

/** Whether the shell knows the word: as a program on the PATH, a builtin, or a keyword such as `if`. */
async function isKnownToShell(word: string): Promise<boolean> {
  const { failed } = await run('/bin/sh', ['-c', 'command -v "$1"', 'sh', word]);
  return !failed;
}

/** Whether git tracks this path relative to the top folder, where the command runs. */
async function isInRepository(path: string, cwd: string): Promise<boolean> {
  try {
    await git(['ls-files', '--error-unmatch', '--', `:(top,literal)${normalize(path)}`], { cwd });
    return true;
  } catch {
    return false;
  }
}

async function isFile(path: string): Promise<boolean> {
  const found = await stat(path).catch(() => null);
  return found?.isFile() === true;
}
