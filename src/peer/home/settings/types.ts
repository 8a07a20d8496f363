import { basename, isAbsolute, normalize, resolve } from 'node:path';
import type { z } from 'zod';
import { parseDurationMs } from '../../../base/duration.ts';
import { parseUsd } from '../../../base/user-input/amount.ts';
import { parseList } from '../../../base/user-input/list.ts';
import { parseWorkingHours } from '../../../base/user-input/working-hours.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { modelNameHint, modelPattern, namePattern, specialtyPattern } from '../../../protocol/values/names.ts';
import { parseHttpAddress, toMultiaddr } from '../address.ts';
import {
  createChoiceParser,
  createParser,
  createTextParser,
  parseDisplayName,
  parseDurationOption,
  parseHttpEndpoint,
  parseUsdOption,
} from './flag-parsers.ts';

/**
 * Schemas get zod as an argument, because the command line reads the settings too, and zod is slow to load. Only these
 * parts are passed, so that the bundle can leave out the rest.
 */
export type Zod = Pick<
  typeof z,
  'array' | 'boolean' | 'enum' | 'int' | 'literal' | 'number' | 'record' | 'strictObject' | 'string'
>;

export interface SettingType<Value = unknown> {
  readonly schema: (z: Zod) => z.ZodType<Value>;
  /** Completes "expected …" in an error message. */
  readonly expected: string;
  /** The same for an item of a list or an object. */
  readonly expectedItem?: string;
  /** Converts the lenient forms that users write in config.json to the form that the schema expects. */
  readonly normalize?: (value: unknown) => unknown;
  parseFlag?(text: string, previous?: unknown): unknown;
  /** Converts what a person has typed for `peer config set`, in the folder `cwd`. Defaults to `normalize`. */
  readonly fromText?: (text: string, cwd: string) => unknown;
  /** A value to type, if `expected` has none. */
  readonly example?: string;
  /** Set if the value may be a command line, of which only parts can be secret. */
  readonly mayBeCommand?: true;
  readonly isPerRepository?: true;
  /** The type of each repository's value. */
  readonly entry?: SettingType;
  /** Set for an object whose fields `peer config set` addresses as `name.field`. */
  readonly hasFields?: true;
}

const ifText =
  (convert: (text: string) => unknown) =>
  (value: unknown): unknown =>
    typeof value === 'string' ? convert(value) : value;

const noPattern = /^(?:false|no|off|none)$/i;

/** A decimal comma has at most two digits after it, because `1,000` may be a thousand. */
const toNumber = (text: string): unknown =>
  /^\d+(?:\.\d+|,\d{1,2})?$/.test(text) ? Number(text.replace(',', '.')) : text;

export const boolean: SettingType<boolean> = {
  schema: (z) => z.boolean(),
  expected: 'true or false',
  fromText: (text) =>
    /^(?:true|yes|on|y|1)$/i.test(text) || (noPattern.test(text) || /^[n0]$/i.test(text) ? false : text),
  example: 'true',
};

export const percent: SettingType<number> = {
  schema: (z) => z.number().min(0).max(99),
  expected: 'a number from 0 to 99, such as 20',
  fromText: (text) => toNumber(text.replace(/\s*%$/, '')),
};

export const wholeNumber = (max: number): SettingType<number> => {
  const expected = `a whole number from 0 to ${max}`;
  return {
    schema: (z) => z.int().min(0).max(max),
    expected,
    example: '2',
    normalize: ifText((text) => (/^\s*\d+(?:\.\d+)?\s*$/.test(text) ? Number(text) : text)),
    parseFlag: createParser(`expected ${expected}`, (text) =>
      /^\s*\d+\s*$/.test(text) && Number(text) <= max ? Number(text) : null,
    ),
  };
};

export const usd: SettingType<number> = {
  schema: (z) => z.number().positive().max(Limits.sumUsd),
  expected: 'an amount in US dollars above 0, such as 2.5',
  normalize: ifText((text) => parseUsd(text) ?? text),
  parseFlag: parseUsdOption,
};

