import { resolve } from 'node:path';
import { usageError } from '../base/exit.ts';
import { parseList } from '../base/user-input/list.ts';
import { parseReference } from '../base/user-input/reference.ts';
import { formatFileLocation, readText, readTextStream, TextError } from '../base/user-input/text-file.ts';
import {
  createIssueRequest,
  createPromptRequest,
  resolveRepository,
  type SubmitRequest,
  type TaskOptions,
} from '../daemon/requests/draft.ts';
import type { Repository } from '../protocol/task/repository.ts';
import { Limits } from '../protocol/values/limits.ts';
import type { Context } from './context.ts';

export interface SubmitFlags extends TaskOptions {
  /** Each issue, prompt and file becomes a separate task. */
  readonly issue?: readonly string[];
  readonly prompt?: readonly string[];
  readonly file?: readonly string[];
  /** `--here`: send the current clone's unpushed commits and uncommitted changes with the task. */
  readonly here?: boolean;
  /**
   * `--session`: the id of a Claude Code or Codex conversation to send with the task, or true for the latest
   * conversation.
   */
  readonly session?: string | true;
  /** `--with`: the other repositories that the agent and the checks may read. */
  readonly with?: readonly string[];
  readonly follow?: boolean;
  readonly json?: boolean;
}

/**
 * Converts the flags of `peer submit` into one request per task. With `--session` and no issue, prompt or file, uses a
 * default prompt.
 * @throws CliError or RepositoryError for invalid or conflicting flags.
 */
export async function parseSubmitFlags(context: Context, flags: SubmitFlags): Promise<readonly SubmitRequest[]> {
  const { issue: issues = [], file: files = [], here, session } = flags;
  if (session !== undefined && here !== true)
    throw usageError('--session needs --here, because a conversation is sent together with the work in this clone');
  const hasOnlySession = session !== undefined && issues.length + files.length === 0;
  const prompts = flags.prompt ?? (hasOnlySession ? ['Finish the work of this conversation'] : []);
  const nonEmptySources = [issues, prompts, files].filter(({ length }) => length > 0);
  if (nonEmptySources.length === 0) {
    throw usageError('say what to do: give an issue, --prompt or --file, such as `peer submit 7`');
  }
  if (prompts.length > 0 && issues.some((text) => !/\d/.test(text))) {
    throw usageError("put the whole prompt in quotes, such as --prompt 'Fix the typo'");
  }
  if (nonEmptySources.length > 1) throw usageError('give only one of issues, --prompt and --file');
  const requests: SubmitRequest[] = [];
  let repository: Promise<Repository> | undefined;
  const resolveOnce: typeof resolveRepository = (...args) => (repository ??= resolveRepository(...args));
  for (const text of issues.flatMap(splitIssueList))
    requests.push(await createIssueRequest(context, text, flags, resolveOnce));
  for (const text of prompts)
    requests.push(await createPromptRequest(context, text === '-' ? await readPrompt(context, text) : text, flags));
  for (const path of files) requests.push(await createPromptRequest(context, await readPrompt(context, path), flags));
  if (here === true && requests.length > 1)
    throw usageError('--here hands your work to one task: give one issue or prompt');
  return requests;
}

/**
 * Splits a list of issue references, such as `21,22`, `acme/widgets#21,22` or the lines `1. #21` and `2. #22`. Returns
 * any other text as a single item.
 */
export function splitIssueList(text: string): readonly string[] {
  const items = parseList(text.replaceAll(/^\s*(?:[-*•]|\d+[.)])\s+(?=\D)/gm, ''), { spaces: true });
  if (items.length === 0 || !items.every((item) => parseReference(item)?.number != null)) return [text];
  let repository = '';
  return items.map((item) => {
    const { owner, name, number } = parseReference(item) ?? {};
    if (owner != null) repository = `${owner}/${name}`;
    return name == null && repository !== '' ? `${repository}#${number}` : item;
  });
}

/** Reads a prompt from a file, or from stdin if `file` is `-`. */
export async function readPrompt(context: Context, file: string): Promise<string> {
  const source = file === '-' ? 'standard input' : file;
  const maxBytes = Limits.prompt;
  try {
    return await (file === '-'
      ? readTextStream(context.input(), { maxBytes })
      : readText(resolve(context.cwd, file), { maxBytes, allowsPipe: true }));
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    throw usageError(`cannot read ${formatFileLocation(source, error.line)}: ${error.message}`);
  }
}
