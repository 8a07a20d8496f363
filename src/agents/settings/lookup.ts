/** Finds a repository in a map of per-repository settings. A key is a case-insensitive `owner/name`, a URL or a path. */

import { formatRepository } from '../../protocol/task/repository.ts';
import type { RepositoryNames } from '../../protocol/watching/repository-names.ts';

/** Returns the key and the value under the first of the names that has an entry, or null if none has. */
export function entryFor<Setting>(
  names: RepositoryNames,
  settings: Readonly<Record<string, Setting>>,
): readonly [key: string, value: Setting] | null {
  const entries = names.flatMap((repository) => {
    const name = formatRepository(repository);
    return Object.entries(settings).filter(
      ([key]) => key === name || (repository.type === 'github' && key.toLowerCase() === name.toLowerCase()),
    );
  });
  return entries[0] ?? null;
}

export const settingFor = <Setting>(
  names: RepositoryNames,
  settings: Readonly<Record<string, Setting>>,
): Setting | null => entryFor(names, settings)?.[1] ?? null;

export const isNameOf = (names: RepositoryNames, key: string): boolean => entryFor(names, { [key]: true }) !== null;
