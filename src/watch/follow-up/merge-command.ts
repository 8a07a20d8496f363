import type { IssueEvent } from '../../forge/tracker.ts';
import { findRefusalReason } from '../intake/authorization.ts';
import type { EventContext } from '../intake/handle-events.ts';
import { isMergeCommand } from '../intake/peer-command.ts';
import { relevantSince, type TriggerEvent } from '../intake/triggers.ts';
import type { TrackedPull } from './pull-mesh.ts';

/**
 * Shows that a `/peer merge` was heard, or says why it has no effect in that place. The follower of a pull request
 * decides about the merge. `pulls` are those that the mesh has opened and still follows.
 *
 * @throws ForgeError
 */
export async function answerMergeCommands(
  events: readonly IssueEvent[],
  context: EventContext,
  pulls: readonly TrackedPull[],
): Promise<void> {
  const { watch, writers } = context;
  for (const event of events) {
    if (event.type !== 'comment' || !isMergeCommand(event.body) || event.at < relevantSince(watch, context.now()))
      continue;
    const { issue, by, at, comment, body: text } = event;
    const command = { type: 'start', isBareCommand: true, isVague: true, specialties: [] } as const;
    const trigger: TriggerEvent = { ...command, event: 'comment', issue, by, at, comment, text };
    if (event.isPull && !(await context.wasOpen(issue, context.now()))) continue;
    const refusal = by?.isBot ? 'only a person can ask for a merge' : await findRefusalReason(by, watch, writers);
    const obstacle = findObstacle(event, pulls);
    if (refusal !== null) context.notify(trigger, refusal);
    else if (obstacle !== null)
      await context.reply(trigger, `About [this comment](#issuecomment-${comment}): ${obstacle}`);
    await context.react(trigger, refusal === null && obstacle === null);
  }
}

function findObstacle({ issue, isPull }: IssueEvent, pulls: readonly TrackedPull[]): string | null {
  if (!isPull) {
    const own = pulls.findLast((pull) => pull.issue?.number === issue);
    return `**issue-mesh** has merged nothing. Write \`/peer merge\` on the pull request itself${own ? `: #${own.number}` : '.'}`;
  }
  const pull = pulls.find(({ number }) => number === issue);
  if (pull === undefined)
    return '**issue-mesh** merges only its own pull requests, in their first two weeks. Merge this one yourself.';
  return pull.needsPerson ? '**issue-mesh** never merges a change to its own checks. Merge this one yourself.' : null;
}
