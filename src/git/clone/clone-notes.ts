import { oneLine } from '../../base/lines.ts';
import { isEncryption, isLfs } from '../commit/checks/filters.ts';
import type { ClonedSubmodules } from './submodules.ts';

const lfsNote = 'Files in Git LFS are only pointers here. Leave them as they are: a change to one cannot be published.';

const encryptionNote =
  'The files with a `crypt` or `git-crypt` filter in `.gitattributes` are encrypted, and there is no key here. Do not add, change or move such a file: that cannot be published.';

const submoduleNote = 'you can check out another commit that its server has, but changes in it are not published';

/** Returns hints for the agent's prompt about limitations of the clone: submodules, Git LFS and encrypted files. */
export function describeCloneLimitations(
  { mirrorDirsByPath, missing }: ClonedSubmodules,
  filters: readonly string[],
): readonly string[] {
  const notes = [
    ...[...mirrorDirsByPath.keys()].map((path) => `\`${path}\` is a submodule: ${submoduleNote}.`),
    ...missing.map(({ path, reason }) => `The submodule \`${path}\` is not here: ${reason}.`),
    ...(filters.some(isLfs) ? [lfsNote] : []),
    ...(filters.some(isEncryption) ? [encryptionNote] : []),
  ];
  return notes.map((note) => oneLine(note, 500));
}
