import { slugOf } from '../../forge/names.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { visibleText, visibleTitle } from '../../forge/text/issue-text.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { isRestricted, listedLoginsOf, type Watch } from '../../protocol/watching/watch.ts';
import type { Explanation } from '../../view/reason.ts';
import type { Mesh } from '../mesh/mesh.ts';
import { factsOf } from './decide/facts.ts';
import { listPulls, readDecision, readPullState } from './read/read-facts.ts';
import { openSources } from './read/sources.ts';

/**
 * Decides about an issue or a pull request as the poller does, and returns the reason. Changes nothing, so any PC may
 * call it.
 *
 * @throws ForgeError
 */
export async function explainIssue(
  forge: ForgeRepository,
  watch: Watch,
  mesh: Mesh,
  number: number,
  now: () => WallMs,
): Promise<Omit<Explanation, 'isPolled'>> {
  await mesh.otherSide.readClaims(watch);
  const sources = openSources(forge, mesh, now, () => watch);
  const { histories, families } = sources;
  const [issue] = await Promise.all([forge.tracker.fetchIssue(number), histories.reread(number)]);
  await families.lookForRecord(histories.get(number).comments);
  await families.lookForParent(issue);
  const { isPull, labels, state } = issue;
  const pulls = listPulls(sources);
  // Without a command, the decider would not ask whether the pull request has ended.
  const lookups = isPull ? { pulls: { [number]: await readPullState(sources, number, pulls) } } : {};
  const { decision, timeline } = await readDecision(sources, number, { isPull, pulls, lookups });
  const { reason } = decision;
  const lastByAccount = new Map(timeline.forbidden.map((command) => [command.by?.login, command]));
  return {
    repository: slugOf(watch),
    number,
    title: visibleTitle(issue.title, Limits.title),
    isPull,
    isOpen: state === 'open',
    labels,
    watchLabel: watch.label,
    ...(isRestricted(watch) && { onlyFrom: listedLoginsOf(watch) }),
    reason: reason.type === 'answered' ? { ...reason, answer: visibleText(reason.answer).trim() } : reason,
    refused: [...lastByAccount.values()].map((command) => ({ ...factsOf(command), refusal: command.refusal })),
  };
}
