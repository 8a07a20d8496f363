/** Says where a build is evidence. Without tests, a build or a type check is all that shows that a dependency update works. */
import { withMemberBuilds } from '../../ecosystems/ecosystem.ts';
import { isInFolder } from '../../ecosystems/tree.ts';
import { setupIdOf } from '../results.ts';
import { commandIdOf, type OwnCommand, type OwnCommands } from './own-commands.ts';
import type { Project } from './projects.ts';

/** Only a detected command counts. The name of a CI job does not say what the job does. */
export const isBuildCheck = ({ command }: OwnCommand): boolean =>
  /^(?:p?npm|yarn|bun) run (?:build|type-?check)(?: |$)/.test(command.name);

/** Returns the ids of the build checks that use the changed dependencies. Returns none if anything else has changed too. */
export function listUpdateBuildIds(
  lints: readonly OwnCommand[],
  projects: readonly Project[],
  changedPaths: readonly string[],
): readonly string[] {
  const builds = changedPaths.map((path) => {
    // An inner project comes after those around it.
    const owner = projects.findLast(
      ({ tree, ecosystem }) => isInFolder(path, tree.folder) && ecosystem.inputs.test(path),
    );
    return lints
      .filter((lint) => lint.project === owner && isBuildCheck(lint))
      .map(({ command }) => commandIdOf(command));
  });
  return builds.some((ids) => ids.length === 0) ? [] : [...new Set(builds.flat())];
}

/** Returns the builds whose committed output the tests import, and those of the edited members that have no tests. */
export function listNeededBuildIds({ tests, lints }: OwnCommands, changedPaths: readonly string[]): readonly string[] {
  const builds = new Set([...tests.map(({ command }) => command.build), ...lints.map(({ command }) => command)]);
  const isEdited = (folder: string): boolean => changedPaths.some((path) => isInFolder(path, folder));
  return [...builds]
    .flatMap(withMemberBuilds)
    .filter(({ hasImportedOutput, isOnlyCheck, folder }) => hasImportedOutput || (isOnlyCheck && isEdited(folder)))
    .map(setupIdOf);
}
