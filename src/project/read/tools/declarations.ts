import { parse as parseToml } from 'smol-toml';
import { parseJson } from '../../../base/parse-json.ts';

/** What one file says about a tool. `{}` means that the project needs it, in any version. */
export interface Declaration {
  /** As written. A plain version stands for its whole release line. */
  readonly version?: string;
  /** What fits instead, if the tool itself enforces it. */
  readonly constraint?: string;
}

/** Returns null if the file does not mention the tool. `text` has no BOM and no CR. */
export type Reader = (text: string) => Declaration | null;

/**
 * A file's name, and how to read it. Without a reader, its presence shows that the tool is needed. `exactIf` names a file
 * beside it which shows that a program refuses any other patch release.
 */
export type DeclaringFile = readonly [name: string, read?: Reader, exactIf?: readonly [name: string, pattern: RegExp]];

const declare = (version: unknown): Declaration | null =>
  typeof version === 'string' || typeof version === 'number' ? { version: String(version).trim() } : null;

/** Reads the first group of the pattern. */
export const matching =
  (pattern: RegExp): Reader =>
  (text) =>
    declare(pattern.exec(text)?.[1]);

export const versionFile = matching(/^[ \t]*([^#\s][^#\n]*)/m);

const valueAt = (data: unknown, path: readonly string[]): unknown =>
  path.reduce((value, key) => (typeof value === 'object' && value ? Reflect.get(value, key) : undefined), data);

/** The tool that owns a malformed file reports the mistake. */
function tryParseToml(text: string): unknown {
  try {
    return parseToml(text);
  } catch {
    return undefined;
  }
}

export const inJson =
  (...path: readonly string[]): Reader =>
  (text) =>
    declare(valueAt(parseJson(text), path));

export const inToml =
  (...path: readonly string[]): Reader =>
  (text) =>
    declare(valueAt(tryParseToml(text), path));

/** Marks a version as one that the tool enforces. `operator` is what the file leaves out, such as `>=` in `go.mod`. */
export const enforced =
  (read: Reader, operator = ''): Reader =>
  (text) => {
    const version = read(text)?.version;
    return version === undefined ? null : { version: `${operator}${version}`, constraint: `${operator}${version}` };
  };

/** A lock file names no version, but only some versions accept its format. */
export const lockFormats =
  (formats: Readonly<Record<string, RegExp>>): Reader =>
  (text) => {
    const constraint = Object.keys(formats).find((key) => formats[key]?.test(text));
    return constraint === undefined ? {} : { constraint };
  };

/** Reads `"packageManager": "pnpm@10.4.1+sha512…"`. */
export const packageManager =
  (name: string): Reader =>
  (text) =>
    matching(new RegExp(`^${name}@([^+]+)`))(inJson('packageManager')(text)?.version ?? '');

/** Reads `"devEngines": { "runtime": { "name": "node", "version": "24" } }`. The field may also hold a list. */
export const devEngine =
  (field: string, name: string): Reader =>
  (text) => {
    const entries = [valueAt(parseJson(text), ['devEngines', field])].flat();
    const entry = entries.find((one) => valueAt(one, ['name']) === name);
    return declare(valueAt(entry, ['version']));
  };

/** mise takes a version, a table with a version, or a list of those, of which the first is the default. */
const inMise =
  (name: string): Reader =>
  (text) => {
    const [entry] = [valueAt(tryParseToml(text), ['tools', name])].flat();
    return declare(valueAt(entry, ['version']) ?? entry);
  };

const dependencyFiles = [
  'requirements.txt',
  ...['base', 'dev', 'local', 'test'].flatMap((name) => [`requirements-${name}.txt`, `requirements/${name}.txt`]),
  'pyproject.toml',
];

/** The files in which a project depends on a database driver that compiles against a client library. */
export function driverFiles(pythonPackage: string, gem: string): readonly DeclaringFile[] {
  const mentions = (pattern: string) => (text: string) => (new RegExp(pattern, 'im').test(text) ? {} : null);
  const readPython = mentions(`^(?:[ \\t]*|[^#\\n]*["'])${pythonPackage}(?![\\w.-])`);
  return [
    ...dependencyFiles.map((name): DeclaringFile => [name, readPython]),
    ['Gemfile', mentions(`^[ \\t]*gem[ (]+["']${gem}["']`)],
  ];
}

const miseFiles = ['mise.toml', '.mise.toml', '.config/mise.toml', '.config/mise/config.toml', '.mise/config.toml'];

/** The files of mise and asdf, in which a tool may have several names. */
export const managerFiles = (...names: readonly string[]): readonly DeclaringFile[] => [
  ...miseFiles.flatMap((file) => names.map((name): DeclaringFile => [file, inMise(name)])),
  ['.tool-versions', matching(new RegExp(`^[ \\t]*(?:${names.join('|')})[ \\t]+([^\\s#]+)`, 'm'))],
];
