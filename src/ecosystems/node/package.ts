import { posix } from 'node:path';
import { z } from 'zod';
import { memoize } from '../../base/memoize.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { folderOf, foldersAround, type Tree } from '../tree.ts';

const dependencyMapSchema = z.record(z.string(), z.unknown()).catch({});
const globsSchema = z.array(z.string());
const packagesFieldSchema = z.object({ packages: globsSchema }).transform(({ packages }) => packages);

/**
 * Lenient schema of `package.json`. A field of the wrong type counts as absent, because the package manager reports
 * such errors itself.
 */
const manifestSchema = z.object({
  name: z.string().catch(''),
  scripts: z.record(z.string(), z.string().catch('')).catch({}),
  dependencies: dependencyMapSchema,
  devDependencies: dependencyMapSchema,
  optionalDependencies: dependencyMapSchema,
  peerDependencies: dependencyMapSchema,
  /** Such as `pnpm@10.4.1`. */
  packageManager: z.string().catch(''),
  workspaces: z.union([globsSchema, packagesFieldSchema]).catch([]),
  main: z.string().catch(''),
  exports: z.unknown().optional(),
  bin: z.union([z.string(), z.record(z.string(), z.string())]).catch({}),
});

export type PackageJson = z.infer<typeof manifestSchema>;

export interface NodePackage {
  readonly tree: Tree;
  readonly manifest: PackageJson;
}

export const readPackage = async (tree: Tree): Promise<NodePackage> => ({
  tree,
  manifest: parseJsonAs(manifestSchema, await tree.read('package.json')) ?? manifestSchema.parse({}),
});

/** The parser is slow to load, and every command that reads a clone loads this table. */
async function readPnpmGlobs(tree: Tree): Promise<readonly string[]> {
  if (!tree.has('pnpm-workspace.yaml')) return [];
  const { parse } = await import('yaml');
  const text = await tree.read('pnpm-workspace.yaml');
  try {
    return packagesFieldSchema.parse(parse(text, { logLevel: 'silent' }));
  } catch {
    return [];
  }
}

export async function findMemberFolders({ tree, manifest }: NodePackage): Promise<readonly string[]> {
  const pnpmGlobs = await readPnpmGlobs(tree);
  return findFoldersMatching(tree, /\/package\.json$/, [...manifest.workspaces, ...pnpmGlobs]);
}

export const readMembers = async (root: NodePackage): Promise<readonly NodePackage[]> =>
  Promise.all((await findMemberFolders(root)).map((folder) => readPackage(root.tree.subtree(folder))));

export const isYarnClassic = async ({ tree, manifest }: NodePackage): Promise<boolean> =>
  !tree.has('.yarnrc.yml') &&
  !/^yarn@(?!1\.)/.test(manifest.packageManager) &&
  !(await tree.anyContentMatches(['yarn.lock'], /^__metadata:/m));

/** Returns the name of the test script. Skips the placeholder from `npm init`, which always fails. */
export const findTestScript = ({ manifest: { scripts } }: NodePackage): string | undefined =>
  ['test', 'test:ci', 'test:unit'].find(
    (name) => /\S/.test(scripts[name] ?? '') && !/no test specified/i.test(scripts[name] ?? ''),
  );

/** Returns the folders with a manifest that match the globs of a workspace. A glob that begins with `!` excludes. */
export function findFoldersMatching(tree: Tree, manifestPattern: RegExp, globs: readonly string[]): readonly string[] {
  const includes = globs.filter((glob) => !glob.startsWith('!'));
  const excludes = globs.filter((glob) => glob.startsWith('!')).map((glob) => glob.slice(1));
  return tree
    .pathsMatching(manifestPattern)
    .map(folderOf)
    .filter(
      (folder) =>
        includes.some((glob) => matchesGlob(folder, glob) ?? true) &&
        !excludes.some((glob) => matchesGlob(folder, glob)),
    );
}

const maxWildcards = 4;
const maxAlternatives = 20;

