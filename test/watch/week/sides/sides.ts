import { requestOf } from '../../../../src/protocol/record.ts';
import { isRecheck } from '../../../../src/protocol/values/task-key.ts';
import { alpha } from '../../../peer/control/fake-service.ts';
import { VirtualClaimRefs } from '../../../sim/forge/claim-refs.ts';
import { Wire } from '../../../sim/forge/wire.ts';
import type { Random } from '../../../sim/random.ts';
import { peerIdOf } from '../../../sim/world.ts';
import { type Mesh, type Side, timerClockwork } from '../mesh.ts';

export function createSides(random: Random): { readonly home: Side; readonly away: Side } {
  const claimRefs = new VirtualClaimRefs(new Wire(timerClockwork, random, { slowPushes: 0, losses: 0 }));
  const away = peerIdOf('away');
  return {
    home: { name: 'alpha', self: alpha, other: away, claimRefs },
    away: { name: 'away', self: away, other: alpha, claimRefs },
  };
}

/** Rule 28: no request is ended by the agents of both sides. */
export function listDoubledRequests(meshes: readonly Mesh[]): readonly string[] {
  const tasks = new Map(meshes.flatMap(({ archive }) => [...archive]));
  const ended = [...tasks.values()].filter(
    ({ task, state: { phase } }) => !isRecheck(task.body) && (phase.name === 'done' || phase.name === 'failed'),
  );
  return [...Map.groupBy(ended, ({ task }) => requestOf(task.body))].flatMap(([request, { length }]) =>
    length > 1 ? `rule 30: ${request} was done twice` : [],
  );
}
