import { oneLine } from '../base/lines.ts';
import type { ClonedSubmodules } from './submodules.ts';

const lfsNote = 'Files in Git LFS are only pointers here. Leave them as they are: a change to one cannot be published.';

const submoduleNote = 'you can check out another commit that its server has, but changes in it are not published';

/** Returns hints for the agent's prompt about limitations of the clone: submodules and Git LFS files. */
export function describeCloneLimitations(
  { mirrorDirsByPath, missing }: ClonedSubmodules,
  usesLfs: boolean,
): readonly string[] {
  const notes = [
    ...[...mirrorDirsByPath.keys()].map((path) => `\`${path}\` is a submodule: ${submoduleNote}.`),
    ...missing.map(({ path, reason }) => `The submodule \`${path}\` is not here: ${reason}.`),
    ...(usesLfs ? [lfsNote] : []),
  ];
  return notes.map((note) => oneLine(note, 500));
}
