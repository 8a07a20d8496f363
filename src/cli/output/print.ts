import type { Context } from '../context.ts';
import type { JsonOutput } from './json-output.ts';
import { wrapLines } from './table.ts';

/** Prints a command's result: `data` as JSON with `--json`, otherwise `text`. */
export const print = <Command extends keyof JsonOutput>(
  { out, columns }: Context,
  json: boolean | undefined,
  data: JsonOutput[Command],
  text: string,
): void => out(json === true ? JSON.stringify(data) : wrapLines(text, columns));
