import { createReplyService } from '../../../src/daemon/requests/replies.ts';
import { type RetryRequest, retryRequestSchema } from '../../../src/peer/control/schemas/peer.ts';
import type { PeerService } from '../../../src/peer/service.ts';
import type { TaskId } from '../../../src/protocol/values/ids.ts';
import type { MemoryForge } from './forge.ts';
import { openMemoryForge } from './forge-client.ts';
import { envOf } from './seams.ts';

/** The simulated agents keep no log, so a retry after a cancel waits for no last save. */
export const readNoLog: PeerService['readLog'] = async () => ({ unavailable: 'the worker is simulated' });

/** As `peer answer`, `peer retry` and the page do, on a PC whose requests to the forge never fail. */
export function typeReply(service: PeerService, forge: MemoryForge, task: TaskId, request: RetryRequest) {
  const env = envOf(openMemoryForge(forge, async (_method, send) => send()));
  return createReplyService(env, { ...service, readLog: readNoLog }, () => {}).send(
    task,
    retryRequestSchema.parse(request),
  );
}
