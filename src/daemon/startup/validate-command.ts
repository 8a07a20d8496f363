import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, normalize, resolve } from 'node:path';
import { isFile, readFileHead } from '../../base/files/inspect.ts';
import { run } from '../../base/processes/run.ts';
import { git } from '../../git/git.ts';
import { acceptsCommandOption } from './start-options.ts';

/**
 * Matches a shell word without an assignment, quotes or globs. Such a word needs no expansion, apart from a leading
 * `~/`.
 */
const literalWordPattern = /^(?:~\/)?[\p{L}\p{M}\p{N}_./+@%:,-]+$/u;

interface AgentFlags {
  readonly executors?: readonly string[];
  readonly command?: string | null | undefined;
}

/**
 * Returns why the agent's command line cannot run. Returns null if the command looks runnable, is too complex to check,
 * or is not used by the configured executors. `cwd` is the folder in which the user entered the command.
 */
export async function findCommandProblem(
  { executors = ['auto'], command }: AgentFlags,
  cwd: string,
): Promise<string | null> {
  if (!acceptsCommandOption(executors)) return null;
  const [firstCommand = ''] = (command ?? '').trim().split(/[;&|<>()\n]/, 1);
  const [commandName = '', ...args] = firstCommand.split(/\s+/);
  if (!literalWordPattern.test(commandName)) return null;
  const problem = commandName.includes('/')
    ? await findFileProblem(commandName, cwd, findExecutableProblem)
    : await findPathLookupProblem(commandName);
  if (problem !== null || !interpreterPattern.test(basename(commandName))) return problem;
  const script = args.find((arg) => !arg.startsWith('-')) ?? '';
  return literalWordPattern.test(script)
    ? findFileProblem(script, cwd, (path) => findScriptProblem(path, commandName))
    : null;
}

/** Interpreters whose first argument is the agent's script. */
const interpreterPattern = /^(?:(?:ba|da|k|z)?sh|python[\d.]*|node|deno|bun|tsx|ruby|perl|php)$/;
const shellNamePattern = /sh$/;

async function findPathLookupProblem(commandName: string): Promise<string | null> {
  if (await canShellResolve(commandName)) return null;
  return `program ${commandName} not found on the PATH: check the command, or give the program's absolute path`;
}

async function findFileProblem(
  rawPath: string,
  cwd: string,
  checkAbsolutePath: (path: string) => Promise<string | null>,
): Promise<string | null> {
  const path = rawPath.replace(/^~(?=\/)/, homedir());
  if (path.startsWith('/')) return checkAbsolutePath(path);
  // The command runs in the task's clone. A relative path is fine if git tracks the file, because every clone then has
  // it.
  if (!(await isFile(resolve(cwd, path))) || (await isTrackedByGit(path, cwd))) return null;
  return `${rawPath} is relative to each task's clone, not to this folder: give the absolute path, ${resolve(cwd, path)}`;
}

async function findExecutableProblem(path: string): Promise<string | null> {
  if (!(await isFile(path))) return `program ${path} not found: check the command`;
  try {
    await access(path, constants.X_OK);
  } catch {
    return `${path} is not executable: run \`chmod +x ${path}\``;
  }
  const [, interpreter, argument] = /^#! *(\S+)(?: +(\S+))?/.exec(await readFileHead(path)) ?? [];
  if (interpreter === undefined) return null;
  if (await hasCrlf(path)) return crlfMessage(path);
  const requiredCommand = basename(interpreter) === 'env' && argument !== undefined ? argument : interpreter;
  if (requiredCommand.startsWith('-') || (await canShellResolve(requiredCommand))) return null;
  return `${path} needs ${requiredCommand}, which is not installed: install it, or correct the first line of the file`;
}

async function findScriptProblem(path: string, interpreter: string): Promise<string | null> {
  if (!(await isFile(path))) return `file ${path} not found: check the command`;
  return shellNamePattern.test(interpreter) && (await hasCrlf(path)) ? crlfMessage(path) : null;
}

const crlfMessage = (path: string): string =>
  `${path} has Windows line ends (CRLF), so it cannot run: save it with Unix line ends (LF)`;

const hasCrlf = async (path: string): Promise<boolean> => /^[^\n]*\r\n/.test(await readFileHead(path));

/** Whether the shell can resolve the word: as an executable on the PATH, a builtin, or a keyword such as `if`. */
async function canShellResolve(commandName: string): Promise<boolean> {
  const { failed } = await run('/bin/sh', ['-c', 'command -v "$1"', 'sh', commandName]);
  return !failed;
}

/** Whether git tracks the path. The path is relative to the repository root, because the agent's command runs there. */
async function isTrackedByGit(path: string, cwd: string): Promise<boolean> {
  try {
    await git(['ls-files', '--error-unmatch', '--', `:(top,literal)${normalize(path)}`], { cwd });
    return true;
  } catch {
    return false;
  }
}
