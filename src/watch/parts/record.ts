/**
 * The record of an approved plan is a comment on its issue, the parent. Each stop, resume and question is an entry: a
 * further comment, which is never edited. Every poller and every agent works from these, and not from the parent's
 * present text or from tasks, which get pruned.
 */
import { createHash } from 'node:crypto';
import { z } from 'zod';
import { clip } from '../../base/lines.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { fenceFor } from '../../forge/text/markdown/code-block.ts';
import { onceMarker, partsMarkerPrefix } from '../../forge/text/marker.ts';
import type { Comment } from '../../forge/tracker.ts';
import { type Part, parseParts } from '../../protocol/parts/sections.ts';
import { wallMs, wallMsSchema } from '../../protocol/values/ids.ts';

const numberSchema = z.int().positive();

/** What the forge and the tasks have shown so far. It is kept here, because an issue can be edited or deleted. */
const progressSchema = z.object({
  parts: z.array(
    z.object({
      issue: numberSchema.optional(),
      isStarted: z.literal(true).optional(),
      /** Set while the parent's stop has cancelled its task. */
      isPaused: z.literal(true).optional(),
      pull: numberSchema.optional(),
      isDone: z.literal(true).optional(),
      /** Set if it was done without a pull request. */
      commit: z.string().optional(),
      costUsd: z.number().optional(),
    }),
  ),
  /** Set once the last agent has a task. The parent is an ordinary issue from then on. */
  isLastStarted: z.literal(true).optional(),
  isEnded: z.literal(true).optional(),
});
export type Progress = z.infer<typeof progressSchema>;

const headerSchema = z.object({
  id: z.string().regex(/^\w+$/),
  at: wallMsSchema,
  /** Null for an approval on the page or in a terminal. `pc` names the PC then, if the repository is private. */
  approver: z.string().nullable(),
  pc: z.string().optional(),
  /** The person whom questions mention. */
  asker: z.string().nullable(),
  title: z.string(),
  progress: progressSchema,
});

export interface PartsRecord extends z.infer<typeof headerSchema> {
  readonly plan: string;
  /** The parent's text, as the agent that made the plan has read it. */
  readonly text: string;
  /** What the approver has added. */
  readonly words: string;
  readonly parts: readonly Part[];
}

const entrySchema = z.object({
  type: z.enum(['stop', 'resume', 'ask']),
  /** Names what has caused the entry, so that two pollers write it once. */
  key: z.string().regex(/^[\w-]+$/),
  at: wallMsSchema,
  /** Of a resume: the parts that a person gives up. */
  without: z.array(numberSchema).optional(),
  /** Of a resume from the page or a terminal. */
  words: z.string().optional(),
});
export type Entry = z.infer<typeof entrySchema>;

/** Two tasks of one round are duplicates, so they get the same record. */
export const recordIdOf = (round: number, plan: string): string =>
  createHash('sha256').update(`${round} ${plan}`).digest('hex').slice(0, 12);

export const recordMarker = (id: string): string => `${partsMarkerPrefix}${id} record `;
export const entryMarker = (id: string, key: string): string => `${partsMarkerPrefix}${id} entry ${key} `;
export const partMarker = (id: string, part: number, parent: number): string =>
  `${partsMarkerPrefix}${id} part ${part} of ${parent} -->`;

/** Returns the parent that an issue's marker names. Only the parent's record can confirm it. */
export const parentOfPart = (body: string): number | null =>
  Number(/^<!-- issue-mesh: parts \w+ part \d of (\d{1,9}) -->/.exec(body)?.[1]) || null;

/** No text in the data can end the HTML comment. */
const withData = (marker: string, data: object): string =>
  `${marker}${JSON.stringify(data).replaceAll(/[<>]/g, (sign) => (sign === '<' ? '\\u003c' : '\\u003e'))} -->`;

const readData = <T>(schema: z.ZodType<T>, body: string, kind: 'record' | 'entry'): T | null => {
  const [, foundKind, json = ''] =
    /^\w+ (\w+) (?:[\w-]+ )?(\{.*\}) -->/.exec(body.slice(partsMarkerPrefix.length)) ?? [];
  return (body.startsWith(partsMarkerPrefix) && foundKind === kind && parseJsonAs(schema, json)) || null;
};

/** GitHub allows 65,536 characters. The rest is for the list of parts. */
const maxApprovedLength = 56_000;

/** Cuts the parent's text to what fits into the comment. */
export function fitText(text: string, plan: string, words: string): string {
  const room = maxApprovedLength - plan.length - words.length - 2 * fenceFor(text).length;
  return text.length <= room ? text : `${clip(text, Math.max(1, room))}\n\n[The rest was left out.]`;
}

const blockHeadings = {
  plan: 'The plan:',
  words: 'Instructions given with the approval:',
  text: 'This issue:',
} as const;

/** `list` is what people read. The approved texts follow it, folded, and word for word. */
export function formatRecord({ plan, text, words, parts: _, ...header }: PartsRecord, list: string): string {
  const blocks = Object.entries({ plan, words, text }).flatMap(([name, content]) => {
    const fence = fenceFor(content);
    const heading = blockHeadings[name as keyof typeof blockHeadings];
    return content === '' ? [] : `${heading}\n\n${onceMarker(name)}\n${fence}text\n${content}\n${fence}`;
  });
  return [
    `${withData(recordMarker(header.id), header)}\n${list}`,
    '<details><summary>What was approved</summary>',
    ...blocks,
    '</details>',
  ].join('\n\n');
}

/** The caller decides whether it trusts the comment's author. */
export function parseRecord({ body, at }: Pick<Comment, 'body' | 'at'>): PartsRecord | null {
  const header = readData(headerSchema, body, 'record');
  if (header === null) return null;
  const blocks = body.replaceAll('\r\n', '\n').matchAll(/^<!-- issue-mesh: (\w+) -->\n(`{3,})text\n(.*?)\n\2$/gms);
  const { plan = '', text = '', words = '' } = Object.fromEntries([...blocks].map((block) => [block[1], block[3]]));
  const { parts } = parseParts(plan);
  // The clock of the PC that took the approval may be ahead.
  return parts.length === 0 ? null : { ...header, at: wallMs(Math.min(header.at, at)), plan, text, words, parts };
}

export const formatEntry = (id: string, entry: Entry, text: string): string =>
  `${withData(entryMarker(id, entry.key), entry)}\n${text}`;

/** Returns the record's entries in the order of their causes. Two pollers may have written them in another. */
export function parseEntries(id: string, comments: readonly Comment[]): readonly Entry[] {
  const entries = comments.flatMap(({ body, at }) => {
    const entry = readData(entrySchema, body, 'entry');
    const isOwn = entry !== null && body.startsWith(entryMarker(id, entry.key));
    return isOwn ? { ...entry, at: wallMs(Math.min(entry.at, at)) } : [];
  });
  const isFirst = (entry: Entry): boolean => entries.find(({ key }) => key === entry.key) === entry;
  return entries.filter(isFirst).sort((a, b) => a.at - b.at);
}
