import { formatLocalTime, sanitizeLine, sanitizeName } from '../../../base/console-text.ts';
import { majorityOf } from '../../../election/majority.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { TakeoverWait } from '../../../protocol/coordination/takeover.ts';
import { defaultTiming } from '../../../protocol/timing.ts';
import { transientAgentCauses } from '../../../protocol/values/attempt/transient-causes.ts';
import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import { findCurrentRefusal } from '../../task/api-refusals.ts';
import type { TaskJson } from '../../task-json.ts';
import { joinWords, type StallInfo, stallText } from '../cause-text.ts';
import { adviseOnAgentWait } from '../models/model-text.ts';
import { referenceOf } from '../task-name.ts';
import { adviseOnSpecialties, beginStartAdvice } from './specialty-hint.ts';

/**
 * Describes why a task waits: unreachable electors, or each PC's reason for declining. With `isShort`, PCs that share a
 * reason are counted instead of named.
 */
export function formatWaitReason(waiting: StallInfo, isShort = false): string {
  if (waiting.type === 'unreachable') return stallText(waiting, formatLocalTime);
  const declined = waiting.declined.map((group) => ({
    ...group,
    names: isShort && group.count > 1 ? [] : group.names.map(sanitizeName),
  }));
  return sanitizeLine(stallText({ ...waiting, declined }, formatLocalTime));
}

/**
 * Causes that clear without user action, for example when a slot frees up or a limit resets. The unspecific causes
 * `other` and `newer` (known only to a newer version) are included, because no fix can be suggested for them.
 */
const transientCauses: readonly Cause['code'][] = [
  ...(['unreachable', 'rate-limit', 'mirror-in-use', 'memory-full', 'work-moved', 'claimed'] as const),
  ...(['busy', 'draining', 'no-model', 'awaits-author', 'other', 'newer'] as const),
  ...transientAgentCauses,
];

export const needsUserAction = (cause: Cause): boolean =>
  cause.code === 'work-elsewhere' ? cause.isHandover === true : !transientCauses.includes(cause.code);

/** With only two electors, the remaining one takes over automatically. */
const isFailingOver = (waiting: TaskJson['waiting']): boolean =>
  waiting?.type === 'unreachable' && waiting.electors === 2 && waiting.unreachable === 1;

type AbsentElectors = Extract<NonNullable<TaskJson['waiting']>, { type: 'unreachable' }>;

const takeoverTexts: Readonly<Record<TakeoverWait, string>> = {
  'free-slot': 'A PC that is on takes the task over when it can start it.',
  'first-poll':
    'A PC that is on takes the task over once the repository has been polled, in case the issue was stopped.',
  'git-server': 'This PC takes the task over once it can reach the git server.',
  claimed: 'Another PC has claimed the work. This PC takes the task over if that claim ends or expires.',
  'no-claims': 'No PC takes the task over by itself, because claims at the git server do not work for its repository.',
  'unreadable-claim':
    'This PC does not take the task over by itself, because it cannot read its claim at the git server.',
  'ended-elsewhere': 'No PC starts the task, because the same request has already ended on another PC.',
  'too-old': `No PC takes the task over by itself, because it is more than ${defaultTiming.orphanMaxAgeMs / 86_400_000} days old.`,
};

/** These also hold back the takeover of work that runs here. */
const claimObstacles: readonly TakeoverWait[] = ['git-server', 'claimed', 'no-claims', 'unreadable-claim'];

export const isTakenOverSoon = ({ takeover }: AbsentElectors): boolean =>
  takeover === 'free-slot' || takeover === 'first-poll' || takeover === 'git-server' || takeover === 'claimed';

/** Whether the task can continue only after a user acts. */
export function isWaitingForUser({ waiting }: Pick<TaskJson, 'waiting'>): boolean {
  if (waiting?.type !== 'declined') return waiting !== null && !isFailingOver(waiting) && !isTakenOverSoon(waiting);
  return (
    waiting.declined.length > 0 &&
    waiting.declined.every(({ why, until }) => needsUserAction(why) && (why.code !== 'paused' || until === null))
  );
}

const isBudget = ({ code }: Cause): boolean => code === 'daily-budget' || code === 'mesh-budget';

/**
 * Returns the limits, outages and budgets that hold a task back, one of each kind, and when the first of them ends.
 * Budgets come last, because raising one costs money. Returns null if there is none, or if a PC is only busy.
 */
