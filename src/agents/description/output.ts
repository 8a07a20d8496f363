/** Reads what an agent has left for reviewers in `PEER_OUTPUT_DIR`. Nothing in that folder is trusted. */

import { lstat, realpath } from 'node:fs/promises';
import { basename, dirname, join, normalize } from 'node:path';
import { unescape as decodePercent } from 'node:querystring';
import { messageOf } from '../../base/exit.ts';
import { exists } from '../../base/files/inspect.ts';
import { readRegularBytes } from '../../base/files/regular-file.ts';
import { inlineCode } from '../../base/lines.ts';
import { readPictureHeader } from '../../base/picture-header.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { decodeText } from '../../base/user-input/text-file.ts';
import type { Picture } from '../../forge/code-host.ts';
import { findLinks } from '../../forge/text/markdown/rewrite.ts';

export const textFileName = 'pull-request.md';
export const maxPictures = 6;
export const maxPictureBytes = 5 * 1024 ** 2;
export const maxTextBytes = 1024 ** 2;

export interface AgentOutput {
  /** Null if the first line is not a title. */
  readonly title: string | null;
  /** Empty if the agent wrote none. */
  readonly body: string;
  /** By the target of their link in `body`. */
  readonly pictures: ReadonlyMap<string, Picture>;
  /** One sentence for each file that is left out. */
  readonly notices: readonly string[];
}

export const noOutput: AgentOutput = { title: null, body: '', pictures: new Map(), notices: [] };

export const formatLeftOut = (name: string, reason: string): string =>
  `${inlineCode(name, 80)} was left out: ${reason}.`;

/** Without the file, the agent's `lastMessage` is the text if it links to pictures. */
export async function readOutput(folder: string, lastMessage: string | null = null): Promise<AgentOutput> {
  if (!(await exists(join(folder, textFileName)))) {
    const linked = await readLinkedPictures(folder, lastMessage ?? '');
    return { ...noOutput, ...linked, body: (linked.pictures.size > 0 && lastMessage) || '' };
  }
  try {
    const bytes = await readInside(folder, textFileName, maxTextBytes);
    const text = decodeText(bytes, { maxBytes: maxTextBytes, replacesInvalidBytes: true });
    const { title, body } = splitTitle(secrets.redact(text));
    return { title, body, ...(await readLinkedPictures(folder, body)) };
  } catch (error) {
    return { ...noOutput, notices: [formatLeftOut(textFileName, messageOf(error))] };
  }
}

export function splitTitle(text: string): Pick<AgentOutput, 'title' | 'body'> {
  const [line = '', title = ''] = /^\s*#[ \t]+(.*)/.exec(text) ?? [];
  return { title: title.trim() || null, body: text.slice(line.length).trim() };
}

/** Reads the pictures in the folder that a text links to. */
export async function readLinkedPictures(
  folder: string,
  body: string,
): Promise<Pick<AgentOutput, 'pictures' | 'notices'>> {
  const pictures = new Map<string, Picture>();
  const notices: string[] = [];
  const targets = findLinks(body)
    .filter(({ isImage, target }) => !/^(?:\w+:|\/\/)/.test(target) && (isImage || /\.(?:png|jpe?g)$/i.test(target)))
    .map(({ target }) => target);
  for (const target of new Set(targets)) {
    // An absolute path may be that of an earlier attempt.
    const name = decodePercent(target).replace(/^(?:\$\{?PEER_OUTPUT_DIR\}?|\/.*\/output)\//, '');
    try {
      if (pictures.size === maxPictures) throw new Error(`at most ${maxPictures} images can be attached`);
      pictures.set(target, await readPicture(folder, name));
    } catch (error) {
      notices.push(formatLeftOut(name, messageOf(error)));
    }
  }
  return { pictures, notices };
}

/** Throws an error that says why the file cannot be attached. */
export async function readPicture(folder: string, path: string): Promise<Picture> {
  const bytes = await readInside(folder, path, maxPictureBytes);
  const type = readPictureHeader(bytes)?.type;
  if (type !== 'png' && type !== 'jpeg') throw new Error('it is not a PNG or JPEG image');
  if (secrets.findInFileChunk(bytes.toString('latin1')).length > 0) throw new Error('it contains a secret');
  const stem = basename(path)
    .replace(/\.\w*$/, '')
    .replaceAll(/[^\w-]+/g, '-')
    .slice(0, 80);
  return { name: `${stem}.${type === 'png' ? 'png' : 'jpg'}`, type: `image/${type}`, bytes };
}

/** A link anywhere on the path could lead to a file that only the peer may read. */
async function readInside(folder: string, name: string, maxBytes: number): Promise<Buffer> {
  const path = join(await realpath(dirname(folder)), basename(folder), name);
  const stats = /^(?:\.\.)?\//.test(normalize(name)) ? null : await lstat(path).catch(() => null);
  if (stats === null) throw new Error('it is not in the agent’s output folder');
  if ((await realpath(path).catch(() => null)) !== path) throw new Error('it is a symbolic link');
  if (stats.size > maxBytes) throw new Error(`it is larger than ${maxBytes / 1024 ** 2} MB`);
  const bytes = await readRegularBytes(path, maxBytes, folder);
  if (bytes === null) throw new Error('it is not a regular file');
  return bytes;
}
