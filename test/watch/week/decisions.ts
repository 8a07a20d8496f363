/** What matters of a week, without wording and requests, so that two runs of one seed can be compared. */
import { formatTaskText } from '../../../src/agents/prompt/prompt.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { isDuplicate, notesWithText } from '../../../src/protocol/state.ts';
import { existingBranchOf, isPlanning } from '../../../src/protocol/task/source.ts';
import { isRecheck, parseIssueKey, parsePullKey } from '../../../src/protocol/values/task-key.ts';
import { nameOf, wishesIn } from './agents.ts';
import type { Mesh } from './mesh.ts';

export interface Decision {
  /** A `deed` is a person's. It follows from the mesh's decisions, and from their times. */
  readonly kind: 'task' | 'recheck' | 'cancel' | 'dismiss' | 'note' | 'merge' | 'refusal' | 'reply' | 'deed';
  /** The issue or pull request. */
  readonly number: number;
  readonly detail: string;
  /** By a clock that stands still at night. */
  readonly atMs: number;
}

export type Decide = (kind: Decision['kind'], number: number, detail?: string) => void;

export const numberOf = ({ body: { key } }: Task): number => (parseIssueKey(key) ?? parsePullKey(key))?.number ?? 0;

const listWishes = (text: string): string => [...new Set(wishesIn(text))].sort().join(' ');

function describe(task: Task): string {
  const { body } = task;
  const traits = [
    isPlanning(body) && 'plans',
    body.source.type !== 'pull' && body.source.plan === 'approved' && 'builds the plan',
    body.order && `orders ${body.order}`,
    body.source.type === 'issue' && existingBranchOf(body) !== null && 'continues a branch',
    listWishes(formatTaskText(task)),
  ];
  return [nameOf(task), ...traits].filter(Boolean).join(', ');
}

/** Reports what happens to the tasks, whichever commands have caused it. */
export function observeTasks(mesh: Mesh, decide: Decide): void {
  const seen = new Set<string>();
  const report = ({ task, state, resolution }: TaskView): void => {
    const once = (key: string, kind: Decision['kind'], detail: () => string): void => {
      if (seen.has(`${nameOf(task)} ${key}`)) return;
      seen.add(`${nameOf(task)} ${key}`);
      decide(kind, numberOf(task), detail());
    };
    if (isRecheck(task.body)) return once('task', 'recheck', () => nameOf(task));
    once('task', 'task', () => describe(task));
    if (state.phase.name === 'cancelled' && !isDuplicate(state.phase)) once('cancel', 'cancel', () => nameOf(task));
    if (state.phase.name === 'failed' && resolution) once('dismiss', 'dismiss', () => nameOf(task));
    for (const { key, text } of notesWithText(state)) once(key, 'note', () => listWishes(text) || 'no request');
  };
  mesh.subscribe((event) => {
    const view = event.type === 'task' ? mesh.view().task(event.task) : null;
    if (view !== null) report(view);
  });
}
