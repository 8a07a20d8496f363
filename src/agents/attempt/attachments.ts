import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { clip } from '../../base/lines.ts';
import { visibleText } from '../../github/issue-text.ts';
import { findFileUrls, replaceFileUrls } from '../../github/text/attached-files.ts';
import { findImageIds, replaceImagePlaceholders } from '../../github/text/images.ts';
import type { Task } from '../../protocol/record.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { Forge } from '../forge/forge.ts';

/** Applies to images and to files separately. */
const maxAttachments = 10;

/**
 * Downloads the images and files attached to an issue or pull request into `folder`, and replaces their URLs in the
 * prompt with local paths. A sandboxed agent cannot open the URLs.
 */
export async function withAttachments(
  task: Task,
  forge: Pick<Forge, 'fetchImage' | 'fetchAttachment'>,
  folder: string,
): Promise<Task> {
  const { source, prompt } = task.body;
  if (source.type === 'prompt') return task;
  const localPaths = new Map<string, string>();
  const save = async (key: string, name: string, bytes: Uint8Array): Promise<void> => {
    const path = join(folder, name);
    await mkdir(folder, { recursive: true });
    await writeFile(path, bytes);
    localPaths.set(key, path);
  };
  for (const [index, id] of findImageIds(prompt).slice(0, maxAttachments).entries()) {
    const picture = await forge.fetchImage(source.number, id);
    if (picture !== null) await save(id, `picture-${index + 1}.${picture.type}`, picture.bytes);
  }
  for (const [index, url] of findFileUrls(prompt).slice(0, maxAttachments).entries()) {
    const bytes = await forge.fetchAttachment(url);
    if (bytes !== null) await save(url, `file-${index + 1}-${toFileName(url)}`, bytes);
  }
  const withPictures = replaceImagePlaceholders(prompt, (id) =>
    localPaths.has(id) ? `[image: ${localPaths.get(id)}]` : '[an image that could not be loaded]',
  );
  const text = replaceFileUrls(withPictures, (url) => localPaths.get(url) ?? `${url} "this file could not be loaded"`);
  return text === prompt ? task : { ...task, body: { ...task.body, prompt: text } };
}

/** Returns a safe file name for a URL. Keeps the last 80 characters, so that the extension survives. */
const toFileName = (url: string): string =>
  url
    .slice(url.lastIndexOf('/') + 1)
    .replaceAll(/%[\da-f]{2}|[^\w.-]/gi, '_')
    .slice(-80);

/**
 * Adds the pull request's description to a follow-up task. Skips pull requests from forks: their author has no write
 * access, and can edit the description after a maintainer has read it.
 */
export async function withDescription(task: Task, forge: Pick<Forge, 'pullDescription'>): Promise<Task> {
  const { source } = task.body;
  if (source.type !== 'pull' || source.fork !== undefined) return task;
  const description = clip(visibleText((await forge.pullDescription?.(source.number)) ?? '').trim(), Limits.origin);
  if (description === '') return task;
  const origin = [source.origin ?? [], `The description of the pull request:\n\n${description}`].flat().join('\n\n');
  return { ...task, body: { ...task.body, source: { ...source, origin } } };
}
