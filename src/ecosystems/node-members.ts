/** Which members of a workspace a change needs built. In doubt, it needs all. */
import { posix } from 'node:path';
import { escapeRegExp } from '../base/lines.ts';
import { findInstallScripts } from './node-install.ts';
import { dependenciesOf, findAffectedMembers, type NodePackage } from './node-package.ts';
import { folderOf, isInFolder, type Tree } from './tree.ts';

/** Bounds the search for members that use another without declaring it. */
const maxSearchedFiles = 3_000;
const unsearchedPattern = /(?:^|\/)(?:Dockerfile|LICENSE)$|\.(?:md|png|jpe?g|gif|svg|ico|webp|woff2?|snap)$/;

/** Returns the changed members, their dependents, and all that these depend on. Null stands for all members. */
export async function findNeededMembers(
  root: NodePackage,
  members: readonly NodePackage[],
  changedPaths: readonly string[],
): Promise<readonly NodePackage[] | null> {
  const affected = findAffectedMembers(members, changedPaths);
  const needed = new Set(affected);
  // A Set iterator also visits elements added during the loop.
  for (const { manifest } of needed)
    for (const member of members) if (member.manifest.name in dependenciesOf(manifest)) needed.add(member);
  const others = members.filter((member) => !needed.has(member));
  const editsManifest = changedPaths.some((path) => posix.basename(path) === 'package.json');
  if (others.length === 0 || editsManifest || (await mayConnectMembers(root, members))) return null;
  // A needed member could miss another's output, and the change could break the build of another.
  for (const member of members)
    if (await mayUse(member, needed.has(member) ? others : [...needed], members)) return null;
  return members.filter((member) => needed.has(member));
}

async function mayConnectMembers({ tree, manifest }: NodePackage, members: readonly NodePackage[]): Promise<boolean> {
  const installsOnlyHooks = findInstallScripts(manifest).every((name) =>
    /^(?:husky|lefthook|simple-git-hooks)(?: install)?$/.test(manifest.scripts[name] ?? ''),
  );
  return (
    !installsOnlyHooks ||
    members.some((member) => member.tree.hasLinks) ||
    members.flatMap((member) => member.tree.paths).length > maxSearchedFiles ||
    tree.anyContentMatches(tree.pathsMatching(/^[^/]*(?:config|rc\b)[^/]*$/), /\b(?:paths|alias|moduleNameMapper)\b/)
  );
}

/** Whether a member's files name one of `others` that its manifest lacks, or a path that may lead to one. */
async function mayUse(
  { tree, manifest }: NodePackage,
  others: readonly NodePackage[],
  members: readonly NodePackage[],
) {
  const undeclared = others.filter((other) => !(other.manifest.name in dependenciesOf(manifest)));
  const names = undeclared.flatMap(({ manifest: { name, bin } }) => [
    name,
    ...(typeof bin === 'string' ? [] : Object.keys(bin)),
  ]);
  const namePattern = new RegExp(`(?<![\\w-])(?:${names.map(escapeRegExp).join('|')})(?![\\w-])`);
  const isIn = (path: string, packages: readonly NodePackage[]) =>
    packages.some((one) => isInFolder(`${path}/`, one.tree.folder));
  for (const file of undeclared.length === 0 ? [] : tree.paths.filter((path) => !unsearchedPattern.test(path))) {
    const text = await tree.read(file);
    if (namePattern.test(text)) return true;
    for (const path of listParentPaths(text)) {
      // A path is relative to its file, or to the folder in which the member's scripts run.
      const [fromFile, fromMember] = [posix.join(tree.folder, folderOf(file), path), posix.join(tree.folder, path)];
      if (isIn(fromFile, undeclared) || isIn(fromMember, undeclared)) return true;
      if (!isIn(fromFile, members) && mayBeCode(fromFile, tree.root)) return true;
    }
  }
  return false;
}

/** Also finds `join(dir, '..', 'core')`. */
const listParentPaths = (text: string): readonly string[] =>
  text.replaceAll(/['"],\s*['"]/g, '/').match(/(?<![\w.])\.\.(?:\/[\w@./-]*|(?=['"]))/g) ?? [];

/** Code outside the members may use any of them. A shared `tsconfig.json` does not, nor does a test's made-up path. */
const mayBeCode = (path: string, root: Tree): boolean =>
  !path.endsWith('.json') && root.paths.some((one) => one.startsWith(path.replace(/\.\w+$|^\.\/?$/, '')));
