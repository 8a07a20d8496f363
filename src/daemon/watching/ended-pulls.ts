import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import { tryReadFile } from '../../peer/home/files.ts';
import type { PeerService } from '../../peer/service.ts';
import { isRealPull, readOldResolution } from '../../protocol/stored/old-pulls.ts';
import { inBatches, pullStatusSchema } from '../../protocol/watching/watch.ts';

/**
 * Imports merged and dismissed pull requests from the legacy JSON file at `path`. Peers now store that state with the
 * tasks.
 */
export async function importLegacyEndedPulls(service: Pick<PeerService, 'sendCommand'>, path: string): Promise<void> {
  const entries = parseJsonAs(z.array(pullStatusSchema), (await tryReadFile(path)) ?? '') ?? [];
  for (const pulls of inBatches(entries.filter(isRealPull))) await service.sendCommand({ type: 'pulls', pulls });
  for (const resolved of entries.flatMap((entry) => readOldResolution(entry) ?? []))
    await service.sendCommand({ type: 'resolve', ...resolved });
}
