/**
 * What the mesh has answered stays answered. Each answer is a comment with a hidden marker that names its command, so
 * every PC and every later version reads the same, even if the command itself is deleted.
 */
import type { MarkedComment } from '../../forge/comments.ts';
import { answerMarker, onceMarker } from '../../forge/text/marker.ts';
import type { Comment } from '../../forge/tracker.ts';
import { wallMs } from '../../protocol/values/ids.ts';
import { type Command, isMergeLabel, keyOf, withoutText } from './command.ts';

/** The refusal of a label names the label's time. A bot adds the merge label in the same second as the watch's own. */
const labelMarker = (command: Command): string =>
  onceMarker(`refused ${isMergeLabel(command) ? 'merge label' : 'label'} ${command.at}`);
const stopMarker = (stop: Command): string => onceMarker(`stop ${stop.source} ${keyOf(stop)} ${stop.at}`);

const stopPattern = /^<!-- issue-mesh: stop (label|comment|closed|review) (\d+) (\d+) -->/;
/** The follower of a pull request has written the last two for a `/peer merge` that it would not carry out. */
const answerPattern =
  /^<!-- issue-mesh:(?:answer to (\d+)| refused label (\d+)| no yes (\d+)| not merged (\d+) stopped) -->/;

export const findLabelAnswer = (label: Command, comments: readonly Comment[]): string | undefined =>
  comments.find(({ body }) => body.startsWith(labelMarker(label)))?.body;

export function toAnswer(command: Command, text: string): MarkedComment {
  const { comment } = command;
  const marker = comment === null ? labelMarker(command) : answerMarker(comment);
  const intro = comment === null ? '' : `About [this comment](#issuecomment-${comment}): `;
  return { marker, body: `${marker}\n${intro}${text}`, isFinal: true };
}

/** The record also has an answer's marker, so that the comment counts as answered. */
export function toStopRecord(stop: Command, text: string): MarkedComment {
  const marker = stopMarker(stop);
  const body = stop.source === 'comment' ? `${answerMarker(keyOf(stop))}\n${text}\n\n${marker}` : `${marker}\n${text}`;
  return { marker, body, isFinal: true };
}

/** A person who quotes the mesh copies its markers too, but not to the first or the last line. */
function matchMarker({ body }: Comment, pattern: RegExp): readonly string[] | null {
  const lastLine = body.slice(body.trimEnd().lastIndexOf('\n') + 1);
  return (pattern.exec(body) ?? pattern.exec(lastLine))?.slice(1) ?? null;
}

/** Returns the text of each answer, by the key of its command. `comments` are the mesh's own. */
export const readAnswers = (comments: readonly Comment[]): ReadonlyMap<number, string> =>
  new Map(
    comments.flatMap((comment) => {
      const key = matchMarker(comment, answerPattern)?.find((group) => group !== undefined);
      return key === undefined ? [] : [[Number(key), comment.body] as const];
    }),
  );

/** Returns the stops that the mesh has recorded. `comments` are the mesh's own. */
export const readStops = (comments: readonly Comment[]): readonly Command[] =>
  comments.flatMap((record) => {
    const [name, key, time] = matchMarker(record, stopPattern) ?? [];
    if (name === undefined) return [];
    const source = name as Command['source'];
    const comment = source === 'comment' || source === 'review' ? Number(key) : null;
    const at = wallMs(Math.min(Number(time), record.at));
    return { ...withoutText, type: 'stop', source, issue: record.issue, by: null, at, comment, answer: record.body };
  });

/** Whether the comment may record a stop or a resume, of one issue or of all parts of a parent. */
export const isStopRecord = (body: string): boolean => /^<!-- issue-mesh: (?:stop|parts \w+ entry) /m.test(body);
