import { taskJson } from '../../src/peer/control/json.ts';
import type { CommitId } from '../../src/protocol/values/ids.ts';
import { withStatus } from '../../src/view/task/status.ts';
import type { PullJson, TaskJson } from '../../src/view/task-json.ts';
import { makeView } from '../peer/control/fake-service.ts';

/** Builds the tasks of issue 1 of acme/widgets, whose pull request is 2. */

export const at = (hour: number): string => `2026-03-04T0${hour}:00:00.000Z`;
export const commit = (digit: number): CommitId => `${digit}`.repeat(40) as CommitId;

export const step = (title: string, hour: number, more: Partial<TaskJson> = {}): TaskJson =>
  withStatus({
    ...taskJson(makeView(title)),
    key: 'github:acme/widgets#1',
    createdAt: at(hour),
    repository: 'acme/widgets',
    ...more,
  });

export const followUp = (event: string, hour: number, more: Partial<TaskJson> = {}): TaskJson =>
  step(`${event.split(':')[0]} ${hour}`, hour, {
    key: `github:acme/widgets!2:${event}`,
    continues: { branch: 'peer/issue-1', pullRequest: 2 },
    ...more,
  });

/** The fields of a step that has pushed `commit(digit)`. */
export function pushed(digit: number, verified: boolean | null, pull: Partial<PullJson> = {}) {
  const url = `https://github.com/acme/widgets/pull/${pull.number ?? 2}`;
  const pullRequest = { number: 2, url, state: 'open', checks: null, review: null, ...pull } as const;
  return { state: 'done', result: { branch: 'peer/issue-1', commit: commit(digit), pullRequest, verified } } as const;
}

export const failed = { state: 'failed', reason: 'the agent gave up' } as const;
