import { describePayers } from '../agents/executors/choose.ts';
import { withServer } from '../forge/http/address.ts';
import { type ControlAppDeps, stubControlDeps } from '../peer/control/app.ts';
import { ControlClient } from '../peer/control/client.ts';
import type { HttpApi } from '../peer/control/http/server.ts';
import { serveControl } from '../peer/control/server.ts';
import { nodeJson } from '../peer/control/status-json.ts';
import { socketPath } from '../peer/home/socket.ts';
import { resumingLostWatches } from './checks/lost-store.ts';
import { pageHandlers } from './http-api.ts';
import { memberHandlers } from './mesh/routes.ts';
import { askForge, forgeHandlers } from './requests/forge.ts';
import { createPauseSaver } from './requests/pause.ts';
import { findReason } from './requests/reason.ts';
import { createReplyService } from './requests/replies.ts';
import { createDraftBuilder } from './requests/tasks.ts';
import { findWaitingWork } from './requests/waiting-work.ts';
import type { RunningPeer } from './running-peer.ts';
import { settingsHandlers } from './settings/routes.ts';
import { withBorrowedSpecialist } from './settings/with-specialist.ts';
import { updateHandlers } from './updater/routes.ts';
import type { RunningWatcher } from './watching/start-watching.ts';
import { diffHandlers } from './work/diff.ts';

interface ControlApiOptions {
  readonly httpApi: HttpApi | null;
  readonly watcher: RunningWatcher | null;
  readonly readCosts: ControlAppDeps['readCosts'];
  readonly stop: (restart?: boolean) => void;
}

/** Serves the control API on the peer's Unix socket, and over TCP if `--http` is set. */
export async function serveControlApi(
  peer: RunningPeer,
  { httpApi, watcher, readCosts, stop }: ControlApiOptions,
): Promise<void> {
  const { context, home, service, meshFile, rollout, settings, isAlone, log, resources } = peer;
  const { agentChoice, sandboxWarning } = peer.offer;
  const control = await serveControl(service, socketPath(home), stop, {
    ...stubControlDeps,
    log,
    readCosts: readCosts,
    handlers: {
      node: () => ({
        ...nodeJson(service),
        billing: [...describePayers(agentChoice)],
        ...(sandboxWarning !== null && { sandboxWarning }),
      }),
      ...forgeHandlers(context.env),
      forgeWaiting: ({ body }) => askForge(() => findWaitingWork(peer, body)),
      forgeReason: ({ body }) => askForge(() => findReason(peer, body)),
      ...watcher?.handlers,
      ...(!isAlone && memberHandlers(service, meshFile, rollout)),
      ...(rollout && updateHandlers(service, rollout)),
      ...settingsHandlers(service, settings),
      ...pageHandlers(httpApi, home),
      ...diffHandlers(context, new ControlClient(socketPath(home))),
    },
    completeDraft: (draft) => withBorrowedSpecialist(withServer(draft, context.env), context.env, settings),
    replies: createReplyService(context.env, service, log, settings),
    createDraft: createDraftBuilder(context, service),
    ...(watcher && { watchService: resumingLostWatches(watcher, home), persistPause: createPauseSaver(home, log) }),
  });
  resources.defer(() => control.close());
  httpApi?.serve(control.fetch);
}
