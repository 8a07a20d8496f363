import { blobIdOf, filterByAttribute, type TreeDiffEntry } from '../../file-entries.ts';
import { git } from '../../git.ts';
import { publishGitOptions, type ReadWorkRequest } from '../import.ts';
import type { Work } from '../work.ts';
import { ObjectReader } from './object-reader.ts';

const traitPatterns = Object.entries({
  /** As in git, a lone carriage return makes a file binary. */
  binary: /\0|\r[^\n]/,
  crlf: /\r\n/,
  lf: /[^\r]\n/,
  opening: /\n<{7}[ \r\n]/,
  closing: /\n>{7}[ \r\n]/,
});

/** The separator `=======` does not count, because it also underlines a heading. */
const markerNames = ['opening', 'closing'];

export interface Text {
  readonly id: string;
  readonly lineEndings: 'lf' | 'crlf' | 'mixed' | 'none';
  /** The kinds of conflict markers that it has. */
  readonly markers: readonly string[];
}

/** A regular file that is text after the change. `before` is null if it is new, or was something else. */
export interface TextChange {
  readonly path: string;
  readonly mode: string;
  readonly before: Text | null;
  readonly after: Text;
}

/** Reads both versions of the changed files, with one git process. */
export async function readTextChanges(request: ReadWorkRequest, changes: readonly TreeDiffEntry[]) {
  const isRegular = (modeAndId: string | null): modeAndId is string => modeAndId?.startsWith('100') === true;
  const versions = changes.flatMap(({ before, after }) => (isRegular(after) ? [before, after].filter(isRegular) : []));
  const traitsById = new Map(versions.map((version) => [blobIdOf(version), new Set<string>()]));
  let previousId = '';
  const reader = new ObjectReader(({ id }, text) => {
    const traits = traitsById.get(id);
    // Only a file's first chunk is sure to begin a line.
    const chunk = id === previousId ? text : `\n${text}`;
    previousId = id;
    for (const [name, pattern] of traitPatterns) if (!traits?.has('binary') && pattern.test(chunk)) traits?.add(name);
  });
  const input = [...traitsById.keys()].map((id) => `${id}\n`).join('');
  const options = { ...publishGitOptions(request), input, onOutput: (bytes: Buffer) => reader.write(bytes) };
  if (input !== '') await git(['cat-file', '--batch', '--buffer'], options);
  const textOf = (modeAndId: string | null): Text | null => {
    const id = isRegular(modeAndId) ? blobIdOf(modeAndId) : '';
    const traits = traitsById.get(id);
    if (traits === undefined || traits.has('binary')) return null;
    const [ending = 'none', other] = (['lf', 'crlf'] as const).filter((name) => traits.has(name));
    return { id, lineEndings: other ? 'mixed' : ending, markers: markerNames.filter((name) => traits.has(name)) };
  };
  return changes.flatMap(({ path, before, after }): TextChange[] => {
    const text = textOf(after);
    return after && text
      ? [{ path, mode: after.slice(0, after.indexOf(' ')), before: textOf(before), after: text }]
      : [];
  });
}

/**
 * Finds the files that have gained an opening or a closing conflict marker, other than by a rename. As in git, the `conflict-marker-size`
 * attribute exempts a file that is meant to contain markers.
 */
export async function findConflicts(request: ReadWorkRequest, { tree, staged }: Work, changes: readonly TextChange[]) {
  const paths = changes
    .filter(({ before, after }) => after.markers.some((name) => !before?.markers.includes(name)))
    .filter(({ after }) => !staged.baseFiles.some(({ modeAndId }) => modeAndId.endsWith(after.id)))
    .map(({ path }) => path);
  const options = { ...publishGitOptions(request), scratch: request.scratch };
  return filterByAttribute(tree, ['conflict-marker-size', 'unspecified'], paths, options);
}
