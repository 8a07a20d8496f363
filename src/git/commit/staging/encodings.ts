import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { readPlainFile } from '../../../base/files/plain-file.ts';
import { type GitOptions, git } from '../../git.ts';
import { holds, joined, line, separated } from '../../git-answers.ts';
import { inPublish, type WorkRequest } from '../import.ts';
import type { IndexFile } from './index-files.ts';

/** Larger than any text that people write. */
const maxTextBytes = 16 * 1024 ** 2;

/**
 * With the attribute `working-tree-encoding`, a file is UTF-16, for example, in every clone, and UTF-8 in git. Agents
 * often write UTF-8 into the clone. git would refuse that, or decode it as UTF-16. So this stores the text of such new
 * and changed files as it is. Returns them for the index.
 */
export async function writtenInUtf8(
  { clone, ...request }: WorkRequest,
  inBase: readonly IndexFile[],
  index: GitOptions,
): Promise<readonly IndexFile[]> {
  const rules = inBase.flatMap(({ path }) => (/(?:^|\/)\.gitattributes$/.test(path) ? [`:(top,literal)${path}`] : []));
  const options = inPublish({ clone, ...request });
  const search = ['grep', '--quiet', 'working-tree-encoding=', request.base, '--', ...rules];
  if (rules.length === 0 || !(await holds(search, options))) return [];
  const listed = await git(['ls-files', '--modified', '--others', '--exclude-standard', '-z'], index);
  const input = joined(separated(listed.stdout).filter((path) => !path.endsWith('/')));
  const { stdout } = await git(['check-attr', '-z', '--stdin', 'working-tree-encoding'], { ...index, input });
  const fields = stdout.split('\0');
  const files: IndexFile[] = [];
  for (let i = 0; i + 2 < fields.length; i += 3) {
    const [path = '', , encoding = ''] = fields.slice(i);
    if (['unspecified', 'unset'].includes(encoding)) continue;
    const text = await readPlainFile(join(clone, path), maxTextBytes);
    // Other encodings have zeros, or bytes that UTF-8 does not allow.
    if (text === null || /[\0\uFFFD]/.test(text)) continue;
    const id = await line(['hash-object', '-w', '--no-filters', '--stdin'], { ...options, input: text });
    const isProgram = ((await lstat(join(clone, path))).mode & 0o100) !== 0;
    files.push({ path, content: `${isProgram ? '100755' : '100644'} ${id}` });
  }
  return files;
}
