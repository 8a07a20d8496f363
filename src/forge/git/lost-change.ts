/**
 * Tells whether a repair has lost a part of the mesh's own change. A repair may move, reformat and adapt lines, and the
 * base branch may have got the same change, so a missing line alone proves nothing. This file is pure.
 */
import { isLockFile } from '../../base/lock-files.ts';
import { isDocument } from '../../git/review-order.ts';
import { isChangeLog } from '../../git/workspace/merging/change-log.ts';
import type { FileDiff, Hunk, RepairDiffs } from './repair-diffs.ts';

export type RepairKind = 'conflict' | 'checks';

/** Returns the first file that has lost a hunk, or null. */
export function findLostFile({ before, after, base }: RepairDiffs, kind: RepairKind): string | null {
  const [findAfter, findOnBase] = [indexByPath(after), indexByPath(base)];
  const repairedLines = collectLines(after);
  const hasLostHunk = (file: FileDiff): boolean => {
    const onBase = findOnBase([file]);
    const repaired = findAfter([file, ...onBase]);
    // To fix a check, an agent must be free to rewrite the change.
    if (repaired.length > 0 && (kind === 'checks' || file.isOpaque)) return false;
    const baseLines = collectLines(onBase);
    // Removed lines count too: if the base branch has renamed `sum`, the repair rightly drops that word.
    const knownTokens = tokensOf(
      hunksOf([...repaired, ...onBase]).flatMap(({ added, removed }) => [...added, ...removed]),
    );
    return file.hunks.some((hunk) => {
      const side = listTellingLines(hunk.added).length > 0 ? 'added' : 'removed';
      const lines = listTellingLines(hunk[side]);
      const missing = lines.filter(
        (line) => ![repairedLines, baseLines].some((known) => known[side].has(normalize(line))),
      );
      if (missing.length * 2 <= lines.length) return false;
      const replacedTokens = tokensOf(side === 'added' ? hunk.removed : []);
      return (
        repaired.length === 0 ||
        [...tokensOf(missing)].some((token) => !replacedTokens.has(token) && !knownTokens.has(token))
      );
    });
  };
  return before.filter(isCompared).find(hasLostHunk)?.path ?? null;
}

/** A repair generates lock files again, and may reword documents. */
const isCompared = ({ path }: FileDiff): boolean => !isLockFile(path) && !isDocument(path) && !isChangeLog(path);

/** Returns a function that finds the same files in `diff`, also under their names before or after a rename. */
function indexByPath(diff: readonly FileDiff[]): (files: readonly FileDiff[]) => readonly FileDiff[] {
  const pathsOf = ({ oldPath, path }: FileDiff) => [oldPath, path];
  const byPath = new Map(diff.flatMap((file) => pathsOf(file).map((path) => [path, file] as const)));
  return (files) => [...new Set(files.flatMap(pathsOf).flatMap((path) => byPath.get(path) ?? []))];
}

const hunksOf = (files: readonly FileDiff[]): readonly Hunk[] => files.flatMap(({ hunks }) => hunks);

function collectLines(files: readonly FileDiff[]): Record<keyof Hunk, ReadonlySet<string>> {
  const collect = (side: keyof Hunk) => new Set(hunksOf(files).flatMap((hunk) => hunk[side].map(normalize)));
  return { added: collect('added'), removed: collect('removed') };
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
