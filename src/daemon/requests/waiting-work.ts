import { listSpecialistNames } from '../../agents/specialists/catalogue.ts';
import { forgeTimeOf } from '../../forge/clock.ts';
import { nullIfRefused } from '../../forge/errors.ts';
import { slugOf } from '../../forge/names.ts';
import { openForge } from '../../forge/open.ts';
import { ControlError } from '../../peer/control/errors.ts';
import type { RouteRequest } from '../../peer/control/routes.ts';
import { draftOf } from '../../protocol/record.ts';
import { isTerminal } from '../../protocol/state.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { pullKeyPrefix } from '../../protocol/values/task-key.ts';
import { findWatchOf } from '../../protocol/watching/watch.ts';
import { checkExemptionsOf } from '../../watch/commands/access/bots.ts';
import { writersOf } from '../../watch/commands/access/writers.ts';
import { listAgentTasksOnPull } from '../../watch/follow-up/find-tasks.ts';
import { Follower } from '../../watch/follow-up/follower.ts';
import { findPushObstacle } from '../../watch/follow-up/open-pull.ts';
import { requestsOnly } from '../../watch/follow-up/pull-commands.ts';
import { PullTasks } from '../../watch/follow-up/pull-tasks.ts';
import { lookupOf } from '../../watch/mesh/mesh-tasks.ts';
import { Replies } from '../../watch/replies/replies.ts';
import type { RunningPeer } from '../running-peer.ts';
import { connectMesh } from '../watching/connect-mesh.ts';

/**
 * Drafts a task for each thing that waits on a pull request, by the rules of a watch. Changes nothing. Returns null if
 * the number names no pull request that this peer can see.
 * @throws ForgeError or ControlError
 */
export async function findWaitingWork(
  { context, service, offer, log }: RunningPeer,
  { number, budgetUsd, ...requestedName }: RouteRequest<'forgeWaiting'>['body'],
): Promise<{ head: string; drafts: Draft[]; notes: string[] } | null> {
  const server = openForge(context.env);
  const issue = await nullIfRefused(server.repository(requestedName).tracker.fetchIssue(number));
  if (!issue?.isPull) return null;
  const repository = issue.repository ?? requestedName;
  const forge = server.repository(repository);
  const mesh = connectMesh(context.env, service, log, { specialists: listSpecialistNames(offer.catalogue) });
  const pullTasks = new PullTasks(mesh, new Replies(mesh, () => server));
  const pull = await forge.reviews.fetchPull(number);
  const name = `${slugOf(repository)}#${number}`;
  const obstacle =
    pull.state === 'open' ? findPushObstacle(pull) : `${name} is ${pull.state}: give an open pull request, or an issue`;
  if (obstacle !== null) throw new ControlError('conflict', obstacle);
  // Submitting an unfinished task again returns that task.
  const unfinished = listAgentTasksOnPull(lookupOf(mesh), pullKeyPrefix(repository, number)).flatMap(
    ({ task, state }) => (isTerminal(state) ? [] : [draftOf(task)]),
  );
  if (unfinished.length > 0) return { head: pull.head, drafts: unfinished, notes: [] };

  const now = () => forgeTimeOf(server);
  const ownPull = pullTasks.listMeshPulls(repository).find((tracked) => tracked.number === number);
  const tracked = ownPull ?? { number, task: null, issue: null, askedAt: now() };
  const watch = findWatchOf({ type: 'github', ...repository, server: server.id }, service.view().watches());
  const follower = new Follower({
    forge,
    pullTasks,
    now,
    commands: requestsOnly({ forge, mesh, writers: writersOf(forge, () => watch) }),
    getCheckExemptions: () => checkExemptionsOf(watch ?? {}),
    listAdoptedPulls: () => [],
  });
  const { followUps, notes } = await follower.listWaiting(tracked, pull);
  const drafts: Draft[] = [];
  for (const followUp of followUps) {
    const draft = await pullTasks.completeFollowUp(tracked.task, followUp, { ...repository, budgetUsd: null });
    const limits = { ...draft.limits, budgetUsd: budgetUsd ?? draft.limits.budgetUsd };
    if (limits.budgetUsd === 0) throw new ControlError('conflict', `the budget of ${name} is spent: add --budget-usd`);
    drafts.push({ ...draft, limits });
  }
  return { head: pull.head, drafts, notes };
}
