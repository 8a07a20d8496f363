/** Reads the labels and `/peer` commands that apply to a pull request, including those on its issue. */
import { listUnlessGone } from '../../forge/pulls/gone-issue.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { isByMesh } from '../../forge/text/replies.ts';
import type { Comment } from '../../forge/tracker.ts';
import type { RelatedUpdate } from '../../forge/updates/history.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import { hasLabel, mergeLabelOf } from '../../protocol/watching/labels.ts';
import type { Watch } from '../../protocol/watching/watch.ts';
import { isClosedByOwnMerge } from '../blocked/blocked-issues.ts';
import { findBotAuthor } from '../commands/access/bots.ts';
import { isListedAt, type Restriction } from '../commands/access/restriction.ts';
import type { Writers } from '../commands/access/writers.ts';
import { type Command, parseCommand, withoutText } from '../commands/command.ts';
import { type DesiredState, findDesiredState, joinWithParent } from '../commands/desired-state.ts';
import type { Histories } from '../commands/histories.ts';
import { afterExpiry, type Horizon } from '../commands/horizon.ts';
import { findMergeLabel, mayCarryMergeLabel, type UpdateDecision } from '../commands/merge-label.ts';
import type { TimelineReader } from '../commands/read-timeline.ts';
import { byTime, type Timeline } from '../commands/timeline.ts';
import { readUpdateDecisions } from '../commands/update-decisions.ts';
import type { Mesh } from '../mesh/mesh.ts';
import { isSpecialty, roundsOf } from '../mesh/mesh-tasks.ts';
import { listAllEntries } from '../parts/read-family.ts';
import { findReplanTime, toCommands } from '../parts/role.ts';
import { clarify, findPullFor, isClosedByKnownMerge } from '../tasks/rounds.ts';
import type { OpenPull } from './open-pull.ts';
import { type DesiredPullState, runningState, toDesiredPullState } from './plan/desired-state.ts';
import type { FollowUpTask, TrackedPull } from './tracked-pull.ts';

/** The async methods throw ForgeError. */
export interface CommandSource {
  canRequestWork(login: string): Promise<boolean>;
  /** Makes `canRequestWork` ask the forge again. */
  forgetPermissions(): void;
  /** Whether a top-level comment on the pull request, or on its issue, asks for a change to it. */
  isWorkRequest(comment: Comment, pull: number): boolean;
  readDesiredState(tracked: TrackedPull, pull: OpenPull, tasks: readonly FollowUpTask[]): Promise<DesiredPullState>;
  listUpdateDecisions(pulls: readonly RelatedUpdate[]): Promise<readonly UpdateDecision[]>;
  /**
   * Returns a value that changes with each comment or label on the pull request or its issue. The poller needs this
   * value because its own quick test for changes does not cover the issue.
   */
  versionOf(tracked: TrackedPull): unknown;
}

interface RequestDeps {
  readonly forge: ForgeRepository;
  readonly writers: Writers;
  readonly mesh: Mesh;
}

interface WatchDeps extends RequestDeps {
  readonly histories: Histories;
  readonly timelines: TimelineReader;
  isTrusted(login: string | null): Promise<boolean>;
  horizon(): Horizon;
  watch(): Watch;
}

/** Used when a person asks for follow-ups in a terminal. Earlier stops on the forge do not apply to that request. */
export const requestsOnly = ({ forge, writers, mesh }: RequestDeps): CommandSource => ({
  canRequestWork: async (login) => !login.endsWith('[bot]') && writers.has(login),
  forgetPermissions: () => writers.forgetAll(),
  isWorkRequest: ({ issue, at, body }, pull) =>
    !isByMesh(body) &&
    parseCommand(body, { isSpecialty: (name) => isSpecialty(mesh, name) })?.hasInstructions === true &&
    (issue === pull || findPullFor({ at, text: body }, roundsOf(mesh, issueKey(forge.name, issue))) === pull),
  readDesiredState: async () => runningState,
  listUpdateDecisions: async () => [],
  versionOf: () => null,
});

