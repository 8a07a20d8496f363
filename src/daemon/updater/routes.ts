import type { Handlers } from '../../peer/control/routes.ts';
import type { RolloutJson } from '../../peer/control/schemas/mesh.ts';
import type { PeerService } from '../../peer/service.ts';
import { compareStrings } from '../../protocol/values/compare-strings.ts';
import type { Rollout } from './rollout.ts';

export function updateHandlers(service: PeerService, rollout: Rollout): Handlers {
  const rolloutStatus = async (): Promise<RolloutJson> => {
    const names = new Map(service.view().names());
    const states = await rollout.pollProgress();
    const pcs = [...states].map(([peer, state]) => ({ peer, state, name: names.get(peer) ?? peer }));
    const members = service.view().versions();
    const offlineNames = members.flatMap(([peer]) => (states.has(peer) ? [] : (names.get(peer) ?? peer)));
    return { pcs: pcs.toSorted((a, b) => compareStrings(a.name, b.name)), off: offlineNames };
  };
  return {
    rollout: rolloutStatus,
    update: ({ body }) => rollout.issueManifest(body.hash, body.version).then(rolloutStatus),
  };
}
