/** What the mesh knows, as a failed step reports it. */
import { isRecheck } from '../../src/protocol/values/task-key.ts';
import type { PullJson, TaskJson } from '../../src/view/task-json.ts';
import type { Context } from './context.ts';
import { StepFailure } from './step-runner.ts';
import { Pending, waitFor } from './wait.ts';

export function describeTask({ key, state, reason, question, progress, bids }: TaskJson): string {
  const refusal = state === 'open' ? bids.at(-1)?.declined : null;
  const detail = reason ?? question ?? refusal ?? progress?.text;
  return `the task ${key} is ${question === null ? state : 'waiting for an answer'}${detail ? ` (${detail})` : ''}`;
}

/** Adds the problems of the watch, which may explain why nothing happens. */
export async function pendingWithProblems({ peer }: Context, seen: string): Promise<Pending> {
  const [watch] = (await peer.client.call('watches')).watches;
  const { problem, mergeProblem, refused = [], lastLookAt } = watch?.here ?? {};
  const refusals = refused.map(({ issue, event, reason }) => `the mesh has refused a ${event} on #${issue}: ${reason}`);
  const lastPoll = lastLookAt ? `the last poll was at ${lastLookAt}` : 'the mesh has not polled yet';
  return new Pending([seen, problem, mergeProblem, ...refusals, lastPoll].filter(Boolean).join('; '));
}

/** Runs `action`, and returns the task with an agent that the mesh starts for it. */
export async function startTask(context: Context, expected: string, action: () => Promise<unknown>): Promise<TaskJson> {
  const knownIds = (await context.peer.listTasks()).map(({ id }) => id);
  await action();
  return waitFor(context, expected, async () => {
    const task = (await context.peer.listTasks()).find((one) => !knownIds.includes(one.id) && !isRecheck(one));
    return task ?? pendingWithProblems(context, 'no new task');
  });
}

/** Fails at once if the task ends without meeting the condition. */
export const waitForTask = (
  context: Context,
  { id }: TaskJson,
  expected: string,
  isMet: (task: TaskJson) => boolean,
): Promise<TaskJson> =>
  waitFor(context, expected, async () => {
    const task = await context.peer.client.task(id);
    if (isMet(task)) return task;
    if (['done', 'failed', 'cancelled'].includes(task.state)) throw new StepFailure(expected, describeTask(task));
    return new Pending(describeTask(task));
  });

/** Returns the pull request as the mesh has last seen it. */
export async function findKnownPull({ peer }: Context, number: number): Promise<PullJson | null> {
  const tasks = await peer.listTasks();
  return tasks.findLast(({ result }) => result?.pullRequest?.number === number)?.result?.pullRequest ?? null;
}