/** Returns null for a glob that could take minutes to match, such as `{1..99999999}` or `+(a*)b`. No real one does. */
export function matchesGlob(path: string, glob: string): boolean | null {
  const isTooComplex =
    glob.split(/\*+|[{(]/).length > maxWildcards + 1 ||
    glob.split(',').length > maxAlternatives ||
    glob.length > 1_000 ||
    /\{[^}]*\.\.|[*+]\(/.test(glob);
  // Package managers look for the manifest, so `web/**` also matches `web` itself.
  return isTooComplex ? null : posix.matchesGlob(`${path}/manifest`, `${glob.replaceAll(/^\.\/|\/$/g, '')}/manifest`);
}

/** Returns the names and the folders by which a package asks for others, also as in `"money": "workspace:price@*"`. */
const referencesOf = memoize(({ tree, manifest }: NodePackage): ReadonlySet<string> => {
  const entries = Object.entries({ ...dependenciesOf(manifest), ...manifest.optionalDependencies });
  return new Set(
    entries.flatMap(([name, range]) => {
      const alias = /^(?:workspace|npm):(@?[^@]+)@/.exec(String(range))?.[1];
      const path = /^(?:(?:file|link|portal):|(?:workspace:)?(?=\.))(.+)/.exec(String(range))?.[1];
      return [name, alias ?? [], path === undefined ? [] : posix.join(tree.folder, path, '/')].flat();
    }),
  );
});

/** Who needs whom in a workspace, in the order of the members. Comparing each pair would take quadratic time. */
const graphOf = memoize((members: readonly NodePackage[]) => {
  const entries = members.flatMap((member, index) =>
    [member.manifest.name, `${member.tree.folder}/`].map((key) => ({ key, member, index })),
  );
  const byReference = Map.groupBy(entries, ({ key }) => key);
  const neededBy = memoize((pkg: NodePackage): readonly NodePackage[] =>
    [...referencesOf(pkg)]
      .flatMap((key) => byReference.get(key) ?? [])
      .toSorted((a, b) => a.index - b.index)
      .map(({ member }) => member),
  );
  const edges = Map.groupBy(
    members.flatMap((user) => neededBy(user).map((used) => ({ user, used }))),
    ({ used }) => used,
  );
  const usersOf = (member: NodePackage) => edges.get(member)?.map(({ user }) => user) ?? [];
  const ownersOf = (path: string) =>
    foldersAround(path)
      .flatMap((folder) => byReference.get(`${folder}/`) ?? [])
      .map(({ member }) => member);
  return { neededBy, usersOf, ownersOf };
});

/**
 * Returns the workspace members that contain changed files, and their transitive dependents. Returns all members if a
 * changed file belongs to none.
 */
export function findAffectedMembers(
  members: readonly NodePackage[],
  changedPaths: readonly string[],
): readonly NodePackage[] {
  const { ownersOf, usersOf } = graphOf(members);
  const ownerLists = changedPaths.map(ownersOf);
  if (ownerLists.some((pathOwners) => pathOwners.length === 0)) return members;
  const affected = new Set(ownerLists.flat());
  // A Set iterator also visits elements added during the loop, so this finds transitive dependents.
  for (const changed of affected) for (const user of usersOf(changed)) affected.add(user);
  return members.filter((member) => affected.has(member));
}

/** Returns `packages`, and the members that they depend on, also through others. */
export function withDependencies(
  packages: readonly NodePackage[],
  members: readonly NodePackage[],
  isEdge = (_user: NodePackage, _used: NodePackage) => true,
): ReadonlySet<NodePackage> {
  const found = new Set(packages);
  // A Set iterator also visits elements added during the loop.
  for (const pkg of found)
    for (const member of graphOf(members).neededBy(pkg)) if (isEdge(pkg, member)) found.add(member);
  return found;
}

/** Returns the members that `packages` depend on, also through others. */
export const listDependencies = (packages: readonly NodePackage[], members: readonly NodePackage[]) =>
  withDependencies(packages.flatMap(graphOf(members).neededBy), members);

const runsWith = (member: NodePackage, other: NodePackage): boolean =>
  other.manifest.name in member.manifest.dependencies;

/**
 * Sorts workspace members so that each comes after those that it depends on. In a cycle, `dependencies` win: `core` may
 * need `test-utils` for its tests, but `test-utils` needs `core` for its build.
 */
export function inDependencyOrder(members: readonly NodePackage[]): readonly NodePackage[] {
  const seen = new Set<NodePackage>();
  const listNeeded = memoize((member: NodePackage) => withDependencies([member], members, runsWith));
  const comesAfter = (member: NodePackage, other: NodePackage): boolean =>
    runsWith(member, other) || !listNeeded(other).has(member);
  const visit = (member: NodePackage): readonly NodePackage[] => {
    if (seen.has(member)) return [];
    seen.add(member);
    return [
      ...graphOf(members)
        .neededBy(member)
        .filter((other) => comesAfter(member, other))
        .flatMap(visit),
      member,
    ];
  };
  return members.flatMap(visit);
}

export const dependenciesOf = ({ dependencies, devDependencies, peerDependencies }: PackageJson) => ({
  ...dependencies,
  ...devDependencies,
  ...peerDependencies,
});
