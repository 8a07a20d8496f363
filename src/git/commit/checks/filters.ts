/**
 * The peer runs no git filter, so an agent's clone has LFS pointers and ciphertext. An edited file would be pushed as it
 * is: unreadable for the filter, or with a secret in plain text.
 */
import { blobIdOf, diffFromAllParents, readTreeAttribute } from '../../file-entries.ts';
import type { GitOptions } from '../../git.ts';
import { gitList, gitOutputOrNull } from '../../git-queries.ts';
import type { CommittedWork } from '../work.ts';

/** git settings that leave LFS pointers untouched, even if the agent's git is configured for LFS. */
export const lfsDisabledConfig = {
  'filter.lfs.process': '',
  'filter.lfs.smudge': '',
  'filter.lfs.clean': '',
  'filter.lfs.required': 'false',
} as const;

/** git-crypt and transcrypt add the name of a second key to their filter's name, as in `git-crypt-staging`. */
export const isEncryption = (filter: string): boolean => /^(?:git-)?crypt/.test(filter);

export const isLfs = (filter: string): boolean => filter === 'lfs';

/** Returns the filters that the `.gitattributes` files of these commits name. */
export async function listFilters(commits: readonly string[], options: GitOptions): Promise<readonly string[]> {
  const args = ['grep', '-h', '-o', '-E', 'filter=[^[:space:]]+', ...commits, '--', ':(glob)**/.gitattributes'];
  return [...new Set((await gitOutputOrNull(args, options))?.match(/(?<=^filter=).+/gm))];
}

export interface FilteredFile {
  readonly path: string;
  readonly filter: string;
}

/** `scratch` is a temporary folder that only the peer can access. */
type ScanOptions = GitOptions & { readonly scratch: string };

/** Returns the filter of each path that has one, first by the commit's attributes, and then by those of each parent. */
export async function readFilters({ commit, parents }: CommittedWork, paths: readonly string[], options: ScanOptions) {
  const filters: ReadonlyMap<string, string>[] = [];
  if ((await listFilters([commit, ...parents], options)).length === 0) return filters;
  for (const tree of [commit, ...parents]) {
    const values = [...(await readTreeAttribute(tree, 'filter', paths, options))];
    filters.push(new Map(values.filter(([, value]) => !['unspecified', 'unset', 'set'].includes(value))));
  }
  return filters;
}

/** Returns the files with a filter that the work adds, changes or moves. An LFS pointer may move within LFS. */
export async function findFilteredChanges(work: CommittedWork, options: ScanOptions): Promise<readonly FilteredFile[]> {
  const changes = await diffFromAllParents(work.parents, work.commit, options);
  const paths = changes.map(({ path }) => path);
  const filters = await readFilters(work, paths, options);
  const filtersOf = (path = '') => filters.flatMap((byPath) => byPath.get(path) ?? []);
  const deleted = changes.filter(({ path, after }) => after === null && filtersOf(path).length > 0);
  const oldPaths = deleted.length > 0 ? await findRenames(work, options) : new Map<string, string>();
  const [newFilters, oldFilters] = filters;
  const pointers = deleted.filter(({ path }) => isLfs(oldFilters?.get(path) ?? '')).map(({ before }) => before);
  return changes.flatMap(({ path, before, after }) => {
    // git filters no link and no submodule.
    if (!after?.startsWith('100') || blobIdOf(after) === blobIdOf(before ?? '')) return [];
    if (isLfs(newFilters?.get(path) ?? '') && pointers.includes(after)) return [];
    return [...new Set([...filtersOf(path), ...filtersOf(oldPaths.get(path))])].map((filter) => ({ path, filter }));
  });
}

/** Maps the new path of each moved file to its old one. */
async function findRenames({ commit, parents }: CommittedWork, options: GitOptions) {
  const args = ['diff-tree', '-r', '-z', '--name-status', '--find-renames', '--diff-filter=R', `${parents[0]}`, commit];
  // Each move has three fields: the status, the old path and the new path.
  const fields = await gitList(args, options);
  return new Map(fields.flatMap((path, index) => (index % 3 === 2 ? [[path, `${fields[index - 1]}`] as const] : [])));
}
