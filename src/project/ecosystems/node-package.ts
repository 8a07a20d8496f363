import { parse as parseYaml } from 'yaml';
import { z } from 'zod';
import { parseAs } from '../../base/parse-json.ts';
import { folderOf, isBelow, type Tree } from '../tree.ts';

const names = z.record(z.string(), z.unknown()).catch({});
const patterns = z.array(z.string());
const withPackages = z.object({ packages: patterns }).transform(({ packages }) => packages);

/** A field of the wrong type counts as absent. The package manager reports it. */
const manifestSchema = z.object({
  name: z.string().catch(''),
  scripts: z.record(z.string(), z.string().catch('')).catch({}),
  dependencies: names,
  devDependencies: names,
  peerDependencies: names,
  /** Such as `pnpm@10.4.1`. */
  packageManager: z.string().catch(''),
  workspaces: z.union([patterns, withPackages]).catch([]),
  main: z.string().catch(''),
  exports: z.unknown().optional(),
});

export type Manifest = z.infer<typeof manifestSchema>;

export interface Package {
  readonly tree: Tree;
  readonly manifest: Manifest;
}

export const packageIn = async (tree: Tree): Promise<Package> => ({
  tree,
  manifest: parseAs(manifestSchema, await tree.read('package.json')) ?? manifestSchema.parse({}),
});

export function yamlIn(text: string): unknown {
  try {
    return parseYaml(text, { logLevel: 'silent' });
  } catch {
    return null;
  }
}

/** The folders of a workspace's members, relative to it. */
export async function memberFolders({ tree, manifest }: Package): Promise<readonly string[]> {
  const ofPnpm = withPackages.safeParse(yamlIn(await tree.read('pnpm-workspace.yaml'))).data ?? [];
  const all = [...manifest.workspaces, ...ofPnpm];
  const included = all.filter((glob) => !glob.startsWith('!')).map(matcherOf);
  const excluded = all.filter((glob) => glob.startsWith('!')).map((glob) => matcherOf(glob.slice(1)));
  return tree
    .matching(/\/package\.json$/)
    .map(folderOf)
    .filter((folder) => included.some((one) => one.test(folder)) && !excluded.some((one) => one.test(folder)));
}

function matcherOf(glob: string): RegExp {
  // More wildcards than any workspace has would make the pattern backtrack for minutes.
  const parts = glob.replaceAll(/^\.\/|\/$/g, '').split(/(\*+)/, 9);
  const source = parts.map((part) =>
    part === '*' ? '[^/]*' : part.startsWith('**') ? '.*' : part.replaceAll(/\W/g, '\\$&'),
  );
  return new RegExp(`^${source.join('')}$`);
}

/** The members with changed files, and all that depend on them. A change outside of the members touches all. */
export function touchedMembers(members: readonly Package[], changed: readonly string[]): readonly Package[] {
  const owners = changed.map((path) => members.filter(({ tree }) => isBelow(path, tree.folder)));
  if (owners.some((some) => some.length === 0)) return members;
  const touched = new Set(owners.flat());
  // A set's iterator also visits what is added meanwhile.
  for (const { manifest } of touched) {
    for (const member of members) if (manifest.name in dependenciesOf(member.manifest)) touched.add(member);
  }
  return members.filter((member) => touched.has(member));
}

export const dependenciesOf = ({ dependencies, devDependencies, peerDependencies }: Manifest) => ({
  ...dependencies,
  ...devDependencies,
  ...peerDependencies,
});
