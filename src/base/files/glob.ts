/**
 * Globs with `{a,b}`, `*`, `**` and `[0-9]`. Node's own `glob` takes five times as long, and follows links. As in a shell,
 * `*` matches no name that starts with a dot.
 */
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { resolveInside } from './inside.ts';
import { listEntries, lstatOrNull } from './inspect.ts';

export function expandBraces(glob: string): readonly string[] {
  const [, before, choices, after] = /^(.*)\{([^{}]*)\}(.*)$/.exec(glob) ?? [];
  if (choices === undefined) return [glob];
  return [...new Set(choices.split(',').flatMap((choice) => expandBraces(`${before}${choice}${after}`)))];
}

/** Searches a folder of the user's, also through links. Returns whole paths. */
export const globThroughLinks = (folder: string, globs: readonly string[]): readonly string[] =>
  findMatches(folder, globs, () => true).filter((path) => existsSync(path));

/**
 * Searches a folder that an agent or a test can write to, and enters no link below it. `folder` is relative to `root`, and
 * the results are relative to `folder`.
 */
export function globInside(root: string, folder: string, globs: readonly string[]): readonly string[] {
  const start = resolveInside(root, join(root, folder));
  if (start === null) return [];
  const matches = findMatches(start, globs, (path) => lstatOrNull(path)?.isDirectory() === true);
  return matches.filter((path) => lstatOrNull(path) !== null).map((path) => relative(start, path));
}

function findMatches(folder: string, globs: readonly string[], mayEnter: (path: string) => boolean) {
  const descend = (parents: readonly string[], part: string) =>
    parents.filter(mayEnter).flatMap((parent) => matchPart(parent, part));
  return [...new Set(globs.flatMap(expandBraces).flatMap((glob) => glob.split('/').reduce(descend, [folder])))];
}

function matchPart(folder: string, part: string): readonly string[] {
  if (!/[*[]/.test(part)) return [join(folder, part)];
  const pattern = new RegExp(`^(?!\\.)${part.replaceAll(/[.+?^$(){}|\\]/g, '\\$&').replaceAll(/\*+/g, '.*')}$`);
  const entries = listEntries(folder).filter(({ name }) => pattern.test(name));
  if (part !== '**') return entries.map(({ name }) => join(folder, name));
  const subfolders = entries.filter((entry) => entry.isDirectory());
  return [folder, ...subfolders.flatMap(({ name }) => matchPart(join(folder, name), part))];
}
