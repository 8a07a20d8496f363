import { InvalidArgumentError } from 'commander';
import { clipped, printable } from '../base/console-text.ts';
import { durationMs, expectedDuration } from '../base/duration.ts';
import { expectedFolder, innerFolder } from '../base/files/inner-folder.ts';
import { usdIn } from '../base/typed/amount.ts';
import { listIn } from '../base/typed/list.ts';
import { copied, referenceIn } from '../base/typed/reference.ts';
import { httpAddress } from '../peer/home/address.ts';
import { type ExecutorSetting, Executors, NamedExecutors } from '../peer/home/choices.ts';
import { Limits } from '../protocol/values/limits.ts';
import { expectedModel, modelPattern, namePattern, specialtyPattern } from '../protocol/values/names.ts';

/** Parsers of single option values. Each returns the value or throws an error that says what is expected. */

/** `read` returns null for text that is not valid. */
const parserOf =
  <T>(expected: string, read: (text: string) => T | null) =>
  (text: string): T => {
    const value = read(text);
    if (value === null) throw new InvalidArgumentError(expected);
    return value;
  };

/** Joins the lists if the option is repeated. */
export function specialties(text: string, before: readonly string[] = []): readonly string[] {
  const list = [...new Set([...before, ...listIn(text.toLowerCase(), { spaces: true })])];
  const bad = list.find((one) => !specialtyPattern.test(one));
  if (list.length === 0 || bad !== undefined) {
    const which = bad === undefined || list.length === 1 ? '' : `'${clipped(printable(bad), 60)}' is not a specialty, `;
    throw new InvalidArgumentError(
      `${which}expected names of up to 40 lowercase letters, digits and dashes, separated by commas, such as backend,testing`,
    );
  }
  if (list.length > Limits.specialties) {
    throw new InvalidArgumentError(`at most ${Limits.specialties} specialties allowed, got ${list.length}`);
  }
  return list;
}

export const capacity = parserOf('expected a whole number from 0 to 1000', (text) =>
  /^\s*\d+\s*$/.test(text) && Number(text) <= 1_000 ? Number(text) : null,
);

export const httpEndpoint = parserOf('expected an address such as 127.0.0.1:8080, or a port', httpAddress);

export function displayName(text: string): string {
  if (text === '' || text.length > 100) throw new InvalidArgumentError(lengthTrouble(text, 100));
  if (!namePattern.test(text))
    throw new InvalidArgumentError('expected a name without control or invisible characters');
  return text;
}

/** For lists whose items may contain spaces, such as labels. */
export const listed = (text: string, before: readonly string[] = []): readonly string[] => [...before, ...listIn(text)];

/** For lists of words, such as addresses. */
export const wordList = (text: string, before: readonly string[] = []): readonly string[] => [
  ...before,
  ...listIn(text, { spaces: true }),
];

/** For options that may be given several times. */
export const repeated = (text: string, before: readonly string[] = []): readonly string[] => [...before, text];

/** `90s`, `30m`, `2h` in milliseconds. */
export const duration = parserOf(expectedDuration, durationMs);

export const money = parserOf('expected an amount in US dollars above 0, such as 2.50', (text) => {
  const usd = usdIn(text);
  return usd !== null && usd > 0 && usd <= Limits.sumUsd ? usd : null;
});

/** The help text of the task argument, in every command that has one. */
export const taskArgument = 'an issue or pull request (7, acme/shop#7 or a URL), or the beginning of a task id (3f9a)';

/** Without the `#` of `#7`: messages repeat the argument in commands, where a shell would read `#7` as a comment. */
export const taskHandle = parserOf(
  'expected an issue such as 7 or acme/shop#7, a URL, or the beginning of a task id: `peer tasks` lists them',
  (text) => {
    const id = copied(text).toLowerCase();
    if (/^[0-9a-f]{1,64}$/.test(id)) return id;
    const { owner, name, number = null } = referenceIn(text) ?? {};
    if (number === null) return null;
    return name == null ? `${number}` : `${owner == null ? '' : `${owner}/`}${name}#${number}`;
  },
);

/** For a command that takes several tasks. */
export const taskHandles = (text: string, before: readonly string[] = []): readonly string[] => [
  ...before,
  taskHandle(text),
];

export const attemptNumber = parserOf('expected the number of an attempt, from 1', (text) =>
  /^[1-9]\d{0,8}$/.test(text) ? Number(text) : null,
);

export const dayCount = parserOf('expected a number of days from 1 to 366', (text) =>
  /^[1-9]\d{0,2}$/.test(text) && Number(text) <= 366 ? Number(text) : null,
);

export const month = parserOf('expected a month such as 2026-03', (text) =>
  /^20\d\d-(?:0[1-9]|1[0-2])$/.test(text) ? text : null,
);

/** One of a few words. Shell completion offers `words`. */
export const choice = <const Word extends string>(words: readonly Word[]) =>
  Object.assign(
    parserOf(
      `expected one of ${words.join(', ')}`,
      (text) => words.find((one) => one === text.trim().toLowerCase()) ?? null,
    ),
    { words },
  );

export const executorsText = `what runs the agent: ${Executors.join(', ')} (default: auto); several, such as claude-code,anthropic, take turns when one reaches its usage limit`;

/** One executor, or several in the order in which they are used. */
export const executorList = Object.assign(
  (text: string): readonly ExecutorSetting[] => {
    const names = listIn(text, { spaces: true });
    if (names.length === 0) return [choice(Executors)(text)];
    return names.map((name) => (names.length === 1 ? choice(Executors)(name) : choice(NamedExecutors)(name)));
  },
  { words: Executors },
);

/** A folder inside the repository. */
export const folderWithin = parserOf(expectedFolder, innerFolder);

const lengthTrouble = (text: string, most: number): string =>
  `expected 1 to ${most} characters${text.length > most ? `, got ${text.length}` : ''}`;

export const modelName = parserOf(`expected ${expectedModel}`, (text) => (modelPattern.test(text) ? text : null));

/** Text that is not empty and has at most `most` characters. */
export const textUpTo =
  (most: number) =>
  (text: string): string => {
    if (text.trim() === '' || text.length > most) throw new InvalidArgumentError(lengthTrouble(text, most));
    return text;
  };
