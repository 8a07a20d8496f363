import { sanitizeText } from '../../forge/text/summary.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import type { Command } from './command.ts';

/** The text of a stop's record. It must stay true after the work has been resumed. */
export function formatStop({ source, by }: Command, effect: string, savedWorkOf: TaskId | undefined): string {
  const who = by === null ? 'someone' : sanitizeText(by.login);
  const cause =
    source === 'closed' ? 'closed the issue' : source === 'label' ? 'removed the label' : 'asked it to stop';
  const reopen = source === 'closed' ? 'reopen the issue and ' : '';
  const saved =
    savedWorkOf === undefined
      ? ''
      : ` That agent does not get the unpublished changes. To continue them instead, run \`peer retry ${shortTaskId(savedWorkOf)}\` on a PC of the mesh within 14 days. To get them yourself, run \`peer checkout ${shortTaskId(savedWorkOf)}\`.`;
  return `**issue-mesh** stopped ${effect}, because ${who} ${cause}. To start an agent again, ${reopen}comment \`/peer\`.${saved}`;
}
