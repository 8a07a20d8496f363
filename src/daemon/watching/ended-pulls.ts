import { z } from 'zod';
import { messageOf } from '../../base/exit.ts';
import { parseAs } from '../../base/parse-json.ts';
import { spawn } from '../../base/supervisor.ts';
import type { Log } from '../../peer/driver.ts';
import { readIfThere, writeAtomically } from '../../peer/home/files.ts';
import type { PeerService } from '../../peer/service.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { type PullFacts, pullFactsSchema, pullIdOf } from '../../protocol/watch.ts';

const fileSchema = z.array(pullFactsSchema);

/** Several pull requests are often merged in a row. */
const saveAfterMs = 1_000;

/** Tells the mesh, and this process, which pull requests this PC knows to be merged or closed. */
export async function recallEndedPulls(service: Pick<PeerService, 'command'>, path: string): Promise<void> {
  const pulls = parseAs(fileSchema, (await readIfThere(path)) ?? '') ?? [];
  for (let from = 0; from < pulls.length; from += Limits.pullsPerMessage)
    await service.command({ type: 'pulls', pulls: pulls.slice(from, from + Limits.pullsPerMessage) });
}

/**
 * Remembers in a file which pull requests were merged or closed. The peers only keep that in memory, so after a restart
 * people would see them among those to review. Returns a function that ends this.
 */
export async function keepEndedPulls(
  service: Pick<PeerService, 'command' | 'view' | 'subscribe'>,
  { path, log }: { readonly path: string; readonly log: Log },
): Promise<() => void> {
  await recallEndedPulls(service, path);
  let kept = namesOf(endedPulls(service));
  const save = async (): Promise<void> => {
    const pulls = endedPulls(service);
    const names = namesOf(pulls);
    if (names === kept) return;
    kept = names;
    await writeAtomically(path, JSON.stringify(pulls)).catch((error) =>
      log('warn', 'watch', { reason: messageOf(error) }),
    );
  };
  let timer: NodeJS.Timeout | undefined;
  const unsubscribe = service.subscribe((event) => {
    if (event.type !== 'task' || (service.view().task(event.task)?.pull?.state ?? 'open') === 'open') return;
    clearTimeout(timer);
    timer = setTimeout(() => spawn('saving ended pull requests', save), saveAfterMs);
  });
  return () => {
    unsubscribe();
    clearTimeout(timer);
  };
}

function endedPulls(service: Pick<PeerService, 'view'>): readonly PullFacts[] {
  const known = service.view().tasks();
  const ended = known.flatMap(({ pull }) => (pull === null || pull.state === 'open' ? [] : [pull]));
  return [...new Map(ended.map((pull) => [pullIdOf(pull), pull])).values()];
}

const namesOf = (pulls: readonly PullFacts[]): string =>
  pulls.map((pull) => `${pullIdOf(pull)} ${pull.state}`).join('\n');
