/** Finds out whether a task carries an answer to its agent, and whose. This file is pure. */

import { repliesOf } from '../../protocol/conversation/replies.ts';
import { isDuplicate } from '../../protocol/state.ts';
import { endOf, questionOf } from '../../protocol/stored/ends.ts';
import { conversationOf } from '../../protocol/stored/requires.ts';
import { isPlanning } from '../../protocol/task/source.ts';
import type { KnownTask, TaskLookup } from './known-task.ts';

/** Returns the task whose question or plan this task replies to. */
export function findAnsweredTask(lookup: TaskLookup, { task: { body } }: KnownTask): KnownTask | null {
  const previous = lookup.rounds(body.key).find(({ round, end }) => round === body.round - 1 && !isDuplicate(end));
  // Each request on a pull request has a key of its own, and names the task that it resumes.
  const id = previous?.task ?? conversationOf(body).resumes;
  const asking = id === undefined ? null : lookup.task(id);
  if (asking === null || questionOf(asking.state) === null) return null;
  const reply = repliesOf(body).at(-1);
  const hasAnswer = previous === undefined || (reply !== undefined && reply.question !== '' && reply.text !== '');
  return hasAnswer ? asking : null;
}

/** Whether the task is the round that the approval of a plan has started. */
export function carriesApproval(lookup: TaskLookup, known: KnownTask): boolean {
  const asking = findAnsweredTask(lookup, known);
  return asking !== null && endOf(asking.state)?.type === 'plan' && !isPlanning(known.task.body);
}

/** Returns who has asked for the task on the forge. The agent's question goes to that person. */
export const requesterOf = ({ task: { body } }: KnownTask): string | undefined =>
  body.source.type === 'issue' ? body.source.trigger?.by : conversationOf(body).requestedBy;
