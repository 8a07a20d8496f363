/**
 * What became of the pull requests that the mesh has opened. A pull request counts for the day on which it was opened,
 * because most of its cost arose then. Its state may change much later, so the ledger keeps its number. Pure.
 */

import { z } from 'zod';
import type { View } from '../../peer/core/view.ts';
import { endTimeOf, terminalPhaseOf } from '../../protocol/state.ts';
import { formatRepository } from '../../protocol/task/repository.ts';
import type { Tombstone } from '../../protocol/tombstone.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';
import { parseIssueKey, parsePullKey } from '../../protocol/values/task-key.ts';
import { formerNamesOf } from '../../protocol/watching/watch.ts';
import { dayText, type OutcomeRow } from '../../view/costs.ts';
import { pullTrackingMs } from '../../view/groups.ts';

const numbersSchema = z.array(z.int());

/** The numbers of the pull requests that one agent has opened in one repository on one day, by their last known state. */
export const pullRowSchema = z.object({
  day: z.iso.date(),
  repository: z.string(),
  agent: z.string().nullable(),
  merged: numbersSchema,
  closed: numbersSchema,
  open: numbersSchema,
});
type PullRow = z.infer<typeof pullRowSchema>;

const States = ['merged', 'closed', 'open'] as const;

interface Pull extends Pick<PullRow, 'day' | 'repository' | 'agent'> {
  readonly number: number;
  readonly state: (typeof States)[number];
}

type EndedTask = Pick<Tombstone, 'key' | 'repository' | 'endedAt' | 'end' | 'resolution' | 'agent'>;

const idOf = ({ repository, number }: Pick<Pull, 'repository' | 'number'>): string =>
  `${repository.toLowerCase()}!${number}`;

/** Adds the new pull requests, and updates the states of the others. */
export function updatePulls(
  rows: readonly PullRow[],
  view: Pick<View, 'tasks' | 'tombstones'>,
  findPull = findOwnPull,
): PullRow[] {
  const pulls = new Map(rows.flatMap(splitRow).map((pull) => [idOf(pull), pull]));
  const tasks = [...view.tombstones(), ...listEndedTasks(view)].sort((a, b) => a.endedAt - b.endedAt);
  for (const task of tasks) {
    const pull = findPull(task);
    if (pull === null) continue;
    const known = pulls.get(idOf(pull)) ?? pull;
    // A merge is final. A closed pull request may be reopened, but a tombstone without a resolution does not say so.
    const isStale = known.state === 'merged' || (pull.state === 'open' && 'stamp' in task);
    pulls.set(idOf(pull), { ...(pull.day < known.day ? pull : known), state: isStale ? known.state : pull.state });
  }
  return joinRows([...pulls.values()]);
}

/** Returns a test for whether a task's key is that of a follow-up on a pull request that is not among `ownRows`. */
export function createOthersPullTest(
  ownRows: readonly PullRow[],
  view: Pick<View, 'watches'>,
): (key: string) => boolean {
  const ownIds = new Set(ownRows.flatMap(splitRow).map(idOf));
  // The repository may have been renamed between a pull request and its follow-up.
  const formerNames = new Map(view.watches().map(({ key, watch }) => [key as string, formerNamesOf(watch)]));
  return (key) => {
    const pull = parsePullKey(key);
    if (pull === null) return false;
    const names = [pull.repository, ...(formerNames.get(pull.repository) ?? [])];
    return !names.some((repository) => ownIds.has(idOf({ repository, number: pull.number })));
  };
}

/** Like `updatePulls`, for the pull requests that the mesh has only tested or repaired. */
export const updateOthersPulls = (
  rows: readonly PullRow[],
  view: Pick<View, 'tasks' | 'tombstones'>,
  isOnOthersPull: (key: string) => boolean,
): PullRow[] =>
  updatePulls(rows, view, (task) => (isOnOthersPull(task.key) ? toPull({ ...task, agent: undefined }) : null));

/** The mesh follows a pull request for two weeks. What happens to it after that is unknown. */
export function countOutcomes(rows: readonly PullRow[], nowMs: number): OutcomeRow[] {
  const firstFollowedDay = dayText(nowMs - pullTrackingMs);
  return rows.map(({ merged, closed, open, ...row }) => ({
    ...row,
    merged: merged.length,
    closed: closed.length,
    open: row.day < firstFollowedDay ? 0 : open.length,
    unknown: row.day < firstFollowedDay ? open.length : 0,
  }));
}

function listEndedTasks(view: Pick<View, 'tasks'>): readonly EndedTask[] {
  const tasks = view.tasks().toSorted((a, b) => a.task.body.round - b.task.body.round);
  // An attempt, or a whole retry, may only have tested and published what an earlier agent had written.
  const lastAgents = new Map<TaskKey, string | undefined>();
  return tasks.flatMap(({ task: { body }, state, resolution }) => {
    const lastWithTurn = state.attempts.findLast(
      ({ noTurn, outcome, checkpoints }) => !noTurn && (outcome?.type === 'done' || checkpoints.length > 0),
    );
    if (lastWithTurn !== undefined) lastAgents.set(body.key, lastWithTurn.agent);
    const [end, endedAt] = [terminalPhaseOf(state), endTimeOf(body, state)];
    if (end === null || endedAt === null) return [];
    const repository = formatRepository(body.repository);
    return { key: body.key, repository, endedAt, end, resolution: resolution?.state, agent: lastAgents.get(body.key) };
  });
}

function findOwnPull(task: EndedTask): Pull | null {
  const { key, end } = task;
  return end.name === 'done' && parsePullKey(key) === null && isOwnBranch(key, end.result.branch) ? toPull(task) : null;
}

function toPull({ repository, endedAt, end, resolution, agent }: EndedTask): Pull | null {
  if (end.name !== 'done' || end.result.pullRequest === null) return null;
  const { number, state: stateAtEnd } = end.result.pullRequest;
  const state = resolution === 'merged' || resolution === 'closed' ? resolution : stateAtEnd;
  return { day: dayText(endedAt), repository, agent: agent ?? null, number, state };
}

/**
 * A task may also add to somebody else's pull request. Of a pruned task, only the branch shows that. If a ruleset forbids
 * `peer/issue-7`, the mesh uses a name such as `feature/issue-7`.
 */
function isOwnBranch(key: string, branch: string): boolean {
  const issue = parseIssueKey(key)?.number;
  return branch.startsWith('peer/') || (issue !== undefined && new RegExp(`issue-${issue}(-[0-9a-f]+)*$`).test(branch));
}

const splitRow = (row: PullRow): readonly Pull[] =>
  States.flatMap((state) =>
    row[state].map((number) => ({ day: row.day, repository: row.repository, agent: row.agent, number, state })),
  );

function joinRows(pulls: readonly Pull[]): PullRow[] {
  const rows = new Map<string, PullRow>();
  for (const { day, repository, agent, number, state } of pulls.toSorted((a, b) => a.number - b.number)) {
    const key = JSON.stringify([day, repository, agent]);
    const row = rows.get(key) ?? { day, repository, agent, merged: [], closed: [], open: [] };
    row[state].push(number);
    rows.set(key, row);
  }
  return [...rows].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, row]) => row);
}
