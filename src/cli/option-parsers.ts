import { InvalidArgumentError } from 'commander';
import { sanitizeLine } from '../base/console-text.ts';
import { invalidDurationMessage, parseDurationMs } from '../base/duration.ts';
import { invalidFolderMessage, parseSubfolder } from '../base/files/subfolder.ts';
import { clip } from '../base/lines.ts';
import { parseUsd } from '../base/user-input/amount.ts';
import { parseList } from '../base/user-input/list.ts';
import { cleanPastedText, parseReference } from '../base/user-input/reference.ts';
import { parseHttpAddress } from '../peer/home/address.ts';
import { type ExecutorSetting, Executors, NamedExecutors } from '../peer/home/choices.ts';
import { Limits } from '../protocol/values/limits.ts';
import { modelNameHint, modelPattern, namePattern, specialtyPattern } from '../protocol/values/names.ts';

/**
 * Parsers for CLI option values. Each returns the parsed value, or throws an error that describes the expected format.
 */

/** Creates a parser that throws an error with `errorMessage` when `parse` returns null. */
const createParser =
  <T>(errorMessage: string, parse: (text: string) => T | null) =>
  (text: string): T => {
    const value = parse(text);
    if (value === null) throw new InvalidArgumentError(errorMessage);
    return value;
  };

/** Parses a list of specialties. Merges the lists of a repeated option. */
export function parseSpecialties(text: string, previous: readonly string[] = []): readonly string[] {
  const list = [...new Set([...previous, ...parseList(text.toLowerCase(), { spaces: true })])];
  const invalidName = list.find((name) => !specialtyPattern.test(name));
  if (list.length === 0 || invalidName !== undefined) {
    const prefix =
      invalidName === undefined || list.length === 1
        ? ''
        : `'${clip(sanitizeLine(invalidName), 60)}' is not a specialty, `;
    throw new InvalidArgumentError(
      `${prefix}expected names of up to 40 lowercase letters, digits and dashes, separated by commas, such as backend,testing`,
    );
  }
  if (list.length > Limits.specialties) {
    throw new InvalidArgumentError(`at most ${Limits.specialties} specialties allowed, got ${list.length}`);
  }
  return list;
}

export const parseCapacity = createParser('expected a whole number from 0 to 1000', (text) =>
  /^\s*\d+\s*$/.test(text) && Number(text) <= 1_000 ? Number(text) : null,
);

export const parseHttpEndpoint = createParser(
  'expected an address such as 127.0.0.1:8080, or a port',
  parseHttpAddress,
);

export function parseDisplayName(text: string): string {
  if (text === '' || text.length > 100) throw new InvalidArgumentError(formatLengthError(text, 100));
  if (!namePattern.test(text))
    throw new InvalidArgumentError('expected a name without control or invisible characters');
  return text;
}

/** Parses a comma-separated list. Items may contain spaces, as labels do. */
export const parseCommaList = (text: string, previous: readonly string[] = []): readonly string[] => [
  ...previous,
  ...parseList(text),
];

/** Parses a list that is separated by commas or spaces. */
export const parseWordList = (text: string, previous: readonly string[] = []): readonly string[] => [
  ...previous,
  ...parseList(text, { spaces: true }),
];

/** Collects the values of a repeatable option. */
export const collectRepeated = (text: string, previous: readonly string[] = []): readonly string[] => [
  ...previous,
  text,
];

/** Parses a duration such as `90s`, `30m` or `2h` to milliseconds. */
export const parseDurationOption = createParser(invalidDurationMessage, parseDurationMs);

export const parseUsdOption = createParser('expected an amount in US dollars above 0, such as 2.50', (text) => {
  const usd = parseUsd(text);
  return usd !== null && usd > 0 && usd <= Limits.sumUsd ? usd : null;
});

/** Help text of the task argument, shared by all commands that take one. */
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

/** Collects the references of a variadic task argument. */
export const collectTaskReferences = (text: string, previous: readonly string[] = []): readonly string[] => [
  ...previous,
  parseTaskReference(text),
];

export const parseAttemptNumber = createParser('expected the number of an attempt, from 1', (text) =>
  /^[1-9]\d{0,8}$/.test(text) ? Number(text) : null,
);

export const parseDayCount = createParser('expected a number of days from 1 to 366', (text) =>
  /^[1-9]\d{0,2}$/.test(text) && Number(text) <= 366 ? Number(text) : null,
);

export const parseMonth = createParser('expected a month such as 2026-03', (text) =>
  /^20\d\d-(?:0[1-9]|1[0-2])$/.test(text) ? text : null,
);

/**
 * Creates a parser that accepts one of `words`. Shell completion reads the choices from the parser's `words` property.
 */
export const createChoiceParser = <const Word extends string>(words: readonly Word[]) =>
  Object.assign(
    createParser(
      `expected one of ${words.join(', ')}`,
      (text) => words.find((word) => word === text.trim().toLowerCase()) ?? null,
    ),
    { words },
  );

export const executorsHelp = `what runs the agent: ${Executors.join(', ')} (default: auto); several, such as claude-code,anthropic, take turns when one reaches its usage limit`;

/** Parses one executor, or several in order of preference. */
export const parseExecutorList = Object.assign(
  (text: string): readonly ExecutorSetting[] => {
    const names = parseList(text, { spaces: true });
    if (names.length === 0) return [createChoiceParser(Executors)(text)];
    return names.map((name) =>
      names.length === 1 ? createChoiceParser(Executors)(name) : createChoiceParser(NamedExecutors)(name),
    );
  },
  { words: Executors },
);

/** Parses the path of a folder inside the repository. */
export const parseSubfolderOption = createParser(invalidFolderMessage, parseSubfolder);

const formatLengthError = (text: string, maxLength: number): string =>
  `expected 1 to ${maxLength} characters${text.length > maxLength ? `, got ${text.length}` : ''}`;

export const parseModelName = createParser(`expected ${modelNameHint}`, (text) =>
  modelPattern.test(text) ? text : null,
);

/** Creates a parser for non-blank text of at most `maxLength` characters. */
export const createTextParser =
  (maxLength: number) =>
  (text: string): string => {
    if (text.trim() === '' || text.length > maxLength)
      throw new InvalidArgumentError(formatLengthError(text, maxLength));
    return text;
  };
