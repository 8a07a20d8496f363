import { describe, expect, it } from 'vitest';
import { signTask, type Task } from '../../../../src/protocol/record.ts';
import { endAttempt, startPublishing } from '../../../../src/protocol/state.ts';
import { type CommitId, runIdOf, type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { promptKey } from '../../../../src/protocol/values/task-key.ts';
import type { Observation } from '../../observers/observation.ts';
import {
  accepts,
  assignedTo,
  commits,
  doneWith,
  found,
  publication,
  recorded,
  task,
  taskOf,
  versionOf,
} from '../histories.ts';

describe('I3 (one pull request for each key and round)', () => {
  const place = 'acme/shop:peer/issue-1';
  const pushes = (attempt: number, commit: CommitId, replaced: CommitId | null, accepted = true): Observation => ({
    at: 20,
    type: 'pushed',
    place,
    by: runIdOf(task.id, attempt),
    commit,
    parent: null,
    replaced,
    accepted,
  });
  const opens = (number: number): Observation => ({
    at: 30,
    type: 'pull-opened',
    place,
    number,
    by: runIdOf(task.id, 1),
  });

  it('is violated by a second pull request, even if the first has ended', () => {
    const ended: Observation = { at: 31, type: 'pull-ended', place, number: 1, how: 'merged' };
    expect(found(opens(1), ended)).toEqual([]);
    expect(found(opens(1), ended, opens(2))).toEqual(['I3']);
  });

  it('is violated by a push from an attempt after that of a later one', () => {
    const first = pushes(2, commits[0], null);
    expect(found(first, pushes(1, commits[1], commits[0], false))).toEqual([]);
    expect(found(first, pushes(1, commits[1], commits[0]))).toEqual(['I3']);
    expect(found(pushes(1, commits[1], null), pushes(2, commits[0], commits[1]))).toEqual([]);
  });

  it('is violated by overwriting the commit of a person or of another task', () => {
    const persons: Observation = {
      at: 19,
      type: 'pushed',
      place,
      by: null,
      commit: commits[2],
      parent: null,
      replaced: null,
      accepted: true,
    };
    expect(found(persons, pushes(1, commits[0], commits[2]))).toEqual(['I3']);
    const others: Observation = { ...persons, by: runIdOf('f'.repeat(64) as TaskId, 1) };
    expect(found(others, pushes(1, commits[0], commits[2]))).toEqual(['I3']);
  });

  it('allows a follow-up on top of the commits of others, but not a second one for the same event', () => {
    const pull = { number: 1, url: '', branch: 'peer/issue-1', why: 'checks' } as const;
    const followUp = (nonce: string) =>
      signTask(
        {
          ...task.body,
          key: promptKey('checks'),
          nonce: nonce.repeat(16),
          source: { type: 'pull', ...pull, threads: [] },
        },
        () => new Uint8Array(64),
      );
    const [one, other] = [followUp('a'), followUp('b')];
    const adds = (by: Task, commit: CommitId, parent: CommitId | null, replaced: CommitId): Observation => ({
      at: 21,
      type: 'pushed',
      place,
      by: runIdOf(by.id, 1),
      commit,
      parent,
      replaced,
      accepted: true,
    });
    const known = [recorded(one), recorded(other), pushes(2, commits[0], null)];
    const first = adds(one, commits[1], commits[0], commits[0]);
    expect(found(...known, first)).toEqual([]);
    expect(found(...known, adds(one, commits[1], null, commits[0]))).toEqual(['I3']);
    expect(found(...known, first, adds(other, commits[2], commits[1], commits[1]))).toEqual(['I3']);
  });

  it('is violated by a leader that assigns a task although it knows that its duplicate is done', () => {
    const twin = taskOf(['alpha', 'gamma', 'beta']);
    const done: Observation = { at: 1, peer: 'alpha', type: 'told-end', task: twin.id, state: doneWith(commits[0]) };
    const assigns = (at: number): Observation => ({ ...accepts('alpha', versionOf(1, 1), assignedTo('beta')), at });
    const restarted: Observation = { at: 2, peer: 'alpha', type: 'peer', change: 'started', leases: 0 };
    expect(found(recorded(), recorded(twin), done, assigns(9_000))).toEqual(['I3']);
    expect(found(recorded(), recorded(twin), assigns(9_000))).toEqual([]);
    expect(found(recorded(), recorded(twin), done, restarted, assigns(9_000))).toEqual([]);
  });

  it("does not treat a promise as a write: a former leader's disk may be behind later writes", () => {
    const twin = taskOf(['alpha', 'gamma', 'beta']);
    const done: Observation = { at: 1, peer: 'beta', type: 'told-end', task: twin.id, state: doneWith(commits[0]) };
    const assigned = assignedTo('gamma');
    const publishing = startPublishing(assigned, publication);
    const next = assignedTo('gamma', endAttempt(publishing, { type: 'lapsed', reason: 'gone' }, wallMs(6)));
    const first = accepts('alpha', versionOf(1, 1), assigned);
    const history = [first, accepts('beta', versionOf(2, 1, 'beta'), publishing), first];
    const assigns: Observation = { ...accepts('beta', versionOf(2, 2, 'beta'), next), at: 9_000 };
    expect(found(recorded(), recorded(twin), done, ...history, assigns)).toEqual([]);
  });

  it('cannot distinguish a branch that was deleted and created again', () => {
    const removed: Observation = { at: 21, type: 'branch-removed', place, by: null };
    expect(found(pushes(2, commits[0], null), removed, pushes(1, commits[1], null))).toEqual([]);
  });
});

describe('I9 (one publish grant at a time)', () => {
  const granted = (at: number, peer: string, attempt: number, untilMs: number): Observation => ({
    at,
    peer,
    type: 'granted',
    run: runIdOf(task.id, attempt),
    step: 'push',
    untilMs,
  });
  // These histories have no register, which I6 would report.
  const check = (...history: readonly Observation[]) => found(recorded(), ...history).filter((one) => one !== 'I6');

  it('is violated by a grant while another attempt has one', () => {
    expect(check(granted(0, 'alpha', 1, 100), granted(50, 'alpha', 1, 150))).toEqual([]);
    expect(check(granted(0, 'alpha', 1, 100), granted(100, 'beta', 2, 200))).toEqual([]);
    expect(check(granted(0, 'alpha', 1, 100), granted(99, 'beta', 2, 200))).toEqual(['I9']);
  });

  it('is not violated if the agent with the first grant has already ended', () => {
    const ended: Observation = { at: 50, peer: 'alpha', type: 'agent-ended', run: runIdOf(task.id, 1), how: 'killed' };
    expect(check(granted(0, 'alpha', 1, 100), ended, granted(60, 'beta', 2, 160))).toEqual([]);
  });
});
