/** The rules for a bot's updates. They read what has happened on the forge and in the mesh, and no decision of the poller. */
import { anna, historyOf, meshAccount, type StoredPull } from '../forge.ts';
import type { UpdateWorld } from './world.ts';

export const findViolations = (world: UpdateWorld): readonly string[] =>
  [...world.forge.pulls.values()].flatMap((pull) => [...checkMerge(pull, world), ...checkAgents(pull, world)]);

/** The label alone never merges a commit that is not the bot's, or one that the mesh has not verified. */
function checkMerge({ number, mergedBy, head }: StoredPull, { forge, bot }: UpdateWorld): readonly string[] {
  const isCommanded = forge.commentsOn(number).some(({ by, body }) => by === anna && body === '/peer merge');
  if (mergedBy !== meshAccount.login || isCommanded) return [];
  const foreign = historyOf(head).find(({ id, isCleanMerge }) => !bot.releases.has(id) && !isCleanMerge);
  return [
    ...(foreign ? [`foreign commit: the label alone has merged ${foreign.id.slice(0, 7)} in #${number}`] : []),
    ...(head.verdict === 'passed'
      ? []
      : [`unverified: the label alone has merged #${number}, which is ${head.verdict}`]),
  ];
}

/** No update costs two agents without a person's request or a new failure. Only a repair's commit can fail anew. */
function checkAgents(pull: StoredPull, world: UpdateWorld): readonly string[] {
  const { forge } = world;
  const tasks = world.agentTasksOn(pull).filter(({ state }) => state.phase.name !== 'cancelled');
  const requestTimes = forge
    .commentsOn(pull.number)
    .flatMap(({ by, body, at }) => (by === anna && /^\/peer(?! merge| stop)/.test(body) ? at : []));
  return tasks.slice(1).flatMap(({ task }, index) => {
    const earlier = tasks.slice(0, index + 1).map((one) => one.task);
    const pushCount = earlier.filter(({ id }) =>
      [...forge.commits.values()].some(({ trailers }) => trailers?.task === id),
    ).length;
    // Each request pays for the agent that answers it, and for one more repair.
    const requestCount = requestTimes.filter((at) => at <= task.body.createdAt).length;
    const requestedCount = [...earlier, task].filter(
      ({ body }) => body.source.type === 'pull' && body.source.why === 'reviews',
    ).length;
    const isPaidFor = earlier.length <= pushCount + requestCount + requestedCount;
    return isPaidFor ? [] : `second agent: nobody has asked for ${task.body.key}, and nothing new has failed`;
  });
}
