import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { CheckpointFolder } from '../../../src/peer/checkpoints/folder.ts';
import type { BlobId, TaskId } from '../../../src/protocol/values/ids.ts';
import { checkpointContract } from '../../contracts/checkpoints.ts';

const task = 'a'.repeat(64) as TaskId;
const idOf = (text: string): BlobId => createHash('sha256').update(text).digest('hex') as BlobId;
async function* chunksOf(...texts: string[]): AsyncGenerator<Uint8Array> {
  for (const text of texts) yield Buffer.from(text);
}

let home = '';
let folder: CheckpointFolder;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'checkpoints-'));
  folder = new CheckpointFolder(home);
});
afterEach(() => rmSync(home, { recursive: true }));

const made = (text: string): string => {
  const file = join(home, 'made');
  writeFileSync(file, text);
  return file;
};
const all = (): readonly string[] => readdirSync(join(home, 'checkpoints'), { recursive: true }).map(String).sort();

checkpointContract('the folder', async () => {
  const root = mkdtempSync(join(tmpdir(), 'checkpoints-'));
  const kept = new CheckpointFolder(root);
  // The file system's clock decides which one came last.
  const later = async (content: string, keep: () => Promise<unknown>): Promise<BlobId> => {
    await new Promise((resolve) => setTimeout(resolve, 20));
    await keep();
    return idOf(content);
  };
  return {
    keep: (of, content, committed) =>
      later(content, () => {
        writeFileSync(join(root, 'made'), content);
        return kept.save(of, join(root, 'made'), committed);
      }),
    receive: (of, content) => later(content, () => kept.receive(of, idOf(content), chunksOf(content))),
    has: async (of, blob) => (await kept.find(of, blob)) !== null,
    forget: (of) => kept.remove(of),
    restart: (open) => new CheckpointFolder(root).sweep((name) => open.includes(name as TaskId)),
    remove: async () => rmSync(root, { recursive: true }),
  };
});

describe('the folder of checkpoints', () => {
  it('names checkpoints by their content', async () => {
    expect(await folder.save(task, made('work'))).toEqual({ blob: idOf('work'), bytes: 4 });
    const path = await folder.find(task, idOf('work'));
    expect(readFileSync(path ?? '', 'utf8')).toBe('work');
    expect(await folder.find(task, idOf('other'))).toBeNull();
  });

  it('accepts a copy in chunks', async () => {
    await folder.receive(task, idOf('two parts'), chunksOf('two ', 'parts'));
    expect(readFileSync((await folder.find(task, idOf('two parts'))) ?? '', 'utf8')).toBe('two parts');
  });

  it('discards a copy with the wrong content, above the size limit, or cut short', async () => {
    await expect(folder.receive(task, idOf('one'), chunksOf('another'))).rejects.toMatchObject({ code: 'damaged' });
    const small = new CheckpointFolder(home, 5);
    await expect(small.receive(task, idOf('a large one'), chunksOf('a lar', 'ge one'))).rejects.toMatchObject({
      code: 'too-large',
    });
    await expect(small.save(task, made('a large one'))).rejects.toMatchObject({ code: 'too-large' });
    const cut = async function* (): AsyncGenerator<Uint8Array> {
      yield Buffer.from('on');
      throw new Error('the stream was reset');
    };
    await expect(folder.receive(task, idOf('one'), cut())).rejects.toThrow('the stream was reset');
    expect(all()).toEqual([]);
  });

  it('removes partial copies, the checkpoints of ended tasks, and those that it is told to forget', async () => {
    const other = 'b'.repeat(64) as TaskId;
    await folder.save(task, made('1'));
    await folder.save(other, made('2'));
    writeFileSync(join(home, 'checkpoints', '.half'), 'x');
    await folder.sweep((name) => name === other);
    expect(all()).toEqual([other, `${other}/${idOf('2')}`]);
    await folder.save(other, made('3'));
    await folder.remove(other, idOf('3'));
    expect(all()).toEqual([other, `${other}/${idOf('3')}`]);
    await folder.remove(other, idOf('2'));
    expect(all()).toEqual([]);
  });
});