export function watchedCommands(deps: WatchDeps): CommandSource {
  const requests = requestsOnly(deps);
  return {
    ...requests,
    readDesiredState: async (tracked, pull, tasks) => {
      const restriction = deps.watch();
      const isOwnPull = tracked.task !== null || tracked.expiredAt !== undefined;
      const reading = { deps, pull, isOwnPull, from: startOf(tracked, pull, tasks) };
      const timeline = await readTimeline(reading, pull.number);
      const onPull = [...timeline.commands, ...(await readReviewCommands(requests, pull, restriction))];
      const { issue } = tracked;
      const onIssue = issue === null ? [] : await readIssueCommands(reading, issue.number, issue.askedAt);
      const commands = withoutRepeatedRecords([...onIssue, ...onPull].sort(byTime));
      const own = findDesiredState(commands);
      const parent =
        issue?.parent === undefined ? null : await readDesiredParentState(reading, issue.parent, issue.askedAt);
      const desired = parent === null ? own : joinWithParent(own, parent);
      const refusedIds = pull.relatedComments.map(({ id }) => id).filter((id) => deps.timelines.refusals.has(id));
      const horizon = afterExpiry(deps.horizon(), tracked.expiredAt);
      const unlisted = timeline.forbidden.filter(({ isSilent }) => isSilent);
      const bot = isOwnPull ? null : findBotAuthor(pull, restriction);
      // Also check the current labels, because deleting a label from the repository leaves no event in the timeline.
      const label = hasLabel(pull.labels, mergeLabelOf(restriction.label)) ? findMergeLabel(timeline) : null;
      const mergeLabel = label !== null && pull.fork === null && mayCarryMergeLabel(label, bot) ? label : null;
      return toDesiredPullState({
        bot,
        mergeLabel,
        tracked,
        commands,
        own,
        desired,
        refusedIds,
        horizon,
        restriction,
        unlisted,
      });
    },
    listUpdateDecisions: (pulls) => readUpdateDecisions(deps, pulls),
    versionOf: ({ number, issue }) => {
      const { from, liftedAt, reviewBots } = deps.watch();
      const versions = [number, issue?.number ?? [], issue?.parent ?? []]
        .flat()
        .map((place) => deps.histories.versionOf(place));
      const restricted = from === undefined ? versions : [versions, from, liftedAt];
      return reviewBots === undefined ? restricted : [restricted, reviewBots];
    },
  };
}

interface Reading {
  readonly deps: WatchDeps;
  readonly pull: OpenPull;
  readonly isOwnPull: boolean;
  /** Events before this time need not be read. */
  readonly from: number;
}

/** Returns when the mesh began this work. On somebody else's pull request, that is when its first task was created. */
const startOf = ({ task, issue }: TrackedPull, { openedAt }: OpenPull, tasks: readonly FollowUpTask[]): number =>
  task === null ? Math.min(...tasks.map(({ createdAt = Infinity }) => createdAt)) : (issue?.askedAt ?? openedAt);

async function readTimeline({ deps, pull, isOwnPull, from }: Reading, place: number): Promise<Timeline> {
  const isPull = place === pull.number;
  const listing = deps.histories.readEvents(place, from);
  const events = await (isPull ? listing : listUnlessGone(deps.forge, listing));
  const comments = pull.relatedComments.filter(({ issue }) => issue === place);
  return deps.timelines.read({ events, comments, isPull }, { isOwnPull: isPull && isOwnPull });
}

/** Lists the issue's commands since the work began. Closing the issue is a stop, unless the mesh's merge closed it. */
async function readIssueCommands(reading: Reading, issue: number, askedAt: WallMs): Promise<readonly Command[]> {
  const { forge, mesh } = reading.deps;
  const rounds = roundsOf(mesh, issueKey(forge.name, issue));
  const commands = (await readTimeline(reading, issue)).commands
    .filter(
      (command) => command.at > askedAt && !(command.source === 'closed' && isClosedByKnownMerge(command, rounds)),
    )
    .map((command) => clarify(command, rounds));
  const { lastStop } = findDesiredState(commands);
  const isNewClosing = lastStop?.source === 'closed' && lastStop.answer === undefined;
  return isNewClosing && (await isClosedByOwnMerge(forge, issue, rounds))
    ? commands.filter((command) => command !== lastStop)
    : commands;
}

/** Reads the `/peer` commands in reviews and line comments, which are not part of the issue timeline. */
async function readReviewCommands(
  { canRequestWork }: CommandSource,
  pull: OpenPull,
  restriction: Restriction,
): Promise<readonly Command[]> {
  const commands: Command[] = [];
  for (const { id, by, at, body, place } of pull.posts) {
    const { type } =
      ((place === 'review' || place === 'line') && parseCommand(body, { isSpecialty: () => false })) || {};
    if (((type === 'start' && isListedAt(restriction, by, at)) || type === 'stop') && (await canRequestWork(by)))
      commands.push({ ...withoutText, type, source: 'review', issue: pull.number, by: { login: by }, at, comment: id });
  }
  return commands;
}

/**
 * A `/peer stop` in a review is read twice: from the review, and from the mesh's reply. Keeps only the reply's copy.
 */
const withoutRepeatedRecords = (commands: readonly Command[]): readonly Command[] =>
  commands.filter(
    (command) =>
      command.source !== 'review' ||
      command.answer !== undefined ||
      !commands.some((other) => other.source === 'review' && other.comment === command.comment && other !== command),
  );

async function readDesiredParentState(reading: Reading, parent: number, askedAt: WallMs): Promise<DesiredState> {
  const { deps, pull } = reading;
  const comments = pull.relatedComments.filter(({ issue }) => issue === parent);
  const commands = [
    ...toCommands(parent, await listAllEntries(deps, comments)),
    ...(await readTimeline(reading, parent)).commands,
  ]
    .filter(({ at }) => at > askedAt)
    .sort((a, b) => a.at - b.at);
  const replannedAt = findReplanTime(askedAt, commands, roundsOf(deps.mesh, issueKey(deps.forge.name, parent)));
  return findDesiredState(commands.filter(({ at }) => at <= (replannedAt ?? at)));
}
