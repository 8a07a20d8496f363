/** A change must not instruct its own reviewer. So the reviewer's clone has the base commit's instructions and settings. */
import { isMac } from '../../base/systems/macos.ts';
import { type CommitFiles, isAtOrBelow, resolveInCommit } from '../../git/commit-files.ts';
import { isAttributesFile, isSymlink } from '../../git/file-entries.ts';
import type { FileReplacement } from '../../git/workspace/disposable-clone.ts';
import { instructionsPattern } from '../../project/read/notable-changes.ts';
import { findImports } from '../executors/guidance.ts';

/** On a Mac's disk, an agent that opens `CLAUDE.md` also finds `claude.md`. */
const pattern = new RegExp(instructionsPattern, isMac ? 'i' : '');
/**
 * With the slash, the pattern also matches a link that is named like a folder of instructions, such as `.claude`. Git's
 * attributes count too, because `* -diff` would hide the change from `git diff`.
 */
const isInstruction = (path: string): boolean =>
  pattern.test(path) || pattern.test(`${path}/`) || isAttributesFile({ path });

/** Claude Code expands `@path` in these files, and in the files that they import. */
const importingPattern = /(?:^|\/)(?:(?:AGENTS|CLAUDE)(?:\.\w+)?\.md$|\.claude\/rules(?:\/|$))/;
const maxImportDepth = 5;

/** Returns the base commit's instructions. A file that one of them links to or imports counts too. */
export async function findBaseInstructions(base: CommitFiles): Promise<FileReplacement> {
  const instructions = base.files.filter(({ path }) => isInstruction(path));
  const links = instructions.filter(({ modeAndId }) => isSymlink(modeAndId)).map(({ path }) => path);
  const imports = await listImports(
    base,
    instructions.map(({ path }) => path).filter((path) => importingPattern.test(path)),
  );
  const { files, paths } = await base.reach([...links, ...imports]);
  const reachedPaths = new Set(files.map(({ path }) => path));
  const isInBase = (path: string, modeAndId: string): boolean =>
    base.files.some((file) => file.path === path && file.modeAndId === modeAndId);
  return {
    files: [...instructions, ...files],
    replaces: ({ path, modeAndId }) =>
      isInstruction(path) ||
      // Some instructions lie below this folder, so a link in its place could supply them.
      (path.toLowerCase() === '.github' && isSymlink(modeAndId) && !isInBase(path, modeAndId)) ||
      reachedPaths.has(path) ||
      // The change may also add a file that a dangling link leads to, or a link on the way to that file.
      paths.some((reached) => isAtOrBelow(path, reached) || (isSymlink(modeAndId) && isAtOrBelow(reached, path))),
  };
}

async function listImports(base: CommitFiles, importers: readonly string[]): Promise<readonly string[]> {
  const imports = new Set<string>();
  let paths = importers;
  for (let depth = 0; depth < maxImportDepth && paths.length > 0; depth++) {
    const found: string[] = [];
    for (const file of (await base.reach(paths)).files.filter(({ modeAndId }) => modeAndId.startsWith('100')))
      found.push(...findImports(await base.read(file)).flatMap((name) => resolveInCommit(file.path, name) ?? []));
    // A folder cannot be imported, and `@src` may be a name in a sentence.
    const isFolder = (path: string): boolean => base.files.some((file) => file.path.startsWith(`${path}/`));
    paths = [...new Set(found)].filter((path) => !imports.has(path) && !isFolder(path));
    for (const path of paths) imports.add(path);
  }
  return [...imports];
}
