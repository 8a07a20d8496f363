import { isSnapFolder } from '../../base/systems/snap.ts';
import { tools } from '../../project/read/tools/table.ts';
import { findExecutable, listUsableFolders } from '../../sandbox/processes/search-path.ts';
import { type Finding, warningFinding } from './finding.ts';

const programs = [...new Set(Object.values(tools).map(({ versionCommand }) => versionCommand[0]))];

/** Warns of the languages and package managers that this PC has only from snap. */
export async function checkSnapPrograms(searchPath: string | undefined): Promise<readonly Finding[]> {
  const snapFolders = listUsableFolders(searchPath, false).filter(isSnapFolder);
  const usableFolders = listUsableFolders(searchPath, true);
  const missing: string[] = [];
  for (const program of programs) {
    const isSnap = (await findExecutable(snapFolders, program)) !== null;
    if (isSnap && (await findExecutable(usableFolders, program)) === null) missing.push(program);
  }
  if (missing.length === 0) return [];
  return [
    warningFinding(
      `programs from snap cannot run in the sandbox, so tasks lack ${missing.join(', ')}: if your repositories need such a program, install it without snap`,
    ),
  ];
}
