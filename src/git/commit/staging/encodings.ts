import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { readWholeFile } from '../../../base/files/regular-file.ts';
import type { GitFileEntry } from '../../file-entries.ts';
import type { GitOptions } from '../../git.ts';
import { gitList, gitOutput, gitSucceeds, readAttribute } from '../../git-queries.ts';
import { publishGitOptions, type ReadWorkRequest } from '../import.ts';

/**
 * Finds new and changed files that have the `working-tree-encoding` attribute but were written as UTF-8. Stores them as
 * blobs without conversion, and returns their index entries.
 *
 * The attribute tells git that the file on disk has another encoding, such as UTF-16. Agents often write UTF-8 anyway,
 * which git would reject or garble.
 */
export async function storeUtf8Files(
  request: ReadWorkRequest,
  baseFiles: readonly GitFileEntry[],
  indexOptions: GitOptions,
): Promise<readonly GitFileEntry[]> {
  const gitattributesPathspecs = baseFiles.flatMap(({ path }) =>
    /(?:^|\/)\.gitattributes$/.test(path) ? [`:(top,literal)${path}`] : [],
  );
  const options = publishGitOptions(request);
  const grepArgs = ['grep', '--quiet', 'working-tree-encoding=', request.base, '--', ...gitattributesPathspecs];
  if (gitattributesPathspecs.length === 0 || !(await gitSucceeds(grepArgs, options))) return [];
  const changed = await gitList(['ls-files', '--modified', '--others', '--exclude-standard', '-z'], indexOptions);
  const paths = changed.filter((path) => !path.endsWith('/'));
  const files: GitFileEntry[] = [];
  for (const [path, encoding] of await readAttribute('working-tree-encoding', paths, indexOptions)) {
    if (['unspecified', 'unset'].includes(encoding)) continue;
    const text = await readWholeFile(request.clone, path);
    // NUL bytes or invalid UTF-8 mean that the file really has another encoding.
    if (text === null || /[\0\uFFFD]/.test(text)) continue;
    const id = await gitOutput(['hash-object', '-w', '--no-filters', '--stdin'], { ...options, input: text });
    const isExecutable = ((await lstat(join(request.clone, path))).mode & 0o100) !== 0;
    files.push({ path, modeAndId: `${isExecutable ? '100755' : '100644'} ${id}` });
  }
  return files;
}