export const oneOf = <const Word extends string>(words: readonly Word[]): SettingType<Word> => ({
  schema: (z) => z.enum(words),
  expected: `one of ${words.join(', ')}`,
  parseFlag: createChoiceParser(words),
  fromText: (text) => text.toLowerCase(),
  example: words[0] ?? '',
});

export const text = (what: string, maxLength: number): SettingType<string> => ({
  schema: (z) => z.string().min(1).max(maxLength),
  expected: `${what} of 1 to ${maxLength} characters`,
  parseFlag: createTextParser(maxLength),
});

export const matching = (pattern: RegExp, expected: string): SettingType<string> => ({
  schema: (z) => z.string().regex(pattern),
  expected,
});

export const displayName: SettingType<string> = {
  schema: (z) => z.string().max(100).regex(namePattern),
  expected: 'a name of 1 to 100 characters without control or invisible characters',
  normalize: ifText((text) => text.trim()),
  parseFlag: parseDisplayName,
  example: 'desktop',
};

export const specialty: SettingType<string> = {
  schema: (z) => z.string().refine((text) => specialtyPattern.test(text)),
  expected: 'a name of up to 40 lower-case letters, digits and dashes',
};

export const model = matching(modelPattern, modelNameHint);

export const dailyHours: SettingType<string> = {
  schema: (z) => z.string().refine((text) => parseWorkingHours(text) !== null),
  expected: 'a range of local time, such as "22:00-07:00", "9-17" or "10pm-7am"',
};

export const duration: SettingType<string> = {
  schema: (z) => z.string().refine((text) => parseDurationMs(text) !== null),
  expected: 'a duration from 1s to 7 days, such as "90s", "30m" or "2h"',
  parseFlag: parseDurationOption,
};

export const path = matching(/^(?:~\/|\/)[^\0]*$/, 'a path that begins with / or ~/');

export const host: SettingType<string> = {
  schema: (z) =>
    z
      .string()
      .max(300)
      .regex(/^(?:\*|(?:\*\.)?(?:[\w.-]+|\[[\da-f:.]+\])(?::\d{1,5})?)$/i),
  expected: 'a host such as example.org, *.example.org or nas.lan:8080',
};

