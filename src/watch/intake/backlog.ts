import { ForgeError } from '../../forge/errors.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import { BlockedIssues, formatBlockers } from '../blocked/blocked-issues.ts';
import { listLabelledIssues } from '../labelled-issues.ts';
import { trustOf } from '../parts/families.ts';
import { findRecord } from '../parts/read-family.ts';
import { Writers } from '../writers.ts';
import { findRefusalReason } from './authorization.ts';
import type { SubmitOutcome, WatcherMesh } from './mesh.ts';
import { findLabelling, type TriggerEvent, toTrigger } from './triggers.ts';

type BacklogMesh = Pick<WatcherMesh, 'rounds'> & {
  submit(watch: Watch, trigger: TriggerEvent): Promise<SubmitOutcome>;
};

/**
 * Submits the open issues that have one of the watch's labels, oldest first. Checks that an authorized account added each
 * label, because issue forms can label an outsider's issue automatically.
 *
 * @throws ForgeError
 */
export async function submitBacklog(forge: ForgeRepository, watch: Watch, mesh: BacklogMesh) {
  const backlog: { readonly issue: number; readonly task: TaskId }[] = [];
  const notes: string[] = [];
  const writers = new Writers(forge);
  const isTrusted = trustOf(forge, writers, () => watch);
  const blockedIssues = new BlockedIssues(forge, mesh, Date.now);
  for (const { number: issue, commentCount } of await listLabelledIssues(forge.tracker, watch.label)) {
    const event = findLabelling(await forge.tracker.listEvents(issue), watch);
    const trigger = event && toTrigger(event, { ...watch, since: event.at }, () => false);
    const refusal = trigger && (await findRefusalReason(trigger.by, watch, writers));
    if (!trigger || refusal !== null) {
      notes.push(`#${issue}: ${refusal ?? `${forge.server.name} does not say who put the label on`}`);
      continue;
    }
    const { record } =
      (commentCount > 0 && (await findRecord({ forge, isTrusted }, await forge.tracker.listComments(issue)))) || {};
    if (record !== undefined && !record.progress.isEnded) {
      notes.push(`#${issue} is built in parts`);
      continue;
    }
    const blockers = await blockedIssues.reportBlockers(issue);
    if (blockers.length > 0) {
      notes.push(`#${issue} ${formatBlockers(blockers)}`);
      continue;
    }
    // An error about one issue must not keep the others from being submitted.
    const outcome: SubmitOutcome = await mesh
      .submit(watch, trigger)
      .catch((error) => (error instanceof ForgeError ? { refused: error.message } : Promise.reject(error)));
    if ('task' in outcome) backlog.push({ issue, task: outcome.task });
    else if (outcome.isFull) {
      notes.push(`#${issue} and what comes after it: ${outcome.refused}; then run this command again`);
      break;
    } else notes.push(`#${issue}: ${outcome.refused}`);
  }
  return { backlog, notes };
}
