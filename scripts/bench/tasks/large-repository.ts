import { execFileSync } from 'node:child_process';
import { randomFillSync } from 'node:crypto';
import { closeSync, openSync, rmSync, writeSync } from 'node:fs';
import { git } from '../../../test/support/git/repository.ts';

const files = 2_000;
const fileBytes = 50_000;

/**
 * Creates a bare repository with 2,000 files of 50 kB on `main`. Each commit replaces them all, so it adds 100 MB to the
 * history. The content is random, so it cannot be compressed.
 */
export function makeLargeRepository(folder: string, commits: number): void {
  git('/', 'init', '--quiet', '--bare', '--initial-branch=main', folder);
  // Each commit has its own pack. For every clone, the server would search them for deltas for over ten minutes.
  git(folder, 'config', 'pack.window', '0');
  const settings = ['core.compression=0', 'fastimport.unpackLimit=0'].flatMap((one) => ['-c', one]);
  const content = Buffer.allocUnsafe(fileBytes);
  for (let commit = 1; commit <= commits; commit += 1) {
    // A file instead of a pipe, because a busy machine would switch between two programs 2,000 times.
    const stream = `${folder}.stream`;
    const written = openSync(stream, 'w');
    const message = `Change ${commit}`;
    const who = `Somebody <somebody@example.test> ${1_700_000_000 + commit} +0000`;
    const from = commit === 1 ? '' : 'from refs/heads/main^0\n';
    writeSync(written, `commit refs/heads/main\ncommitter ${who}\ndata ${message.length}\n${message}\n${from}`);
    for (let file = 0; file < files; file += 1) {
      writeSync(written, `M 100644 inline folder-${file % 40}/file-${file}\ndata ${fileBytes}\n`);
      writeSync(written, randomFillSync(content));
      writeSync(written, '\n');
    }
    closeSync(written);
    const input = openSync(stream, 'r');
    const args = [...settings, 'fast-import', '--quiet', '--depth=0'];
    execFileSync('git', args, { cwd: folder, stdio: [input, 'ignore', 'inherit'] });
    closeSync(input);
    rmSync(stream);
  }
}

/** Creates a bare repository with many small files, each with a name and a text of its own, 100 in a folder. */
export function makeWideRepository(folder: string, fileCount: number): void {
  git('/', 'init', '--quiet', '--bare', '--initial-branch=main', folder);
  const add = (path: string, text: string): string => `M 100644 inline ${path}\ndata ${text.length}\n${text}\n`;
  const entries = Array.from({ length: fileCount - 1 }, (_, file) => {
    const path = `src/part-${Math.floor(file / 5_000)}/module-${Math.floor(file / 100)}/file-${file}.js`;
    return add(path, `export const value = ${file};\n`);
  });
  const header = 'commit refs/heads/main\ncommitter Somebody <somebody@example.test> 1700000000 +0000\ndata 5\nStart\n';
  const input = [header, add('greeting.txt', 'hello\n'), ...entries].join('');
  execFileSync('git', ['fast-import', '--quiet'], { cwd: folder, input });
}
