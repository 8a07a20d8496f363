import { oneLine } from '../base/lines.ts';
import type { Submodules } from './commit/submodules.ts';

const lfs = 'Files in Git LFS are only pointers here. Leave them as they are: a change to one cannot be published.';

const aboutSubmodules = 'you can check out another commit that its server has, but changes in it are not published';

/** Facts about the clone that the agent cannot see, one sentence each. */
export function notesAbout({ present, missing }: Submodules, usesLfs: boolean): readonly string[] {
  const notes = [
    ...[...present.keys()].map((path) => `\`${path}\` is a submodule: ${aboutSubmodules}.`),
    ...missing.map(({ path, reason }) => `The submodule \`${path}\` is not here: ${reason}.`),
    ...(usesLfs ? [lfs] : []),
  ];
  return notes.map((note) => oneLine(note, 500));
}
