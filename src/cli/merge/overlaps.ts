/** Two open results that change the same file may conflict, or may do the same work twice. */

import { isLockFile } from '../../base/lock-files.ts';
import { isChangeLog } from '../../git/workspace/merging/change-log.ts';
import { shownResultOf } from '../../view/report/shown-result.ts';
import type { Work } from '../../view/work.ts';

export interface Overlap {
  readonly work: Work;
  readonly paths: readonly string[];
}

/** A result names only its first files. */
const listChangedPaths = ({ steps }: Work): readonly string[] =>
  steps.flatMap((step) => shownResultOf(step)?.changedFiles ?? []).at(-1)?.paths ?? [];

/** Leaves out change logs and lock files, which most changes share. */
export function listOverlaps(own: Work, pieces: readonly Work[]): readonly Overlap[] {
  const ownPaths = new Set(listChangedPaths(own).filter((path) => !isChangeLog(path) && !isLockFile(path)));
  const repositoryOf = ({ origin }: Work): string => origin.repository.toLowerCase();
  return pieces
    .filter((work) => work.id !== own.id && work.pull?.state === 'open' && repositoryOf(work) === repositoryOf(own))
    .map((work) => ({ work, paths: listChangedPaths(work).filter((path) => ownPaths.has(path)) }))
    .filter(({ paths }) => paths.length > 0);
}
