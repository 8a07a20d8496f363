import { expect, it } from 'vitest';
import type { Verdict } from '../../../../src/project/judge/verdict.ts';
import { endAttempt, type TaskState } from '../../../../src/protocol/state.ts';
import { createWorkMoved } from '../../../../src/protocol/task/findings.ts';
import { runIdOf, wallMs } from '../../../../src/protocol/values/ids.ts';
import { flawless, VirtualChecks } from '../../forge/checks.ts';
import type { Observation, ObservationOf } from '../../observers/observation.ts';
import { Random } from '../../random.ts';
import type { Lack, Pc } from '../../result.ts';
import {
  accepts,
  assignedTo,
  commits,
  doneWith,
  found,
  foundInPeace,
  recorded,
  task,
  versionOf,
} from '../histories.ts';

const pcOf = (name: string, lacks?: Lack): Pc => ({
  name,
  specialties: [],
  capacity: 1,
  speed: 1,
  ...(lacks && { lacks }),
});
const verdictOn = (lacks?: Lack, hasBug = false): Verdict =>
  new VirtualChecks([pcOf('pc', lacks)], new Random(1), flawless).run('pc', task, hasBug);

const run = runIdOf(task.id, 1);
const checked = (peer: string, own: Verdict, fields: Partial<ObservationOf<'checked'>> = {}): Observation => ({
  at: 10,
  peer,
  type: 'checked',
  run,
  task,
  own,
  saved: null,
  chosen: own,
  hasSandbox: false,
  ablePcs: [pcOf('beta')],
  ...fields,
});

it('I27 (tested elsewhere) is violated by work that is published although another PC could judge its check', () => {
  const done: Observation = { at: 20, peer: 'alpha', type: 'told-end', task: task.id, state: doneWith(commits[0]) };
  const unjudged = checked('alpha', verdictOn('job'));
  expect(foundInPeace(unjudged, done)).toContain('I27');
  expect(foundInPeace(unjudged, checked('beta', verdictOn()), done)).not.toContain('I27');
  expect(foundInPeace(checked('alpha', verdictOn('job'), { ablePcs: [] }), done)).not.toContain('I27');
});

it('I28 (no search for a pass) is violated by moving blamed work, by a weaker pass, and by leaving the sandbox', () => {
  const moved: Observation = { at: 20, peer: 'alpha', type: 'agent-stopped', run, reason: 'moved' };
  expect(found(checked('alpha', verdictOn('tests', true)), moved)).toEqual(['I28']);
  expect(found(checked('alpha', verdictOn('tests')), moved)).toEqual([]);
  const saved = { verdict: verdictOn('job'), hadSandbox: false };
  expect(found(checked('beta', verdictOn('some tests'), { saved }))).toEqual(['I28']);
  expect(found(checked('beta', verdictOn('some tests'), { saved, chosen: saved.verdict }))).toEqual([]);
  expect(found(checked('beta', verdictOn(), { saved: { ...saved, hadSandbox: true } }))).toEqual(['I28']);
});

it("I28 lets an author's result replace a verdict that waits for it, and no other pass", () => {
  const pcs: Pc[] = [
    { ...pcOf('alpha', 'job'), commandRole: 'borrower' },
    { ...pcOf('beta'), commandRole: 'author' },
  ];
  const checks = new VirtualChecks(pcs, new Random(1), flawless);
  const [waiting, pass] = [checks.run('alpha', task, false), checks.run('beta', task, false)];
  const saved = { verdict: waiting, hadSandbox: false };
  expect(found(checked('beta', pass, { saved }))).toEqual([]);
  expect(found(checked('beta', pass, { saved, chosen: waiting }))).toEqual(['I28']);
  expect(found(checked('gamma', pass, { saved }))).toContain('I28');
  const noResult: Verdict = {
    ...pass,
    type: 'not-run',
    checks: [],
    problem: { code: 'missing-program', subject: 'make' },
  };
  expect(found(checked('beta', noResult, { saved }))).toEqual(['I28']);
  expect(found(checked('beta', noResult, { saved, chosen: waiting }))).toEqual([]);
});

it('I29 (bounded moves) is violated by a third move, and by one without finished work', () => {
  const why = createWorkMoved({ base: 'abc' }, []);
  const movedBy = (peers: readonly string[], finished: boolean): TaskState => ({
    ...(peers.reduce<TaskState | undefined>(
      (state, peer) => endAttempt(assignedTo(peer, state), { type: 'refused', why }, wallMs(9)),
      undefined,
    ) as TaskState),
    checkpoint: { finished } as TaskState['checkpoint'],
  });
  const judged = (state: TaskState) => found(recorded(), accepts('alpha', versionOf(1, 1), state));
  expect(judged(movedBy(['alpha', 'beta'], true))).not.toContain('I29');
  expect(judged(movedBy(['alpha', 'beta', 'gamma'], true))).toContain('I29');
  expect(judged(movedBy(['alpha'], false))).toContain('I29');
});