export function findAgentWait(waiting: TaskJson['waiting']) {
  if (waiting?.type !== 'declined' || waiting.declined.some(({ why }) => why.code === 'busy')) return null;
  const waits = waiting.declined
    .filter(({ why }) => transientAgentCauses.includes(why.code))
    .sort((a, b) => compareStrings(a.until ?? '', b.until ?? ''));
  const causes = waits
    .map(({ why }) => why)
    .filter(({ code }, index, all) => all.findIndex((other) => other.code === code) === index)
    .sort((a, b) => Number(isBudget(a)) - Number(isBudget(b)));
  return waits[0] === undefined ? null : { causes, until: waits[0].until };
}

/** Returns null unless the model's API has refused the task for hours. */
export function describeRefusal(task: TaskJson): string | null {
  const said = findCurrentRefusal(task);
  return said === null ? null : `the model's API keeps refusing this task (${sanitizeLine(said)})`;
}

/** Names the PCs that offer what the task requires, if all of them are off. */
export const nameAbsentPcs = ({ waiting }: TaskJson): string | null =>
  waiting?.type === 'declined' && waiting.absentPcs ? joinWords(waiting.absentPcs.map(sanitizeName), 'or') : null;

/**
 * Says what a person can do about PCs that are off, a refusal, or the causes that `findAgentWait` returns. `id` stands in
 * the commands.
 */
export function adviseOnWait(task: TaskJson, id: string): string | null {
  const { waiting } = task;
  if (waiting?.type === 'unreachable') return adviseOnAbsentElectors(id, waiting, task.electors);
  const formatRetry = (model: string): string => `run \`peer retry ${id} --model ${model}\``;
  if (findCurrentRefusal(task) !== null)
    return `The task keeps trying. If the provider reports no outage, fix the cause, or ${formatRetry('NAME')}.`;
  const agentWait = findAgentWait(waiting);
  if (agentWait !== null) return agentWait.causes.map((cause) => adviseOnAgentWait(cause, formatRetry)).join(' ');
  const [why, absentPcs] = [waiting?.declined[0]?.why, nameAbsentPcs(task)];
  if (why?.code !== 'requires' || absentPcs === null) return null;
  return `Start the peer on ${absentPcs}, which offers ${joinWords(why.missing, 'and')}.`;
}

/** Explains why a task is waiting and how to fix it. Returns null if it is not waiting. */
export function explainWait(task: TaskJson): string | null {
  const { repository, requires, waiting } = task;
  const id = referenceOf(task);
  const advice = adviseOnWait(task, id);
  const refusal = describeRefusal(task);
  if (refusal !== null && waiting?.type !== 'unreachable') return `${refusal}. ${advice}`;
  if (waiting === null) return null;
  const reason = formatWaitReason(waiting);
  if (waiting.type === 'unreachable') return `${reason}. ${advice}`;
  // The groups of declining PCs are sorted by the number of missing specialties, in ascending order. If even the first
  // group lacks a specialty, no PC offers all that the task requires.
  const why = waiting.declined[0]?.why;
  if (why?.code === 'claimed' && why.by !== undefined)
    return `${reason}. If that PC is asleep or off, its claim expires after ${defaultTiming.claimTtlMs / 60_000} minutes.`;
  if (advice !== null) return `${reason}. ${advice}`;
  if (why?.code !== 'requires') return reason;
  if (why.isByWatch)
    return `${reason}. ${beginStartAdvice(why.missing)} a peer that offers ${joinWords(why.missing, 'and')}, or run \`peer watch --repo ${sanitizeLine(repository)} --no-requires\`.`;
  return `${reason}. ${adviseOnSpecialties(id, requires, why.missing)}`;
}

function adviseOnAbsentElectors(id: string, waiting: AbsentElectors, electors: TaskJson['electors']): string {
  if (isFailingOver(waiting)) return 'The other PC will soon continue alone.';
  const { takeover, isFinishedHere } = waiting;
  if (isFinishedHere && takeover && !claimObstacles.includes(takeover))
    return 'The work is finished on this PC, which will soon take the task over and publish it.';
  if (takeover && isTakenOverSoon(waiting)) return takeoverTexts[takeover];
  const why = takeover ? `${takeoverTexts[takeover]} ` : '';
  const adopt = `\`peer adopt ${id}\``;
  if (isFinishedHere) return `${why}The work is finished on this PC. To publish it from here, run ${adopt}.`;
  const names = electors.filter(({ reachable }) => !reachable).map(({ name }) => sanitizeName(name));
  const neededCount = majorityOf(waiting.electors) - (waiting.electors - waiting.unreachable);
  const pcs = neededCount === 1 ? joinWords(names, 'or') : `${neededCount} of ${joinWords(names, 'and')}`;
  const startHint = names.length === 0 ? '' : `Start the peer on ${pcs}. `;
  return `${why}${startHint}To continue without ${waiting.unreachable === 1 ? 'that PC' : 'those PCs'}, run ${adopt}.`;
}
