import { isLockFile } from '../../base/lock-files.ts';
import { isTestFile } from '../../ecosystems/table.ts';
import { isChangeLog } from './merging/change-log.ts';

export const isDocument = (path: string): boolean => /\.(?:mdx?|rst|adoc)$/.test(path);

/** The files that follow the source, in this order. */
const laterKinds: readonly ((path: string) => boolean)[] = [isTestFile, isDocument, isChangeLog, isLockFile];

/** Orders the files of a change as a reviewer reads them: source, tests, documents, change logs, lock files. */
export const inReviewOrder = (paths: readonly string[]): readonly string[] =>
  paths
    .map((path) => ({ path, rank: laterKinds.findLastIndex((isOfKind) => isOfKind(path)) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ path }) => path);
