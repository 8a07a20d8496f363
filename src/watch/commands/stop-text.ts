import { sanitizeText } from '../../forge/text/summary.ts';
import type { Command } from './command.ts';

/** The text of a stop's record. It must stay true after the work has been resumed. */
export function formatStop({ source, by }: Command, effect: string): string {
  const who = by === null ? 'someone' : sanitizeText(by.login);
  if (source === 'closed')
    return `**issue-mesh** stopped ${effect}, because ${who} closed the issue. To continue, reopen the issue and comment \`/peer\`.`;
  const cause = source === 'label' ? 'removed the label' : 'asked it to stop';
  return `**issue-mesh** stopped ${effect}, because ${who} ${cause}. To continue, comment \`/peer\`.`;
}
