/** A waiting issue says so in its progress comment. That comment is also how every PC knows that the issue waits. */

import { pluralize } from '../../base/console-text.ts';
import type { MarkedComment } from '../../forge/comments.ts';
import { blockedMarker, onceMarker, progressMarker } from '../../forge/text/marker.ts';
import { joinWords } from '../../view/text/cause-text.ts';
import type { Blockage } from './blocked-issues.ts';

/** Formats blockers as `waits until #5 and #6 are closed`. */
export const formatBlockers = (blockers: readonly string[]): string =>
  `waits until ${joinWords(blockers, 'and')} ${blockers.length === 1 ? 'is' : 'are'} closed`;

const toProgressComment = (text: string): MarkedComment => ({
  marker: progressMarker,
  body: `${progressMarker}\n${text}`,
});

export function toWaitNotice({ blockers, cycle, exceededLimit }: Blockage): MarkedComment {
  const paragraphs = [
    `${blockedMarker}\n**issue-mesh** ${exceededLimit ? `waits, because ${exceededLimit}` : formatBlockers(blockers)}.`,
    ...(cycle === undefined ? [] : [formatCycle(cycle)]),
    'To start now, comment `/peer`.',
  ];
  return toProgressComment(paragraphs.join('\n\n'));
}

function formatCycle(cycle: readonly number[]): string {
  const path = [...cycle, cycle[0]].map((issue) => `#${issue}`).join(' → ');
  return `These issues wait for each other, so none of them can start: ${path}. Remove one of these dependencies.`;
}

export const toQueueNotice = (maxOpen: number): MarkedComment =>
  toProgressComment(
    `${blockedMarker}\n**issue-mesh** is waiting for a free slot, because this repository allows only ${pluralize(maxOpen, 'issue')} in progress or in review at a time. When a pull request is merged or closed, work starts on the issue that was labelled first.\n\nTo start now, comment \`/peer\`.`,
  );

export const endOfWaitNotice = toProgressComment(
  '**issue-mesh** is not working on this issue. To start, comment `/peer` or re-add the label.',
);

/** An issue has one such comment, however often a person comments `/peer`. It outlasts the progress comment's edits. */
export function toEarlyStartNotice(dependencies: readonly string[]): MarkedComment {
  const marker = onceMarker('started early');
  const names = `${joinWords(dependencies, 'and')} ${dependencies.length === 1 ? 'was' : 'were'}`;
  const text = `**issue-mesh** started while ${names} still open, because a \`/peer\` comment does not wait for dependencies. To wait for them instead, comment \`/peer stop\`, and then add or re-add the label.`;
  return { marker, body: `${marker}\n${text}` };
}
