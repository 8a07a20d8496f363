/** Gives the agent of a follow-up the present text of its pull request, and finds out what it has changed. */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { writeFreshFile } from '../../base/files/fresh-file.ts';
import { listFilesInside } from '../../base/files/inside.ts';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { stripInvisible } from '../../base/text/invisible.ts';
import type { PullText } from '../../forge/forge.ts';
import { findLinks } from '../../forge/text/markdown/rewrite.ts';
import { type AgentOutput, readOutput, readPicture, textFileName } from './output.ts';
import { hashOf, maxDescriptionLength, parseAgentSection, sanitizeToFit, versionOf } from './section.ts';

/** Records what the agent was given. It travels with the folder, because another PC may publish the work. */
const givenFileName = '.given.json';
const givenSchema = z.object({ version: z.string(), title: z.string().nullable(), content: z.string() });

const readGiven = async (folder: string) =>
  parseJsonAs(givenSchema, (await readRegularFile(join(folder, givenFileName), 4_096)) ?? '');

const hashContent = ({ body, pictures }: AgentOutput): string =>
  hashOf([body, ...[...pictures.values()].map(({ bytes }) => hashOf(bytes))].join('\n'));

/** The pictures that a description already shows may stay in it. */
export const findShownPictures = (text: string): Map<string, string> =>
  new Map(findLinks(text).flatMap(({ isImage, target }) => (isImage ? [[target, target]] : [])));

/**
 * Writes the text without what a reader cannot see. With `isResumed`, keeps an earlier attempt's changes to the same
 * text. `pull` is null if the agent must not change the text.
 */
export async function writePresentText(folder: string, pull: PullText | null, isResumed: boolean): Promise<void> {
  if (pull === null) return rm(join(folder, givenFileName), { force: true, recursive: true });
  const section = parseAgentSection(pull);
  const version = versionOf(section);
  if (isResumed && (await readGiven(folder))?.version === version) return;
  const pictures = findShownPictures(section.text);
  // A picture gets its file name back, so that the agent can look at it, and take it again.
  for (const name of listFilesInside(folder, folder)) {
    const picture = await readPicture(folder, name).catch(() => null);
    const url = picture && section.uploads.get(hashOf(picture.bytes));
    if (url) pictures.set(url, encodeURI(name));
  }
  const text = sanitizeToFit(section.text, pictures, maxDescriptionLength);
  await writeFreshFile(join(folder, textFileName), stripInvisible(`# ${section.title}\n\n${text}\n`));
  const output = await readOutput(folder);
  await writeFreshFile(
    join(folder, givenFileName),
    JSON.stringify({ version, title: output.title, content: hashContent(output) }),
  );
}

/** What the agent has changed in the text with this `version`. An unchanged title is null, and an unchanged body empty. */
export interface TextChange extends AgentOutput {
  readonly version: string;
}

export async function readTextChange(folder: string): Promise<TextChange | null> {
  const given = await readGiven(folder);
  if (given === null) return null;
  const output = await readOutput(folder);
  const title = output.title === given.title ? null : output.title;
  const body = hashContent(output) === given.content ? '' : output.body;
  return title === null && body === '' ? null : { ...output, title, body, version: given.version };
}
