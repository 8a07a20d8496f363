/**
 * Tells whether a repair has lost a part of the mesh's own change, or of the base branch's. A repair may move, reformat and adapt lines, and the
 * base branch may have got the same change, so a missing line alone proves nothing. This file is pure.
 *
 * A hunk is lost if more than half of its lines are missing, and either its file has left the diff, or a word that those
 * lines brought in is in neither the repaired diff nor the base branch's. So in a file with other changes, an edit
 * without a new word, such as two swapped arguments, can be lost unnoticed. So can the content of a binary or large file.
 */
import { isLockFile } from '../../base/lock-files.ts';
import { isChangeLog } from '../../git/workspace/merging/change-log.ts';
import { isDocument } from '../../git/workspace/review-order.ts';
import type { FileDiff, Hunk, RepairDiffs } from './repair-diffs.ts';

export type RepairKind = 'conflict' | 'checks';

/** The same comparison with the sides swapped. A file that the repaired diff lacks is as on the base branch. */
export function findLostBaseFile({ before, after, base, arrived }: RepairDiffs, kind: RepairKind): string | null {
  const findRepaired = indexByPath(after);
  const merged = base.filter((file) => findRepaired([file]).length > 0);
  return findLostFile({ before: merged, after: arrived, base: before }, kind);
}

/** Returns the first file that has lost a hunk, or null. */
export function findLostFile({ before, after, base }: Omit<RepairDiffs, 'arrived'>, kind: RepairKind): string | null {
  const [findAfter, findOnBase] = [indexByPath(after), indexByPath(base)];
  const [linesBefore, linesAfter] = [countLines(hunksOf(before)), countLines(hunksOf(after))];
  const hasLostHunk = (file: FileDiff): boolean => {
    const onBase = findOnBase([file]);
    const repaired = findAfter([file, ...onBase]);
    // An agent must be free to reword a document, and to rewrite the change so that a check passes.
    if (repaired.length > 0 && (kind === 'checks' || file.isOpaque || isDocument(file.path))) return false;
    const [ownLines, baseLines] = [countLines(file.hunks), countLines(hunksOf(onBase).map(withoutEditedLines))];
    // Lines are counted, so that the same fix in a second file is not mistaken for a move to that file.
    const isMissing = (side: Side, line: string): boolean =>
      baseLines(side, line) === 0 && linesAfter(side, line) <= linesBefore(side, line) - ownLines(side, line);
    // Removed lines count too: if the base branch has renamed `sum`, the repair rightly drops that word.
    const knownTokens = tokensOf(
      hunksOf([...repaired, ...onBase]).flatMap(({ added, removed }) => [...added, ...removed]),
    );
    return file.hunks.some((hunk) => {
      const side = listTellingLines(hunk.added).length > 0 ? 'added' : 'removed';
      const lines = listTellingLines(hunk[side]);
      const missing = lines.filter((line) => isMissing(side, line));
      if (missing.length * 2 <= lines.length) return false;
      const replacedTokens = tokensOf(side === 'added' ? hunk.removed : []);
      return (
        repaired.length === 0 ||
        [...tokensOf(missing)].some((token) => !replacedTokens.has(token) && !knownTokens.has(token))
      );
    });
  };
  return selectComparedFiles(before).find(hasLostHunk)?.path ?? null;
}

/** Lock files and change logs only accompany a change. So do documents, unless there is nothing else. */
function selectComparedFiles(change: readonly FileDiff[]): readonly FileDiff[] {
  const files = change.filter(({ path }) => !isLockFile(path) && !isChangeLog(path));
  const code = files.filter(({ path }) => !isDocument(path));
  return code.length > 0 ? code : files;
}

/** A hunk that turns `log(password)` into `info(password)` has not deleted that line: half of its words remain. */
function withoutEditedLines({ added, removed }: Hunk): Hunk {
  const addedTokens = tokensOf(added);
  const isDeleted = (line: string): boolean => {
    const tokens = [...tokensOf([line])];
    return tokens.filter((token) => addedTokens.has(token)).length * 2 < tokens.length;
  };
  return { added, removed: removed.filter(isDeleted) };
}

/** Returns a function that finds the same files in `diff`, also under their names before or after a rename. */
function indexByPath(diff: readonly FileDiff[]): (files: readonly FileDiff[]) => readonly FileDiff[] {
  const pathsOf = ({ oldPath, path }: FileDiff) => [oldPath, path];
  const byPath = new Map(diff.flatMap((file) => pathsOf(file).map((path) => [path, file] as const)));
  return (files) => [...new Set(files.flatMap(pathsOf).flatMap((path) => byPath.get(path) ?? []))];
}

const hunksOf = (files: readonly FileDiff[]): readonly Hunk[] => files.flatMap(({ hunks }) => hunks);

type Side = keyof Hunk;

/** Returns a function that says how often the hunks add or remove a line. */
function countLines(hunks: readonly Hunk[]): (side: Side, line: string) => number {
  const group = (side: Side) =>
    Map.groupBy(
      hunks.flatMap((hunk) => hunk[side]),
      normalize,
    );
  const groups = { added: group('added'), removed: group('removed') };
  return (side, line) => groups[side].get(normalize(line))?.length ?? 0;
}

/** Removes what a formatter changes within a line. */
const normalize = (line: string): string => line.replaceAll(/[\s'"]/g, '').replace(/[,;]$/, '');

/** Matches a word or an operator. */
const tokenPattern = /[\p{L}\p{N}_]+|[!=]==|[-+*/%<>!=]=|([-+*<>&|?])\1|[-+*/%<>!=&|^~?]/gu;

const tokensOf = (lines: readonly string[]): ReadonlySet<string> =>
  new Set(lines.flatMap((line) => line.match(tokenPattern) ?? []));

/** A blank line or a `});` is in almost every diff, so finding it there says nothing. */
const listTellingLines = (lines: readonly string[]): readonly string[] =>
  lines.filter((line) => line.search(tokenPattern) >= 0);
