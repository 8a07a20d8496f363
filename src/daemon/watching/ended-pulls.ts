import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import { tryReadFile } from '../../peer/home/files.ts';
import type { PeerService } from '../../peer/service.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { pullStatusSchema } from '../../protocol/watching/watch.ts';

const legacyFileSchema = z.array(pullStatusSchema);

/**
 * Imports merged and dismissed pull requests from the legacy JSON file at `path`. Peers now store that state with the
 * tasks.
 */
export async function importLegacyEndedPulls(service: Pick<PeerService, 'sendCommand'>, path: string): Promise<void> {
  const pulls = parseJsonAs(legacyFileSchema, (await tryReadFile(path)) ?? '') ?? [];
  for (let offset = 0; offset < pulls.length; offset += Limits.pullsPerMessage)
    await service.sendCommand({ type: 'pulls', pulls: pulls.slice(offset, offset + Limits.pullsPerMessage) });
}
