import { InvalidArgumentError } from 'commander';
import { invalidFolderMessage, parseSubfolder } from '../base/files/subfolder.ts';
import { parseList } from '../base/user-input/list.ts';
import { cleanPastedText, parseReference } from '../base/user-input/reference.ts';
import { createParser } from '../peer/home/settings/flag-parsers.ts';
import { Limits } from '../protocol/values/limits.ts';
import { modelNameHint, modelPattern } from '../protocol/values/names.ts';
import { correctModelName } from '../view/text/models/misspelt-model.ts';

/**
 * Parsers for CLI option values. Each returns the parsed value, or throws an error that describes the expected format.
 */

/** Parses a comma-separated list. Items may contain spaces, as labels do. */
export const parseCommaList = (text: string, previous: readonly string[] = []): readonly string[] => [
  ...previous,
  ...parseList(text),
];

export const collectRepeated = (text: string, previous: readonly string[] = []): readonly string[] => [
  ...previous,
  text,
];

export const taskArgumentHelp =
  'an issue or pull request (7, acme/shop#7 or a URL), or the beginning of a task id (3f9a)';

/**
 * Parses a task reference. Turns `#7` into `7`, because the result appears in suggested shell commands, where `#`
 * starts a comment.
 */
export const parseTaskReference = createParser(
  'expected an issue such as 7 or acme/shop#7, a URL, or the beginning of a task id: `peer tasks` lists them',
  (text) => {
    const id = cleanPastedText(text).toLowerCase();
    if (/^[0-9a-f]{1,64}$/.test(id)) return id;
    const { owner, name, number = null } = parseReference(text) ?? {};
    if (number === null) return null;
    return name == null ? `${number}` : `${owner == null ? '' : `${owner}/`}${name}#${number}`;
  },
);

export const collectTaskReferences = (text: string, previous: readonly string[] = []): readonly string[] => [
  ...previous,
  parseTaskReference(text),
];

/** Splits `21@cc4515a` into the task's reference and the beginning of a commit's id. */
export function splitCommit(text: string): { readonly reference: string; readonly commit: string | null } {
  const [, reference = text, commit = null] = /^(.+)@([^@/]*)$/.exec(text) ?? [];
  return { reference, commit };
}

const parseCommitPrefix = createParser(
  'expected at least 7 digits of a commit after the @, as in 21@cc4515a',
  (text) => (/^[0-9a-f]{7,64}$/i.test(text) ? text.toLowerCase() : null),
);

/** Like `collectTaskReferences`, but each reference may name a commit. */
export function collectResultReferences(text: string, previous: readonly string[] = []): readonly string[] {
  const { reference, commit } = splitCommit(text);
  return [...previous, `${parseTaskReference(reference)}${commit === null ? '' : `@${parseCommitPrefix(commit)}`}`];
}

export const parseAttemptNumber = createParser('expected the number of an attempt, from 1', (text) =>
  /^[1-9]\d{0,8}$/.test(text) ? Number(text) : null,
);

export const parseDayCount = createParser('expected a number of days from 1 to 366', (text) =>
  /^[1-9]\d{0,2}$/.test(text) && Number(text) <= 366 ? Number(text) : null,
);

export const parseMaxOpen = createParser(`expected a whole number from 0 (no limit) to ${Limits.maxOpen}`, (text) =>
  /^\d{1,3}$/.test(text) && Number(text) <= Limits.maxOpen ? Number(text) : null,
);

export const parseMonth = createParser('expected a month such as 2026-03', (text) =>
  /^20\d\d-(?:0[1-9]|1[0-2])$/.test(text) ? text : null,
);

/** Parses the path of a folder inside the repository. */
export const parseSubfolderOption = createParser(invalidFolderMessage, parseSubfolder);

export function parseModelName(text: string): string {
  if (!modelPattern.test(text)) throw new InvalidArgumentError(`expected ${modelNameHint}`);
  const meant = correctModelName(text);
  if (meant !== null) throw new InvalidArgumentError(`did you mean ${meant}?`);
  return text;
}

export const withOption = [
  '--with <repository>',
  'let the agent and the checks read another repository, at ../NAME; can be given up to four times',
  // After `--no-with`, the earlier value is false.
  (text: string, previous?: readonly string[] | false) => parseCommaList(text, previous || []),
] as const;
