/** Reads what the deciders need to know about an issue or a pull request. The async functions throw ForgeError. */
import { nullIfNotFound } from '../../../forge/errors.ts';
import type { Pull } from '../../../forge/reviews.ts';
import { isByMesh } from '../../../forge/text/replies.ts';
import { issueKey, pullKeyPrefix } from '../../../protocol/values/task-key.ts';
import { isClosedByOwnMerge } from '../../blocked/blocked-issues.ts';
import { findBotAuthor } from '../../commands/access/bots.ts';
import { restrictedUntil } from '../../commands/access/restriction.ts';
import { afterExpiry } from '../../commands/horizon.ts';
import type { ReadContext } from '../../commands/read-timeline.ts';
import type { Timeline } from '../../commands/timeline.ts';
import { findPushObstacle } from '../../follow-up/open-pull.ts';
import type { ExpiredPull, TrackedPull } from '../../follow-up/tracked-pull.ts';
import { isFull, lookupOf, roundsOf } from '../../mesh/mesh-tasks.ts';
import { hasPendingDuplicate } from '../../tasks/known-task.ts';
import { findOpenQuestion, type IssueRound, latestOf } from '../../tasks/rounds.ts';
import { type Decision, isQuery, type Lookups, type PullState, type Query, type Slots } from '../decide/facts.ts';
import { decideIssue } from '../decide/issue.ts';
import { decidePull } from '../decide/pull.ts';
import { listTakenSlots } from './slots.ts';
import type { Sources } from './sources.ts';

/** The mesh's pull requests in the repository. Listing them scans all tasks, so one list serves a whole poll. */
export interface MeshPulls {
  readonly followed: readonly TrackedPull[];
  readonly expired: readonly ExpiredPull[];
}

export const listPulls = ({ pullTasks, watch }: Sources): MeshPulls => ({
  followed: pullTasks.listMeshPulls(watch()),
  expired: pullTasks.listExpiredPulls(watch()),
});

export const findExpiry = (expired: readonly ExpiredPull[], pull: number): number | undefined =>
  expired.findLast(({ number }) => number === pull)?.expiredAt;

const isOpen = ({ lastStatus }: TrackedPull): boolean => (lastStatus?.state ?? 'open') === 'open';

/** What the mesh knows about an issue or a pull request. It is JSON, and costs no request. */
export function readMeshFacts(sources: Sources, number: number, isPull: boolean, pulls: MeshPulls) {
  const { mesh, pullTasks, watch, families } = sources;
  const listPullRounds = (pull: number) => {
    const keys = new Set(pullTasks.listFollowUps(pullKeyPrefix(watch(), pull)).map(({ key }) => key));
    return [...keys].flatMap((key) => roundsOf(mesh, key));
  };
  if (isPull) {
    const own = pulls.followed.find((pull) => pull.number === number);
    const rounds = listPullRounds(number);
    const expiredAt = own === undefined ? findExpiry(pulls.expired, number) : undefined;
    const ownFacts = own === undefined ? null : { needsPerson: own.needsPerson === true };
    const claimedBy = mesh.otherSide.findWorker(watch(), [number, own?.issue?.number]);
    return { isPull, claimedBy, rounds, expiredAt, own: ownFacts } as const;
  }
  const key = issueKey(watch(), number);
  const rounds = roundsOf(mesh, key);
  const hasOpened = (pull: { readonly number: number }): boolean => rounds.some((round) => round.pull === pull.number);
  const followedPulls = pulls.followed.filter((pull) => hasOpened(pull) && isOpen(pull)).map((pull) => pull.number);
  const expiredPulls = pulls.expired.filter(hasOpened).map(({ number, expiredAt }) => ({ number, expiredAt }));
  const sharedPull = followedPulls.find((pull) => pull === latestOf(rounds)?.pull);
  const claimedBy = mesh.otherSide.findWorker(watch(), [number, ...followedPulls]);
  const pullRounds = followedPulls.flatMap(listPullRounds);
  return {
    isPull,
    claimedBy,
    rounds,
    hasPendingDuplicate: hasPendingDuplicate(lookupOf(mesh), key),
    pullRounds,
    followedPulls,
    expiredPulls,
    sharedPull,
    role: families.roleOf(number),
  } as const;
}

/** Returns undefined if no limit applies: the watch has none, or the issue or its parent holds a slot already. */
export function readSlots({ mesh, watch, families, now }: Sources, issue?: number): Slots | undefined {
  const { maxOpen } = watch();
  if (!maxOpen) return undefined;
  const taken = new Set([...listTakenSlots(lookupOf(mesh), watch(), now()), ...mesh.otherSide.listIssueKeys(watch())]);
  const holders = issue === undefined ? [] : [issue, ...families.parentsOf([issue])];
  return holders.some((holder) => taken.has(issueKey(watch(), holder))) ? undefined : { taken: taken.size, maxOpen };
}

export interface Reading {
  readonly decision: Decision;
  readonly timeline: Timeline;
  /** The answers to the decider's queries. A second reading in the same poll may use them again. */
  readonly lookups: Lookups;
}

export interface ReadOptions {
  readonly isPull: boolean;
  readonly pulls: MeshPulls;
  readonly lookups?: Lookups;
  readonly isBacklog?: boolean;
  readonly lacksTurn?: boolean;
}

