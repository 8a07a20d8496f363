/** Without tests, a build or a type check is the only evidence that a dependency update works. */
import { isInFolder } from '../../ecosystems/tree.ts';
import { commandIdOf, type OwnCommand } from './own-commands.ts';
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
