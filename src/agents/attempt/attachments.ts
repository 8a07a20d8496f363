import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Forge } from '../../forge/forge.ts';
import { findFileName, findFileUrls, replaceFileUrls } from '../../forge/text/attached-files.ts';
import { findImageIds, replaceImagePlaceholders } from '../../forge/text/images.ts';
import type { Task } from '../../protocol/record.ts';

/** Maximum number of images to download. The same limit applies separately to other files. */
export const maxAttachments = 10;

/**
 * Downloads the images and files attached to an issue or pull request into `folder`. Returns the task with local paths
 * in its prompt instead of the URLs, which a sandboxed agent cannot open.
 */
export async function downloadAttachments(
  task: Task,
  forge: Pick<Forge, 'fetchImage' | 'fetchAttachment'>,
  folder: string,
): Promise<Task> {
  const { source, prompt, part } = task.body;
  if (source.type === 'prompt') return task;
  const localPaths = new Map<string, string>();
  const save = async (key: string, name: string, bytes: Uint8Array): Promise<void> => {
    const path = join(folder, name);
    await mkdir(folder, { recursive: true });
    await writeFile(path, bytes);
    localPaths.set(key, path);
  };
  for (const [index, id] of findImageIds(prompt).slice(0, maxAttachments).entries()) {
    // A part has its parent's text, with the pictures of that issue.
    const image =
      (await forge.fetchImage?.(source.number, id)) ?? (part && (await forge.fetchImage?.(part.parent, id)));
    if (image) await save(id, `picture-${index + 1}.${image.extension}`, image.bytes);
  }
  for (const [index, url] of findFileUrls(prompt).slice(0, maxAttachments).entries()) {
    const bytes = await forge.fetchAttachment?.(url);
    if (bytes) await save(url, `file-${index + 1}-${toFileName(findFileName(prompt, url))}`, bytes);
  }
  const promptWithImages = replaceImagePlaceholders(prompt, (id) =>
    localPaths.has(id) ? `[image: ${localPaths.get(id)}]` : '[an image that could not be loaded]',
  );
  const promptWithPaths = replaceFileUrls(
    promptWithImages,
    (url) => localPaths.get(url) ?? `${url} "this file could not be loaded"`,
  );
  return promptWithPaths === prompt ? task : { ...task, body: { ...task.body, prompt: promptWithPaths } };
}

/** Returns a safe file name. Keeps the last 80 characters, so that the extension survives. */
const toFileName = (name: string): string => name.replaceAll(/%[\da-f]{2}|[^\w.-]/gi, '_').slice(-80);
