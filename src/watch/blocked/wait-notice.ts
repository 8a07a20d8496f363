/** A waiting issue says so in its progress comment. That comment is also how every PC knows that the issue waits. */
import { pluralize } from '../../base/console-text.ts';
import type { MarkedComment } from '../../forge/comments.ts';
import { blockedMarker, progressMarker } from '../../forge/text/marker.ts';

/** Formats blockers as `waits until #5 and #6 are closed`. */
export const formatBlockers = (blockers: readonly string[]): string =>
  `waits until ${blockers.join(', ').replace(/, ([^,]+)$/, ' and $1')} ${blockers.length === 1 ? 'is' : 'are'} closed`;

const toProgressComment = (text: string): MarkedComment => ({
  marker: progressMarker,
  body: `${progressMarker}\n${text}`,
});

export const toWaitNotice = (blockers: readonly string[]): MarkedComment =>
  toProgressComment(
    `${blockedMarker}\n**issue-mesh** ${formatBlockers(blockers)}.\n\nTo start now, comment \`/peer\`.`,
  );

/** An older poller reads it as a notice about blockers, finds none, and starts the issue. */
export const toQueueNotice = (maxOpen: number): MarkedComment =>
  toProgressComment(
    `${blockedMarker}\n**issue-mesh** is waiting for a free slot, because this repository allows only ${pluralize(maxOpen, 'issue')} in progress or in review at a time. When a pull request is merged or closed, work starts on the issue that was labelled first.\n\nTo start now, comment \`/peer\`.`,
  );

export const endOfWaitNotice = toProgressComment(
  '**issue-mesh** is not working on this issue. To start, comment `/peer` or re-add the label.',
);
