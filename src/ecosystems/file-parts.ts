/** Undoes and compares the parts of a file that are about tests or linters. The rows of `table.ts` say which parts. */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { parseJson, parseJsonAs } from '../base/parse-json.ts';

/** Matches the path of a file with one of these names, in any folder. */
export const fileNamed = (...names: readonly RegExp[]): RegExp =>
  new RegExp(`(?:^|/)(?:${names.map(({ source }) => source).join('|')})$`);

/** A file that holds more than tests or their settings. The old tests need the rest as it is now, such as a new dependency. */
export interface SharedFile {
  readonly files: RegExp;
  readonly tests: Restore;
  readonly lints?: Differs;
}

/** Returns the newer text of a file with some parts as the older has them. */
export type Restore = (before: string, after: string) => string;

/** The pattern matches whole parts. Its first group is a part's name. */
export const parts =
  (pattern: RegExp): Restore =>
  (before, after) => {
    const unused = [...before.matchAll(pattern)];
    const text = after.replace(pattern, (_, name) => {
      const index = unused.findIndex((part) => part[1] === name);
      return index < 0 ? '' : (unused.splice(index, 1)[0]?.[0] ?? '');
    });
    return text + unused.map(([part]) => `\n${part}\n`).join('');
  };

/** Sections of an INI or TOML file, without the blank lines at their end. */
export const sections = ({ source }: RegExp): Restore =>
  parts(new RegExp(String.raw`^\[+((?:tool[.:])?(?:${source})[^\]\n]*)\].*(?:[\r\n]+[^[\r\n].*)*`, 'gm'));

/** Rules and variables of a Makefile. */
export const rules = ({ source }: RegExp): Restore =>
  parts(new RegExp(String.raw`^([\w-]*(?:${source})[\w-]*) *[:?+=].*(?:[\r\n]+[\t ].*)*`, 'gim'));

const manifestSchema = z.looseObject({ scripts: z.record(z.string(), z.unknown()).default({}) });
type Fields = Readonly<Record<string, unknown>>;

const restoreFields = (before: Fields, after: Fields, names: readonly string[]): Fields => ({
  ...after,
  ...Object.fromEntries(names.map((name) => [name, before[name]])),
});

function withCalledScripts(names: readonly string[], scripts: Fields): readonly string[] {
  const all = new Set(names);
  for (const name of all)
    for (const word of String(scripts[name]).split(/[^\w:-]+/)) if (Object.hasOwn(scripts, word)) all.add(word);
  return [...all];
}

/** Fields of a JSON manifest, and its scripts with such a name, together with the scripts that those call. */
const fields =
  (names: readonly string[], scriptPattern: RegExp): Restore =>
  (beforeText, afterText) => {
    const [before, after] = [beforeText, afterText].map((text) => parseJsonAs(manifestSchema, text.trim()));
    if (!before || !after) return beforeText;
    const scriptNames = Object.keys({ ...before.scripts, ...after.scripts }).filter((name) => scriptPattern.test(name));
    const scripts = restoreFields(before.scripts, after.scripts, withCalledScripts(scriptNames, before.scripts));
    const format = (manifest: Fields): string => `${JSON.stringify(manifest, null, /^[\t ]+/m.exec(afterText)?.[0])}\n`;
    const restored = format({ ...restoreFields(before, after, names), scripts });
    return restored === format(after) ? afterText : restored;
  };

/** Returns whether two texts of a file differ in some settings. */
export type Differs = (before: string, after: string) => boolean;

const withoutComments = (text: string): string =>
  text
    .split('\n')
    .filter((line) => !/^\s*(?:#|\/\/|$)/.test(line))
    .map((line) => line.trimEnd())
    .join('\n');

/** Lines of comments, blank lines and the layout of JSON are no settings. A file that is too large to read is empty. */
export function differsInSettings(before: string, after: string): boolean {
  const read = (text: string): unknown => parseJson(withoutComments(text)) ?? withoutComments(text);
  return after === '' || !isDeepStrictEqual(read(before), read(after));
}

export const differsIn =
  (restore: Restore): Differs =>
  (before, after) =>
    restore(withoutComments(before), withoutComments(after)) !== withoutComments(after);

const lintFields = ['eslintConfig', 'eslintIgnore', 'prettier', 'stylelint', 'xo', 'standard'];

/** A new script relaxes no rule. Nor do the tests or the build, which a script such as `check` also calls. */
const differsInLintFields: Differs = (beforeText, afterText) => {
  const [before, after] = [beforeText, afterText].map((text) => parseJsonAs(manifestSchema, text.trim()));
  if (!before || !after) return true;
  const isOther = (name: string): boolean => /^(?:test|build)(?!.*(?:lint|format|type))/.test(name);
  const scripts = Object.fromEntries(Object.entries(before.scripts).filter(([name]) => !isOther(name)));
  const names = Object.keys(scripts).filter((name) => /lint|format|(?:\b|type)check/.test(name));
  return (
    withCalledScripts(names, scripts).some((name) => !isDeepStrictEqual(scripts[name], after.scripts[name])) ||
    lintFields.some((name) => !isDeepStrictEqual(before[name], after[name]))
  );
};

/** `package.json` and `composer.json` keep their commands in the same way. */
export const jsonManifest = (name: RegExp): SharedFile => ({
  files: fileNamed(name),
  tests: fields(['jest', 'mocha', 'ava', 'tap', 'nyc', 'c8'], /^(?:pre|post)?test/),
  lints: differsInLintFields,
});
