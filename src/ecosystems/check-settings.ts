/** Where projects say what their tests and linters expect. A file that is listed by mistake costs one run of the tests. */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { parseJson, parseJsonAs } from '../base/parse-json.ts';

const fileNamed = (...names: readonly RegExp[]): RegExp =>
  new RegExp(`(?:^|/)(?:${names.map(({ source }) => source).join('|')})$`);

export const snapshotPattern =
  /(?:^|\/)(?:__\w*(?:snapshots|mocks|fixtures)__|tap-snapshots)\/|\.(?:snap|snapshot|golden|ambr|(?:approved|verified)\.\w+)$/;

export const testSettingsPattern = fileNamed(
  /(?:jest|vite|vitest|ava|karma|playwright)[.-](?:[\w-]+\.)?(?:config|conf|setup|workspace)\.\w+/,
  /\.(?:mocha|nyc|c8|tap|coverage)rc(?:\.\w+)?|(?:turbo|nx|jasmine)\.json|bunfig\.toml/,
  /conftest\.py|noxfile\.py|runtests\.py|\.?pytest\.(?:ini|toml)/,
  /nextest\.toml|\.rspec|Rakefile|phpunit[\w.]*|[\w.-]*\.runsettings/,
  // The scripts that a test command usually calls.
  /(?:run|all|ci|check|verify|(?:run)?tests?(?:[_-][\w-]+)?)\.sh|(?:scripts?|bin)\/test/,
);

export const lintSettingsPattern = fileNamed(
  /\.?(?:eslint|prettier|stylelint|oxlint|markdownlint)(?:rc|ignore|\.config|-suppressions)(?:\.\w+)?/,
  /biome\.jsonc?|tsconfig[\w.-]*\.json|\.pre-commit-config\.yaml/,
  /\.?(?:ruff\.toml|flake8|pylintrc|mypy\.ini|pyrightconfig\.json)/,
  /\.golangci\.\w+|\.?(?:clippy|rustfmt)\.toml|\.clang-(?:tidy|format)|\.shellcheckrc/,
  /\.rubocop\w*\.yml|(?:phpstan|psalm|phpcs|checkstyle|detekt)[\w-]*\.(?:neon|xml|yml)(?:\.dist)?|\.credo\.exs/,
);

/** Returns the newer text of a file with some parts as the older has them. */
export type Restore = (before: string, after: string) => string;

/** The pattern matches whole parts. Its first group is a part's name. */
const parts =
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
const sections = ({ source }: RegExp): Restore =>
  parts(new RegExp(String.raw`^\[+((?:tool[.:])?(?:${source})[^\]\n]*)\].*(?:[\r\n]+[^[\r\n].*)*`, 'gm'));

/** Rules and variables of a Makefile. */
const rules = ({ source }: RegExp): Restore =>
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
type Differs = (before: string, after: string) => boolean;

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

const differsIn =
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

/** Files that hold more than tests or their settings. The old tests need the rest as it is now, such as a new dependency. */
export const sharedFiles: readonly { readonly files: RegExp; readonly tests: Restore; readonly lints?: Differs }[] = [
  {
    files: fileNamed(/(?:package|composer)\.json/),
    tests: fields(['jest', 'mocha', 'ava', 'tap', 'nyc', 'c8'], /^(?:pre|post)?test/),
    lints: differsInLintFields,
  },
  {
    files: fileNamed(/pyproject\.toml|setup\.cfg|tox\.ini/),
    tests: sections(/pytest|coverage|testenv|tox/),
    lints: differsIn(sections(/ruff|flake8|mypy|pylint|pyright|black|isort/)),
  },
  {
    files: fileNamed(/Cargo\.toml/),
    tests: sections(/test|profile\.test/),
    lints: differsIn(sections(/(?:workspace\.)?lints/)),
  },
  { files: /\.rs$/, tests: parts(/^#\[(?:cfg\(test\)|test)\][^{;]*?\b(?:mod|fn) (\w+)[^{;]*\{$.*?^\}/gms) },
  { files: fileNamed(/(?:GNUm|m|M)akefile/), tests: rules(/test|check/), lints: differsIn(rules(/lint|typecheck/)) },
  { files: fileNamed(/CMakeLists\.txt/), tests: parts(/^[\t ]*(?=.*test)(\w+ ?\(\s*(?:NAME\s+)?[^\s)]*)[^()]*\)/gim) },
  {
    files: fileNamed(/pom\.xml/),
    tests: parts(/<plugin>\s*(?:<groupId>[^<]*<\/groupId>\s*)?<artifactId>(maven-surefire).*?<\/plugin>/gs),
  },
  { files: /\.gradle(?:\.kts)?$/, tests: parts(/^((?:tasks\b.*)?\b[tT]est\b.*)\{$[\s\S]*?^\}/gm) },
];

/** Any tool's file may switch a check off, as `ignoreBuildErrors` in `next.config.mjs` does. */
const toolSettingsPattern = /\.config\.[^/]+$/;

/** Returns how to compare the settings of checks in a file, or null if it has none. A missing file has an empty text. */
export function findSettingsComparison(path: string): Differs | null {
  if ([testSettingsPattern, lintSettingsPattern, toolSettingsPattern].some((pattern) => pattern.test(path)))
    return differsInSettings;
  // What a Rust file shares with its code are tests, and no settings.
  const shared = path.endsWith('.rs') ? undefined : sharedFiles.find(({ files }) => files.test(path));
  if (shared === undefined) return null;
  const missing = path.endsWith('.json') ? '{}' : '';
  return (before, after) =>
    [differsIn(shared.tests), shared.lints].some((differs) => differs?.(before || missing, after || missing));
}
