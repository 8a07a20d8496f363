import { InvalidArgumentError } from 'commander';
import { AgentNames } from '../../../base/agents/profiles.ts';
import { sanitizeLine } from '../../../base/console-text.ts';
import { invalidDurationMessage, parseDurationMs } from '../../../base/duration.ts';
import { clip } from '../../../base/lines.ts';
import { parseUsd } from '../../../base/user-input/amount.ts';
import { parseList } from '../../../base/user-input/list.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { namePattern, specialtyPattern } from '../../../protocol/values/names.ts';
import { parseHttpAddress } from '../address.ts';
import { type ExecutorSetting, Executors } from '../choices.ts';

/** Creates a parser that throws an error with `errorMessage` when `parse` returns null. */
export const createParser =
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

export const parseWordList = (text: string, previous: readonly string[] = []): readonly string[] => [
  ...previous,
  ...parseList(text, { spaces: true }),
];

/** Parses a duration such as `90s`, `30m` or `2h` to milliseconds. */
export const parseDurationOption = createParser(invalidDurationMessage, parseDurationMs);

export const parseUsdOption = createParser('expected an amount in US dollars above 0, such as 2.50', (text) => {
  const usd = parseUsd(text);
  return usd !== null && usd > 0 && usd <= Limits.sumUsd ? usd : null;
});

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

/** Parses one executor, or several in order of preference. */
export const parseExecutorList = Object.assign(
  (text: string): readonly ExecutorSetting[] => {
    const names = parseList(text, { spaces: true });
    if (names.length === 0) return [createChoiceParser(Executors)(text)];
    return names.map((name) =>
      names.length === 1 ? createChoiceParser(Executors)(name) : createChoiceParser(AgentNames)(name),
    );
  },
  { words: Executors },
);

/** Creates a parser for non-blank text of at most `maxLength` characters. */
export const createTextParser =
  (maxLength: number) =>
  (text: string): string => {
    if (text.trim() === '' || text.length > maxLength)
      throw new InvalidArgumentError(formatLengthError(text, maxLength));
    return text;
  };

const formatLengthError = (text: string, maxLength: number): string =>
  `expected 1 to ${maxLength} characters${text.length > maxLength ? `, got ${text.length}` : ''}`;
