/** Rule 31: no labelled issue waits unseen. It reads what the poller has told the mesh, as every PC's status does. */
import { isBlockedComment } from '../../../../src/forge/text/marker.ts';
import { waitingIssuesJson } from '../../../../src/peer/control/waiting-issues.ts';
import { type Watch, watchKeyOf } from '../../../../src/protocol/watching/watch.ts';
import { alpha } from '../../../peer/control/fake-service.ts';
import { numberOf } from '../decisions.ts';
import { anna, type MemoryForge, meshAccount, type StoredIssue } from '../forge.ts';
import type { Mesh } from '../mesh.ts';

const labels = ['peer', 'peer:plan'];

export function readWaitingIssues(mesh: Mesh, watch: Watch) {
  const watches = () => [{ key: watchKeyOf(watch), watch, poller: { peer: alpha, name: 'alpha' }, isOurs: false }];
  return (
    waitingIssuesJson({ watches, waitingIssues: (key) => mesh.view().waitingIssues(key) }, Date.now())
      .waitingIssues?.[0] ?? null
  );
}

/** Call it once the week is quiet. `meshes` are the sides that cannot reach each other, or else the one mesh. */
export function listUnseenWaits(forge: MemoryForge, meshes: readonly Mesh[], watch: Watch): readonly string[] {
  const withTask = new Set(meshes.flatMap(({ archive }) => [...archive.values()].map(({ task }) => numberOf(task))));
  const listSaid = (issue: number) => forge.commentsOn(issue).filter(({ by }) => by === meshAccount);

  /** A stranger's label and one from before the watch ask for nothing. A refusal has its comment. */
  const waits = ({ number, labels: present }: StoredIssue): boolean => {
    if (!present.some((label) => labels.includes(label))) return false;
    if (listSaid(number).some(({ body }) => isBlockedComment(body))) return true;
    const last = forge.events.findLast(
      (event) => event.issue === number && ('label' in event ? labels.includes(event.label) : event.type === 'closed'),
    );
    const isAsked = last?.type === 'labeled' && last.by === anna && last.at >= watch.since;
    const isStopped = forge
      .commentsOn(number)
      .some(({ by, body, at }) => by === anna && body.includes('/peer stop') && at >= (last?.at ?? 0));
    return isAsked && !isStopped && !withTask.has(number) && listSaid(number).length === 0;
  };
  const waiting = forge.openIssues().flatMap((issue) => (waits(issue) ? issue.number : []));

  return meshes.flatMap((mesh) => {
    const { blocked, queued, deferred } = readWaitingIssues(mesh, watch) ?? {};
    const shown = [blocked, queued, deferred].flatMap((list) => list?.first ?? []);
    return [
      ...waiting.flatMap((issue) => (shown.includes(issue) ? [] : `#${issue} waits, and the status does not say why`)),
      ...shown.flatMap((issue) => (waiting.includes(issue) ? [] : `the status lists #${issue}, which does not wait`)),
    ].map((text) => `rule 31: ${text}`);
  });
}
