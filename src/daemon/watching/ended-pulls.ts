import { z } from 'zod';
import { parseAs } from '../../base/parse-json.ts';
import { readIfIntact } from '../../peer/home/files.ts';
import type { PeerService } from '../../peer/service.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { pullFactsSchema } from '../../protocol/watch.ts';

const fileSchema = z.array(pullFactsSchema);

/** Older versions kept merges and dismissals in this file. The peers that hear them now store them with the tasks. */
export async function recallEndedPulls(service: Pick<PeerService, 'command'>, path: string): Promise<void> {
  const pulls = parseAs(fileSchema, (await readIfIntact(path)) ?? '') ?? [];
  for (let from = 0; from < pulls.length; from += Limits.pullsPerMessage)
    await service.command({ type: 'pulls', pulls: pulls.slice(from, from + Limits.pullsPerMessage) });
}
