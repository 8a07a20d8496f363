import { resolve } from 'node:path';
import { usageError } from '../base/exit.ts';
import { listIn } from '../base/typed/list.ts';
import { referenceIn } from '../base/typed/reference.ts';
import { placeText, readText, TextError, textFrom } from '../base/typed/text-file.ts';
import { type TaskOptions, type Wanted, wantedIssue, wantedPrompt } from '../daemon/requests/draft.ts';
import { Limits } from '../protocol/values/limits.ts';
import type { Context } from './context.ts';

/** The flags of `peer submit`. */
export interface SubmitFlags extends TaskOptions {
  /** Each issue, prompt and file becomes a separate task. */
  readonly issue?: readonly string[];
  readonly prompt?: readonly string[];
  readonly file?: readonly string[];
  readonly here?: boolean;
  /** True without an id. */
  readonly session?: string | true;
  readonly follow?: boolean;
  readonly json?: boolean;
}

/** @throws CliError, RepositoryError for invalid or conflicting flags. */
export async function wantedBy(context: Context, flags: SubmitFlags): Promise<readonly Wanted[]> {
  const { issue = [], file = [], here, session } = flags;
  if (session !== undefined && here !== true)
    throw usageError('--session needs --here: a conversation goes with its work');
  const isTold = session === undefined || issue.length + file.length > 0;
  const prompt = flags.prompt ?? (isTold ? [] : ['Finish the work of this conversation']);
  const given = [issue, prompt, file].filter(({ length }) => length > 0);
  if (given.length === 0) {
    throw usageError('say what to do: give an issue, --prompt or --file, such as `peer submit 7`');
  }
  if (prompt.length > 0 && issue.some((text) => !/\d/.test(text))) {
    throw usageError("put the whole prompt in quotes, such as --prompt 'Fix the typo'");
  }
  if (given.length > 1) throw usageError('give only one of issues, --prompt and --file');
  const wanted: Wanted[] = [];
  for (const text of issue.flatMap(separated)) wanted.push(await wantedIssue(context, text, flags));
  for (const text of prompt)
    wanted.push(await wantedPrompt(context, text === '-' ? await readPrompt(context, text) : text, flags));
  for (const path of file) wanted.push(await wantedPrompt(context, await readPrompt(context, path), flags));
  if (here === true && wanted.length > 1)
    throw usageError('--here hands your work to one task: give one issue or prompt');
  return wanted;
}

/** `21,22` names two issues, as do `acme/widgets#21,22` and a list with the lines `1. #21` and `2. #22`. */
export function separated(text: string): readonly string[] {
  const items = listIn(text.replaceAll(/^\s*(?:[-*•]|\d+[.)])\s+(?=\D)/gm, ''), { spaces: true });
  if (items.length === 0 || !items.every((item) => referenceIn(item)?.number != null)) return [text];
  let repository = '';
  return items.map((item) => {
    const { owner, name, number } = referenceIn(item) ?? {};
    if (owner != null) repository = `${owner}/${name}`;
    return name == null && repository !== '' ? `${repository}#${number}` : item;
  });
}

/** Reads a prompt from a file, or from standard input if it is `-`. */
export async function readPrompt(context: Context, file: string): Promise<string> {
  const source = file === '-' ? 'standard input' : file;
  const limit = Limits.prompt;
  try {
    const { text, doubt } = await (file === '-'
      ? textFrom(context.input(), limit)
      : readText(resolve(context.cwd, file), { limit, mayBePipe: true }));
    if (doubt !== null) context.err(`note: ${source} is ${doubt}`);
    return text;
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    throw usageError(`cannot read ${placeText(source, error.line)}: ${error.message}`);
  }
}
