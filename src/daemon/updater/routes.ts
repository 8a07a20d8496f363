import { z } from 'zod';
import { type ControlAppDeps, errorResponse } from '../../peer/control/app.ts';
import type { PeerService } from '../../peer/service.ts';
import { compareStrings } from '../../protocol/values/ids.ts';
import { type Rollout, UpdateStates } from './rollout.ts';

export const updatePath = '/api/update';

const updateRequestSchema = z.strictObject({ hash: z.string(), version: z.string() });

/**
 * The progress of a rollout. A PC's `state` is null if it does not accept updates, for example because its version is
 * too old.
 */
export const rolloutSchema = z.object({
  pcs: z.array(z.object({ peer: z.string(), name: z.string(), state: z.enum(UpdateStates).nullable() })),
  /** Names of the PCs that are offline now but were seen in the last 30 days. */
  off: z.array(z.string()),
});
export type RolloutJson = z.infer<typeof rolloutSchema>;

/**
 * Adds the update routes. They are served only on the control socket: an HTTP API token must not be enough to replace
 * the software.
 */
export const updateRoutes =
  (service: PeerService, rollout: Rollout): ControlAppDeps['addExtraRoutes'] =>
  (app) => {
    const rolloutStatus = async (): Promise<RolloutJson> => {
      const names = new Map(service.view().names());
      const states = await rollout.pollProgress();
      const pcs = [...states].map(([peer, state]) => ({ peer, state, name: names.get(peer) ?? peer }));
      const members = service.view().versions();
      const offlineNames = members.flatMap(([peer]) => (states.has(peer) ? [] : (names.get(peer) ?? peer)));
      return { pcs: pcs.toSorted((a, b) => compareStrings(a.name, b.name)), off: offlineNames };
    };
    app.get(updatePath, async (c) => c.json(await rolloutStatus()));
    app.post(updatePath, async (c) => {
      const request = updateRequestSchema.safeParse(await c.req.json().catch(() => undefined));
      if (!request.success) return errorResponse(c, 'bad-request', 'malformed order');
      await rollout.issueManifest(request.data.hash, request.data.version);
      return c.json(await rolloutStatus());
    });
  };