/** Extracts the host from a URL, and converts curl's `.example.org` to `*.example.org`. */
export const normalizeHost = (text: string): string =>
  text
    .replace(/^https?:\/\//i, '')
    .replace(/\/$/, '')
    .replace(/^\.(?=\w)/, '*.');

export const peerAddress: SettingType<string> = {
  schema: (z) => z.string().refine((text) => toMultiaddr(text).startsWith('/')),
  expected: 'an address such as 192.168.1.10:4001',
};

export const httpAddress = (examplePort: number): SettingType<string> => ({
  schema: (z) => z.string().refine((text) => parseHttpAddress(text) !== null),
  expected: `an address such as "127.0.0.1:${examplePort}", or a port such as "${examplePort}"`,
  normalize: (value) => (typeof value === 'number' ? String(value) : value),
  parseFlag: parseHttpEndpoint,
});

export const httpsOrigin: SettingType<string> = {
  schema: (z) => z.string().refine((text) => /^https:\/\/[^/@]+\/?$/.test(text) && URL.canParse(text)),
  expected: 'an address without a path, such as "https://mesh.example.org"',
};

export const commandOrUrl: SettingType<string> = {
  schema: (z) =>
    z
      .string()
      .max(10_000)
      .regex(/^[^\0]*\S[^\0]*$/)
      .refine((text) => !/^https?:\/\//i.test(text) || URL.canParse(text)),
  expected: 'a command line, or an address such as "https://example.org/hook"',
  mayBeCommand: true,
};

export const commandOrNone: SettingType<string | false> = {
  schema: (z) => z.string().min(1).max(2_000).or(z.literal(false)),
  expected: 'a command of 1 to 2000 characters, or false for none',
  fromText: (text) => (noPattern.test(text) ? false : text),
  example: 'make check',
};

/** A relative path inside a clone. Rejects `.`, `..` and `.git` segments. */
const clonePathPattern = /^(?!\/)(?!(?:.*\/)?(?:\.{1,2}|\.git)?(?:\/|$))\P{C}+$/iu;

export const lentFiles: SettingType<Record<string, string>> = {
  schema: (z) => z.record(z.string().max(500).regex(clonePathPattern), path.schema(z)),
  expected: 'where files are in a clone and on this PC, such as {".env": "~/code/name/.env"}',
  fromText: (text, cwd) => Object.fromEntries(parseList(text).map((item) => parseLentFile(item, cwd))),
  example: '.env=~/code/name/.env',
};

/** Parses `.env=~/code/name/.env`, or only the path of a file. A relative path is also its place in the clone. */
function parseLentFile(text: string, cwd: string): readonly [inClone: string, onPc: string] {
  const [, inClone, onPc = text] = /^([^=]+?)\s*=\s*(.+)$/.exec(text) ?? [];
  const isInHome = onPc.startsWith('~/');
  const place = inClone ?? (isInHome || isAbsolute(onPc) ? basename(onPc) : onPc);
  return [normalize(place), isInHome ? onPc : resolve(cwd, onPc)];
}

export const modelPrices = {
  schema: (z) => {
    const price = z.number().min(0).max(1_000_000);
    return z.record(
      z.string().min(1).max(200),
      z.strictObject({ input: price, output: price, cacheRead: price.optional() }),
    );
  },
  expected: 'an object such as {"my-model": {"input": 2, "output": 10}}',
  expectedItem: 'US dollars per million tokens, such as {"input": 2, "output": 10, "cacheRead": 0.2}',
  hasFields: true,
} satisfies SettingType;

export const agentLimits = {
  schema: (z) =>
    z
      .strictObject({
        memoryGiB: z.number().min(0.1).max(100_000),
        processes: z.int().min(100).max(1_000_000),
        freeDiskGiB: z.number().min(0).max(1_000_000),
      })
      .partial(),
  expected: 'an object such as {"memoryGiB": 8, "processes": 5000, "freeDiskGiB": 20}',
  expectedItem: 'a number: memoryGiB from 0.1, processes from 100, freeDiskGiB from 0',
  hasFields: true,
  fromText: toNumber,
} satisfies SettingType;

interface ListOptions {
  readonly min?: number;
  readonly max: number;
  /** Users may write the list as one text, such as `"backend, testing"`. With `words`, a space separates items too. */
  readonly asText?: 'words' | 'commas';
  readonly normalizeItem?: (item: string) => string;
}

export function list<Item>(
  item: SettingType<Item>,
  expected: string,
  { min, max, asText, normalizeItem = (text) => text }: ListOptions,
): SettingType<Item[]> {
  return {
    schema: (z) => (min === undefined ? z.array(item.schema(z)) : z.array(item.schema(z)).min(min)).max(max),
    expected,
    expectedItem: item.expected,
    fromText: (text) => parseList(text, { spaces: asText !== 'commas' }).map(normalizeItem),
    normalize: (value) => {
      if (asText === undefined) return value;
      const items = typeof value === 'string' ? parseList(value, { spaces: asText === 'words' }) : value;
      return Array.isArray(items) ? items.map(ifText((text) => normalizeItem(text.trim()))) : items;
    },
  };
}

export const perRepository = <Value>(
  value: SettingType<Value>,
  example: string,
): SettingType<Record<string, Value>> => ({
  schema: (z) => z.record(z.string().min(1).max(1_000), value.schema(z)),
  expected: `an object such as {"owner/name": ${example}}`,
  expectedItem: value.expected,
  isPerRepository: true,
  entry: value,
});
