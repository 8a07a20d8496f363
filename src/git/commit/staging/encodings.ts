import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { readRegularFile } from '../../../base/files/regular-file.ts';
import { type GitOptions, git } from '../../git.ts';
import { gitOutput, gitSucceeds, joinNul, splitNul } from '../../git-queries.ts';
import { publishGitOptions, type WorkRequest } from '../import.ts';
import type { IndexFile } from './index-files.ts';

/** Maximum size of a file to check. Handwritten text is smaller. */
const maxTextBytes = 16 * 1024 ** 2;

/**
 * Finds new and changed files that have a `working-tree-encoding` but were written as UTF-8. Stores them unconverted
 * and returns their index entries.
 *
 * With that attribute, a file is UTF-8 in git and, for example, UTF-16 in a clone. Agents often write UTF-8 anyway,
 * which git would reject or decode as UTF-16.
 */
export async function storeUtf8Files(
  { clone, ...request }: WorkRequest,
  baseFiles: readonly IndexFile[],
  index: GitOptions,
): Promise<readonly IndexFile[]> {
  const attributePathspecs = baseFiles.flatMap(({ path }) =>
    /(?:^|\/)\.gitattributes$/.test(path) ? [`:(top,literal)${path}`] : [],
  );
  const options = publishGitOptions({ clone, ...request });
  const grepArgs = ['grep', '--quiet', 'working-tree-encoding=', request.base, '--', ...attributePathspecs];
  if (attributePathspecs.length === 0 || !(await gitSucceeds(grepArgs, options))) return [];
  const listed = await git(['ls-files', '--modified', '--others', '--exclude-standard', '-z'], index);
  const input = joinNul(splitNul(listed.stdout).filter((path) => !path.endsWith('/')));
  const { stdout } = await git(['check-attr', '-z', '--stdin', 'working-tree-encoding'], { ...index, input });
  const fields = stdout.split('\0');
  const files: IndexFile[] = [];
  for (let i = 0; i + 2 < fields.length; i += 3) {
    const [path = '', , encoding = ''] = fields.slice(i);
    if (['unspecified', 'unset'].includes(encoding)) continue;
    const text = await readRegularFile(join(clone, path), maxTextBytes);
    // NUL bytes or invalid UTF-8 mean that the file really has another encoding.
    if (text === null || /[\0\uFFFD]/.test(text)) continue;
    const id = await gitOutput(['hash-object', '-w', '--no-filters', '--stdin'], { ...options, input: text });
    const isExecutable = ((await lstat(join(clone, path))).mode & 0o100) !== 0;
    files.push({ path, content: `${isExecutable ? '100755' : '100644'} ${id}` });
  }
  return files;
}
