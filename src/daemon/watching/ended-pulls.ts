import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import { tryReadFile } from '../../peer/home/files.ts';
import type { PeerService } from '../../peer/service.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { pullStatusSchema } from '../../protocol/watch.ts';

const fileSchema = z.array(pullStatusSchema);

/** Migrates the merges and dismissals that older versions saved in this file. Peers now store them with the tasks. */
export async function importLegacyEndedPulls(service: Pick<PeerService, 'command'>, path: string): Promise<void> {
  const pulls = parseJsonAs(fileSchema, (await tryReadFile(path)) ?? '') ?? [];
  for (let offset = 0; offset < pulls.length; offset += Limits.pullsPerMessage)
    await service.command({ type: 'pulls', pulls: pulls.slice(offset, offset + Limits.pullsPerMessage) });
}