/** Decides about an issue or a pull request, and changes nothing. */
export async function readDecision(sources: Sources, number: number, options: ReadOptions): Promise<Reading> {
  const { isPull, pulls, isBacklog = false, lacksTurn = false } = options;
  const known = readMeshFacts(sources, number, isPull, pulls);
  const isOwnPull = known.isPull && (known.own !== null || known.expiredAt !== undefined);
  const timeline = await readTimeline(sources, number, { isPull, isOwnPull, ...findPeople(known) }, known.rounds);
  // The poller of the other side has the task, and answers.
  if (known.claimedBy !== null)
    return { decision: { actions: [], reason: { type: 'claimed', by: known.claimedBy } }, timeline, lookups: {} };
  const shared =
    known.sharedPull === undefined
      ? null
      : await readTimeline(sources, known.sharedPull, { isPull: true, isOwnPull: true }, known.rounds);
  const common = {
    number,
    timeline,
    now: sources.now(),
    horizon: afterExpiry(sources.horizon(), known.expiredAt),
    restrictedUntil: restrictedUntil(sources.watch()),
    replyRulesSince: sources.mesh.pc.replyRulesSince,
  };
  const issueFacts = { label: sources.watch().label, pullCommands: shared?.commands ?? [], isBacklog, lacksTurn };
  for (let { lookups = {} } = options; ;) {
    const decision = known.isPull
      ? decidePull({ ...known, ...common, ...lookups })
      : decideIssue({
          ...known,
          ...common,
          ...issueFacts,
          isMeshFull: isFull(sources.mesh),
          slots: readSlots(sources, number),
          ...lookups,
        });
    if (!isQuery(decision)) return { decision, timeline, lookups };
    lookups = { ...lookups, ...(await lookUp(sources, number, decision, lookups, pulls)) };
  }
}

/** Returns whose plain comments may answer a question or correct an answer, and who has opened the issue. */
function findPeople({ isPull, rounds, pullRounds = [] }: ReturnType<typeof readMeshFacts>) {
  // The follower finds the answers on a pull request.
  const askedLogin = isPull ? undefined : findOpenQuestion(rounds)?.askedLogin;
  const { answerers = [] } = latestOf([...rounds, ...pullRounds]) ?? {};
  const isAnybodyAsked = !isPull && latestOf(rounds)?.expired === 'question';
  return {
    asked: [askedLogin ?? [], answerers].flat(),
    isAnybodyAsked,
    author: rounds.find(({ author }) => author)?.author,
  };
}

/** What is older than the feeds matters only to a task that was there then, and to a label that has waited since. */
async function readTimeline(
  { histories, timelines }: Sources,
  number: number,
  { isPull, ...context }: ReadContext & { readonly isPull: boolean },
  rounds: readonly IssueRound[],
): Promise<Timeline> {
  const alive = rounds.filter(({ endedAt, needsPerson }) => endedAt === null || needsPerson);
  const read = async (from: number) => timelines.read({ ...(await histories.read(number, from)), isPull }, context);
  const timeline = await read(Math.min(...alive.map(({ requestedAt, createdAt = requestedAt }) => createdAt)));
  return timeline.waitNotice !== null &&
    !timeline.commands.some(({ type, source }) => type === 'start' && source === 'label')
    ? read(0)
    : timeline;
}

async function lookUp(
  sources: Sources,
  issue: number,
  query: Query,
  known: Lookups,
  pulls: MeshPulls,
): Promise<Lookups> {
  const { forge, mesh, watch, blockers } = sources;
  switch (query.topic) {
    case 'labels':
      return { labels: (await forge.tracker.fetchIssue(issue)).labels };
    case 'blockers': {
      // The issue may start now, so its description must be current. The same request answers for the labels.
      const current = await forge.tracker.fetchIssue(issue);
      return { ...(await blockers.read(issue, current)), labels: current.labels };
    }
    case 'closer':
      return { isClosedByOwnMerge: await isClosedByOwnMerge(forge, issue, roundsOf(mesh, issueKey(watch(), issue))) };
    case 'pull':
      return { pulls: { ...known.pulls, [query.pull]: await readPullState(sources, query.pull, pulls) } };
  }
}

export async function readPullState(
  { forge, watch }: Sources,
  number: number,
  { followed }: MeshPulls,
): Promise<PullState> {
  const status = followed.find((pull) => pull.number === number)?.lastStatus;
  const ended = { isInFork: false, pushObstacle: null };
  // A merge is final.
  if (status?.state === 'merged' && status.endedAt !== undefined)
    return { ...ended, state: 'merged', endedAt: status.endedAt };
  const pull = await nullIfNotFound(forge.reviews.fetchPull(number));
  if (pull !== null)
    return {
      state: pull.state,
      endedAt: pull.endedAt,
      isInFork: pull.fork !== null,
      pushObstacle: findPushObstacle(pull),
      botAuthor: findBotAuthor(pull, watch()),
      ...(!followed.some((own) => own.number === number) &&
        (await isOfOtherMesh(forge, pull)) && { isOfOtherMesh: true }),
    };
  // Only the mesh remembers when a deleted pull request ended.
  return { ...ended, state: 'closed', endedAt: status?.state === 'closed' ? (status.endedAt ?? status.at) - 1 : null };
}

/** A person may remove the markers from a description, and a rule of the repository may demand another branch name. */
async function isOfOtherMesh(forge: Sources['forge'], { body, branch, author, openedAt }: Pull): Promise<boolean> {
  return (isByMesh(body) || branch.startsWith('peer/')) && !(await forge.isOwnAccount(author, openedAt));
}
