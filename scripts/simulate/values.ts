import { InvalidArgumentError } from 'commander';
import { mutantCalled } from './mutants/catalogue.ts';
import type { Mutant } from './mutants/mutant.ts';

/** Parsers of option values. Each returns the value, or throws an error that says what is expected. */

export const wholeNumber =
  (least: number, most: number) =>
  (text: string): number => {
    const value = Number(text);
    if (!/^\d+$/.test(text) || value < least || value > most) {
      throw new InvalidArgumentError(`expected a whole number from ${least} to ${most}`);
    }
    return value;
  };

const week = 7 * 24 * 60;

/** A length of virtual time, in milliseconds. */
export const lengthIn =
  (unit: 'minutes' | 'hours') =>
  (text: string): number => {
    const minutes = Number(text) * (unit === 'hours' ? 60 : 1);
    if (!/^\d+(?:\.\d+)?$/.test(text) || minutes <= 0 || minutes > week) {
      const most = unit === 'hours' ? week / 60 : week;
      throw new InvalidArgumentError(`expected a number of ${unit} above 0 and up to ${most}`);
    }
    return Math.round(minutes * 60_000);
  };

/** A number of minutes such as `10`, or a range such as `5-30`, in milliseconds. */
export function minutesRange(text: string): readonly [low: number, high: number] {
  const [low = 0, high = low, ...rest] = text.split('-').map(lengthIn('minutes'));
  if (rest.length > 0 || high < low)
    throw new InvalidArgumentError('expected minutes such as 10, or a range such as 5-30');
  return [low, high];
}

/** Sizes of a mesh, ascending. */
export function sizes(text: string): readonly number[] {
  const list = text.split(',').map(wholeNumber(1, 4_000));
  if (list.length < 2 || list.some((size, index) => size <= (list[index - 1] ?? 0))) {
    throw new InvalidArgumentError('expected two or more ascending numbers of peers, such as 50,100,200');
  }
  return list;
}

export function mutant(id: string): Mutant {
  const known = mutantCalled(id);
  if (known === undefined)
    throw new InvalidArgumentError(`expected the id of a mutant, see \`npm run simulate:mutants -- --help\``);
  return known;
}

/** Without duplicates, in the given order. */
export const mutantList = (text: string): readonly Mutant[] => [
  ...new Set(text.split(',').map((id) => mutant(id.trim()))),
];
