/** Compares what status, page, notification and comments say about who must act on an open pull request. */
import { newsOf } from '../../../../src/daemon/notify/notice.ts';
import { mergeWaitText } from '../../../../src/view/text/merge/merge-text.ts';
import { findMergeReason, type Work } from '../../../../src/view/work.ts';
import { type MemoryForge, meshAccount, type StoredPull } from '../forge.ts';
import type { Consent } from '../people/consent.ts';

/** Correct changes earn these warnings too, and one approval accepts them. */
const ordinaryWarningPattern =
  /to merge although|because (?:tests fail both|the change removes tests)|read the changed tests/;

const actorIn = (text: string): string | undefined => /waits for (you|CI|the mesh):/.exec(text)?.[1];

/** A pull request that lacks nothing but a decision is ready. */
const readyPattern =
  /: merge the pull request, or comment|to have (?:it|the pull request) tested (?:again )?and merged$|needs a merge by hand$/;

export function listDisagreements(forge: MemoryForge, consent: Consent, pull: StoredPull, row: Work): string[] {
  const status = (row.pull && !row.pull.unknownSince && mergeWaitText(row.pull)) || '';
  const actor = actorIn(status);
  // A failed step or a question speaks for the work, and not the merge.
  if (actor === undefined || (row.waitsFor !== 'review' && row.waitsFor !== 'fix')) return [];
  const isReady =
    (readyPattern.test(status) || ordinaryWarningPattern.test(status)) && row.head?.verdict !== 'unchecked';
  const isReadyOnPage = row.waitsFor === 'review' && findMergeReason(row) === null;
  const title = newsOf(row)?.title ?? '';
  const saidOn = (place: number) => forge.commentsOn(place).filter(({ by }) => by === meshAccount);
  const progress = saidOn(pull.issue).find(
    ({ body }) => body.includes(':progress -->') && body.includes(`#${pull.number}`),
  );
  const approval = consent.findYes(pull);
  const isTold = saidOn(pull.number).some(
    ({ id, body }) => id > (approval?.id ?? 0) && body.includes('has not merged'),
  );
  const disagreements = {
    'the page': row.waitsFor === 'review' && isReadyOnPage !== isReady,
    'the notification': actor === 'you' ? title.endsWith('is ready') && !isReady : title.includes('waits for you'),
    'the progress comment': (actorIn(progress?.body ?? '') ?? actor) !== actor,
    'the answer to `/peer merge`': approval?.isComment === true && !row.pull?.stopped && isTold !== (actor === 'you'),
  };
  return Object.entries(disagreements).flatMap(([place, disagrees]) =>
    disagrees ? `#${pull.number} ${status}, and ${place} disagrees` : [],
  );
}
