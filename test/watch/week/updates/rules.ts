/** The rules for a bot's updates. They read what has happened on the forge and in the mesh, and no decision of the poller. */
import { anna, historyOf, meshAccount, type StoredPull } from '../forge.ts';
import type { UpdateWorld } from './world.ts';

export const findViolations = (world: UpdateWorld): readonly string[] =>
  [...world.forge.pulls.values()]
    .filter(({ author }) => author !== null)
    .flatMap((pull) => [...checkMerge(pull, world), ...checkBotLabel(pull, world), ...checkAgents(pull, world)]);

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

/** The mesh cannot know what happens while its last requests before a merge are on their way. */
const mergeDelayMs = 60_000;

/** The bot's own label never merges a dependency that Anna has vetoed, or a version that she has reverted. */
function checkBotLabel(pull: StoredPull, world: UpdateWorld): readonly string[] {
  const { forge } = world;
  const mergedAt = pull.endedAt ?? 0;
  const labelTimes = ({ number }: StoredPull, type: 'labeled' | 'unlabeled'): readonly number[] =>
    forge.events.flatMap((one) =>
      one.issue === number && one.by === anna && one.type === type && one.label === 'peer:merge' ? one.at : [],
    );
  const approvalTimes = (one: StoredPull): readonly number[] => [
    ...labelTimes(one, 'labeled'),
    ...forge.commentsOn(one.number).flatMap(({ by, body, at }) => (by === anna && body === '/peer merge' ? at : [])),
  ];
  if (pull.mergedBy !== meshAccount.login || approvalTimes(pull).length > 0) return [];
  const others = [...forge.pulls.values()].filter((one) => one !== pull);
  return Object.entries(world.releaseOf(pull.head.id)).flatMap(([name, version]) => {
    const related = others.filter(({ head }) => name in world.releaseOf(head.id));
    const isSameVersion = ({ head }: StoredPull): boolean => world.releaseOf(head.id)[name] === version;
    const mergeTimes = (pulls: readonly StoredPull[]) =>
      pulls.flatMap((one) => (one.mergedBy ? (one.endedAt ?? []) : []));
    const stillHolds = (since: number, ends: readonly number[]): boolean =>
      since < mergedAt - mergeDelayMs && !ends.some((at) => at >= since && at <= mergedAt);
    const vetoEnds = [
      ...related.flatMap(approvalTimes),
      ...mergeTimes(related.filter((one) => approvalTimes(one).length === 0)),
    ];
    const vetoed = related.find((one) => labelTimes(one, 'unlabeled').some((at) => stillHolds(at, vetoEnds)));
    const withVersion = related.filter(isSameVersion);
    const isKept = (one: StoredPull) =>
      mergeTimes([one]).some((at) => at <= mergedAt) && (world.reverts.get(one) ?? Infinity) >= mergedAt - mergeDelayMs;
    const reverted = withVersion.some(isKept)
      ? undefined
      : withVersion.find((one) => stillHolds(world.reverts.get(one) ?? Infinity, []));
    return [
      ...(vetoed ? [`veto: #${pull.number} has updated ${name}, although #${vetoed.number} has lost its label`] : []),
      ...(reverted ? [`revert: #${pull.number} has brought back ${name} ${version} of #${reverted.number}`] : []),
    ];
  });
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
