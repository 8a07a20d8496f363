import type { SavedWork } from '../../../protocol/checkpoint.ts';
import type { Draft } from '../../../protocol/task/draft.ts';
import { workIdOf } from '../../../protocol/task/work-id.ts';
import type { Timing } from '../../../protocol/timing.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import type { Step } from '../step/step.ts';
import { type Catalogue, type CatalogueEntry, hasResumableSession } from './catalogue.ts';
import { savedWorkOf, workExpiryOf } from './saved-work.ts';

type Now = Pick<Step, 'wallMs'>;

/**
 * Maps each published work to the task with its newest agent session. That session is kept for `savedWorkRetentionMs`
 * (I13), so that more work on the branch continues it, and a person can take it back.
 */
export function findKeptSessions(catalogue: Catalogue, now: Now, timing: Timing): ReadonlyMap<string, CatalogueEntry> {
  const entries = catalogue
    .all()
    .filter((entry) => hasResumableSession(entry.state) && now.wallMs < workExpiryOf(entry, timing))
    .toSorted((a, b) => workExpiryOf(a, timing) - workExpiryOf(b, timing));
  return new Map(entries.map((entry) => [workIdOf(entry.task.body, entry.state) ?? '', entry]));
}

/** Returns the saved session that a draft continues. Returns null for new work, or if no session is kept. */
export function findSessionFor(draft: Draft, catalogue: Catalogue, now: Now, timing: Timing): SavedWork | null {
  const id = isRecheck(draft) ? null : workIdOf(draft);
  const entry = id === null ? undefined : findKeptSessions(catalogue, now, timing).get(id);
  return entry === undefined ? null : savedWorkOf(entry);
}
