import { isRecheck, parsePullKey, recheckedHeadOf } from '../../../../src/protocol/values/task-key.ts';
import { alpha } from '../../../peer/control/fake-service.ts';
import type { MemoryForge, StoredPull } from '../forge.ts';
import type { Mesh } from '../mesh.ts';
import type { Consent } from '../people/consent.ts';
import type { Person } from '../people/person.ts';

/** A slow poll acts on what was true this long ago. */
const pollMs = 2 * 60_000;

/** Asks at each new recheck who waits for it. */
export class Rechecks {
  /** Those for which nobody did. */
  readonly idle: string[] = [];

  constructor(forge: MemoryForge, person: Person, consent: Consent, mesh: Mesh) {
    const seen = new Set<string>();
    const lastRecheckAt = new Map<StoredPull, number>();
    const isChecked = (commit: string | undefined): boolean =>
      mesh
        .view()
        .tasks()
        .some(({ state: { phase } }) => phase.name === 'done' && phase.result.commit === commit && phase.result.base);
    mesh.subscribe((event) => {
      const body = event.type === 'task' && !seen.has(event.task) ? mesh.view().task(event.task)?.task.body : undefined;
      if (event.type !== 'task' || body === undefined) return;
      seen.add(event.task);
      const pull = forge.pulls.get(parsePullKey(body.key)?.number ?? 0);
      // A recheck of the other side arrives only after its end.
      if (pull === undefined || !isRecheck(body) || body.submitter !== alpha) return;
      const isAwaited =
        (consent.findYes(pull) ?? consent.findYes(pull, forge.exactNow() - pollMs)) !== undefined ||
        (person.askedAt.get(pull.issue) ?? 0) > (lastRecheckAt.get(pull) ?? pull.openedAt) - pollMs ||
        !isChecked(recheckedHeadOf(body)) ||
        (pull.isDraft && pull.head.verdict === 'failed');
      if (!isAwaited) this.idle.push(`nobody waits for the recheck of #${pull.number} at ${new Date().toISOString()}`);
      lastRecheckAt.set(pull, forge.exactNow());
    });
  }
}
