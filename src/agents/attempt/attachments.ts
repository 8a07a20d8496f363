import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { clip } from '../../base/lines.ts';
import { visibleText } from '../../github/issue-text.ts';
import { filesIn, replaceFiles } from '../../github/text/attached-files.ts';
import { picturesIn, replacePictures } from '../../github/text/pictures.ts';
import type { Task } from '../../protocol/record.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { Forge } from '../forge/forge.ts';

/** Of each kind. */
const mostAttachments = 10;

/**
 * Loads the pictures and files that are attached to an issue or pull request into a folder, and names them in the task's
 * text. An agent in a sandbox could not open their addresses.
 */
export async function withAttachments(
  task: Task,
  forge: Pick<Forge, 'picture' | 'file'>,
  folder: string,
): Promise<Task> {
  const { source, prompt } = task.body;
  if (source.type === 'prompt') return task;
  const loaded = new Map<string, string>();
  const keep = async (what: string, name: string, bytes: Uint8Array): Promise<void> => {
    const path = join(folder, name);
    await mkdir(folder, { recursive: true });
    await writeFile(path, bytes);
    loaded.set(what, path);
  };
  for (const [index, id] of picturesIn(prompt).slice(0, mostAttachments).entries()) {
    const picture = await forge.picture(source.number, id);
    if (picture !== null) await keep(id, `picture-${index + 1}.${picture.type}`, picture.bytes);
  }
  for (const [index, address] of filesIn(prompt).slice(0, mostAttachments).entries()) {
    const bytes = await forge.file(address);
    if (bytes !== null) await keep(address, `file-${index + 1}-${nameIn(address)}`, bytes);
  }
  const withPictures = replacePictures(prompt, (id) =>
    loaded.has(id) ? `[image: ${loaded.get(id)}]` : '[an image that could not be loaded]',
  );
  const text = replaceFiles(
    withPictures,
    (address) => loaded.get(address) ?? `${address} "this file could not be loaded"`,
  );
  return text === prompt ? task : { ...task, body: { ...task.body, prompt: text } };
}

/** The end of the file's name, which has its type. */
const nameIn = (address: string): string =>
  address
    .slice(address.lastIndexOf('/') + 1)
    .replaceAll(/%[\da-f]{2}|[^\w.-]/gi, '_')
    .slice(-80);

/**
 * Adds the description of its pull request to what a follow-up knows. That of a fork is left out: its author has no write
 * access, and can edit it after somebody has read it.
 */
export async function withDescription(task: Task, forge: Pick<Forge, 'pullDescription'>): Promise<Task> {
  const { source } = task.body;
  if (source.type !== 'pull' || source.fork !== undefined) return task;
  const description = clip(visibleText((await forge.pullDescription?.(source.number)) ?? '').trim(), Limits.origin);
  if (description === '') return task;
  const origin = [source.origin ?? [], `The description of the pull request:\n\n${description}`].flat().join('\n\n');
  return { ...task, body: { ...task.body, source: { ...source, origin } } };
}
