import type { ForgeRepository } from '../../forge/server.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watching/watch.ts';
import type { MergePreview } from '../../view/merge-preview.ts';
import { checkExemptionsOf } from '../commands/access/bots.ts';
import { Follower } from '../follow-up/follower.ts';
import { watchedCommands } from '../follow-up/pull-commands.ts';
import type { Mesh } from '../mesh/mesh.ts';
import { findExpiry, listPulls } from './read/read-facts.ts';
import { openSources } from './read/sources.ts';

/**
 * Decides about a pull request as the poller would after an approval by `login`. Uses no cache and changes nothing on the
 * forge, so any PC may call it. Returns null if the pull request has ended.
 *
 * @throws ForgeError
 */
export function readMergePreview(
  forge: ForgeRepository,
  watch: Watch,
  mesh: Mesh,
  { number, login }: { readonly number: number; readonly login: string },
  now: () => WallMs,
): Promise<MergePreview | null> {
  const sources = openSources(forge, mesh, now, () => watch);
  const { followed, expired } = listPulls(sources);
  const adopted = { number, task: null, issue: null, expiredAt: findExpiry(expired, number) };
  const follower = new Follower({
    forge: sources.forge,
    pullTasks: sources.pullTasks,
    now,
    commands: watchedCommands(sources),
    getCheckExemptions: () => checkExemptionsOf(watch),
    listAdoptedPulls: () => [],
  });
  return follower.preview(watch, followed.find((pull) => pull.number === number) ?? adopted, login);
}
