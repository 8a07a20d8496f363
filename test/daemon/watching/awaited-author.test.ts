// @module-tag slow

import { describe, expect, test } from 'vitest';
import { OldTestResults } from '../../../src/protocol/checks.ts';
import type { TaskResult } from '../../../src/protocol/state.ts';
import { packCheck } from '../../../src/protocol/stored/result.ts';
import { digestOf, digestOfAuthor } from '../../../src/protocol/task/commands-digest.ts';
import { checkIdOf } from '../../../src/protocol/task/findings.ts';
import { authorRunOf } from '../../../src/protocol/task/source.ts';
import { isRecheck } from '../../../src/protocol/values/task-key.ts';
import { awaitsAuthorCode } from '../../../src/protocol/watching/merging.ts';
import { makeView } from '../../peer/control/fake-service.ts';
import { peerIdOf } from '../../sim/world.ts';
import { branch, startWithOthersPull, startWithPull } from './open-pull.ts';

type Mesh = Awaited<ReturnType<typeof startWithPull>>;
type Findings = Partial<TaskResult>;

const commands = { desktop: checkIdOf('make check'), server: checkIdOf('make e2e') };
type Name = keyof typeof commands;

const waitingFor = (...names: readonly Name[]): Findings => ({
  verified: false,
  testProblem: { code: awaitsAuthorCode, subject: 'make check' },
  awaits: names.map((name) => commands[name]),
});
const redOnBase: Findings = {
  verified: false,
  testProblem: { code: 'fails-on-base', subject: 'make check' },
  checks: [packCheck('make check', 'fails-on-base')],
};

const setAuthor = (mesh: Mesh, name: Name, isAvailable: boolean, command = commands[name]) =>
  mesh.testers.set(name, { peer: peerIdOf(name), command, isAvailable });

/** A follow-up has pushed a commit that waits for these PCs, which are off, and a person has approved the merge. */
async function startNight(names: readonly Name[] = ['desktop'], findings: Findings = {}): Promise<Mesh> {
  const mesh = await startWithPull({ isOnFreePlan: true, requiredChecks: [], mayBypass: false }, false);
  for (const name of names) setAuthor(mesh, name, false);
  await mesh.say('/peer use cents');
  await mesh.settle();
  mesh.push(branch);
  mesh.endStep({ ...waitingFor(...names), ...findings });
  expect(await mesh.reason()).toBe('awaits-author');
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('approved-awaits-author');
  return mesh;
}

/** The PC comes on, gets the recheck, and ends it. */
async function answer(mesh: Mesh, name: Name, findings: Findings = {}): Promise<void> {
  setAuthor(mesh, name, true);
  await mesh.settle();
  expect(authorRunOf(mesh.openStep() ?? expect.unreachable())?.peer).toBe(peerIdOf(name));
  mesh.endStep(findings, '', undefined, digestOfAuthor(commands[name]), peerIdOf(name));
}

/** Another PC takes each of the desktop's three rechecks. Returns the comments with the warning. */
async function askInVain(mesh: Mesh): Promise<readonly string[]> {
  setAuthor(mesh, 'desktop', true);
  for (let count = 1; count <= 3; count += 1) {
    await mesh.settle();
    mesh.endStep();
  }
  await mesh.settle();
  return mesh.notices().filter((text) => text.includes('cannot get a result from that PC'));
}

/** Submits what `peer retry` does once the desktop is on. */
async function retryInTerminal(mesh: Mesh, words?: string): Promise<void> {
  setAuthor(mesh, 'desktop', true);
  await mesh.clock.pass(1_000);
  const { key, source, repository } = mesh.service.tasks()[0]?.task.body ?? expect.unreachable();
  const author = { peer: peerIdOf('desktop'), command: commands.desktop };
  const continues = { branch, pull: { number: mesh.number, url: 'u' }, testsFirst: true, author };
  const answers = words === undefined ? undefined : [{ question: '', answer: words }];
  const draft = { key, repository, round: 2, source: { ...source, continues }, answers };
  mesh.service.change(makeView('Fix it', {}, draft as Parameters<typeof makeView>[2], mesh.clock.now()));
  await mesh.settle();
}

const countRechecks = (mesh: Mesh): number => mesh.service.tasks().filter(({ task }) => isRecheck(task.body)).length;

describe('a pull request that waits for an author', () => {
  test('gets no recheck and no place in line while that PC is off, whatever happens', async () => {
    await using mesh = await startNight();
    mesh.push('main');
    mesh.passCi();
    expect(await mesh.reason()).toBe('approved-awaits-author');
    expect([countRechecks(mesh), mesh.pull().draft, mesh.service.tasks()[0]?.pull?.place]).toEqual([
      0,
      true,
      undefined,
    ]);
    expect(mesh.notices().join('\n')).not.toMatch(/fail|desktop/);
  });

  test('says at once that a newer comment has ended its approval', async () => {
    await using mesh = await startNight();
    await mesh.say('Wait, do not merge yet.');
    expect([await mesh.reason(), mesh.notices().at(-1)]).toEqual([
      'newer-comment',
      expect.stringContaining('`/peer merge`'),
    ]);
  });

  test('is tested by any PC at a `/peer retry` while that PC is off, and merges if the command passes there', async () => {
    await using mesh = await startNight();
    await mesh.say('/peer retry');
    await mesh.settle();
    expect(authorRunOf(mesh.openStep() ?? expect.unreachable())).toBeNull();
    mesh.endStep({}, '', undefined, digestOf({ ids: [commands.desktop], isOnly: false }));
    await mesh.settle();
    expect(await mesh.reason()).toBe('merged');
  });

  test('keeps its place among the approved ones from the moment that PC is on', async () => {
    await using mesh = await startNight();
    const sent = mesh.service.commands.length;
    await answer(mesh, 'desktop');
    await mesh.settle();
    const statuses = mesh.service.commands.slice(sent).flatMap((one) => (one.type === 'pulls' ? one.pulls : []));
    const open = statuses.filter(
      ({ number, state, waiting }) => number === mesh.number && state === 'open' && !waiting,
    );
    const places = open.map(({ place, reason }) => place ?? reason);
    expect([await mesh.reason(), places]).toEqual(['merged', [1, 1, 'merging']]);
  });

  test('has its conflict repaired in its turn once that PC is on', async () => {
    await using mesh = await startNight();
    await mesh.say('/peer retry');
    await mesh.settle();
    mesh.endStep({ verified: undefined, base: undefined, conflicts: true });
    setAuthor(mesh, 'desktop', true);
    await mesh.settle();
    expect([mesh.openStep()?.source, mesh.lastStatus()?.place]).toMatchObject([{ why: 'conflict' }, 1]);
  });

  test.each([
    ['after', 'merged'],
    ['before', 'removed-tests'],
  ])(
    "keeps its removal of tests despite the author's pass, and an approval %s the draft leaves it %s",
    async (order, reason) => {
      await using mesh = await startWithOthersPull(false, {}, 'anna');
      setAuthor(mesh, 'desktop', false);
      mesh.passCi();
      await mesh.say('/peer merge');
      await mesh.settle();
      mesh.endStep({ ...waitingFor('desktop'), removed: 2 });
      if (order === 'after') await mesh.say('/peer merge');
      expect(await mesh.reason()).toMatch(/awaits-author/);
      await answer(mesh, 'desktop');
      await mesh.settle();
      expect(await mesh.reason()).toBe(reason);
    },
  );

  test("merges with its earlier approval after the author's pass", async () => {
    await using mesh = await startNight();
    await answer(mesh, 'desktop');
    await mesh.settle();
    expect([await mesh.reason(), countRechecks(mesh)]).toEqual(['merged', 1]);
  });

  test.each([
    ['without words', undefined, 'merged'],
    ['with words', 'Use euros.', 'draft'],
  ])('after a `peer retry` %s', async (_, words, reason) => {
    await using mesh = await startNight();
    await mesh.say('Looks good.');
    await mesh.say('/peer merge');
    await retryInTerminal(mesh, words);
    const hasNote = mesh.service.commands.some(({ type }) => type === 'note');
    mesh.endStep({}, '', undefined, digestOfAuthor(commands.desktop));
    const retry = mesh.service.tasks().find(({ task }) => task.body.round === 2) ?? expect.unreachable();
    const attempts = retry.state.attempts.map((attempt) => ({ ...attempt, noTurn: true as const }));
    mesh.service.change({ ...retry, state: { ...retry.state, attempts } });
    await mesh.settle();
    // A note would start an agent.
    expect([await mesh.reason(), hasNote]).toEqual([reason, words !== undefined]);
  });

  test('is not made a draft for a removal of tests that its first result has shown', async () => {
    await using mesh = await startWithPull({ isOnFreePlan: true, requiredChecks: [], mayBypass: false }, false);
    const first = mesh.service.tasks()[0] ?? expect.unreachable();
    const phase = first.state.phase.name === 'done' ? first.state.phase : expect.unreachable();
    const result = { ...phase.result, ...waitingFor('desktop'), removed: 1 };
    mesh.service.change({ ...first, state: { ...first.state, phase: { ...phase, result } } });
    await answer(mesh, 'desktop');
    await mesh.settle();
    expect([mesh.pull().draft, mesh.notices()]).toEqual([false, []]);
  });

  test('keeps its approval after a `/peer retry`', async () => {
    await using mesh = await startNight();
    await mesh.say('/peer retry');
    await answer(mesh, 'desktop');
    await mesh.settle();
    expect([await mesh.reason(), countRechecks(mesh)]).toEqual(['merged', 1]);
  });

  test('needs a new approval, and no second recheck, if the command fails there without the change too', async () => {
    await using mesh = await startNight();
    await answer(mesh, 'desktop', redOnBase);
    await mesh.settle();
    expect([await mesh.reason(), countRechecks(mesh)]).toEqual(['old-failures', 1]);
    await mesh.say('/peer merge');
    await mesh.settle();
    expect(await mesh.reason()).toBe('merged');
  });

  test('is up to a person after the command has given no result there three times', async () => {
    await using mesh = await startNight();
    const noResult = { verified: null, testProblem: { code: 'missing-program', subject: 'make check' } };
    for (const _ of [1, 2, 3]) await answer(mesh, 'desktop', noResult);
    await mesh.settle();
    expect([await mesh.reason(), countRechecks(mesh), mesh.pull().draft]).toEqual(['open-objection', 3, true]);
    expect(mesh.pull().body).toContain('has given no result');
    await mesh.say('/peer merge');
    await mesh.settle();
    expect(await mesh.reason()).toBe('merged');
  });

  test('gets a repair if the author finds a bug', async () => {
    await using mesh = await startNight();
    await answer(mesh, 'desktop', { verified: false, checks: [packCheck('make check', 'failed')] });
    expect([await mesh.reason(), mesh.openStep()?.source]).toMatchObject(['agent-working', { why: 'checks' }]);
    expect(authorRunOf(mesh.openStep() ?? expect.unreachable())).toBeNull();
    expect(mesh.notices().at(-1)).toContain('its checks fail (`make check`).');
  });

  test.each([
    ['unknown', 'edited-tests'],
    ['fail', 'merged'],
  ] as const)('whose old tests were `%s` at the approval, and fail on the author, is %s', async (before, reason) => {
    await using mesh = await startNight(['desktop'], { oldTests: OldTestResults.indexOf(before) });
    await answer(mesh, 'desktop', { oldTests: OldTestResults.indexOf('fail') });
    await mesh.settle();
    expect(await mesh.reason()).toBe(reason);
  });

  test('ignores the pass of another PC that has taken the recheck, and asks three times at most', async () => {
    await using mesh = await startNight();
    expect(await askInVain(mesh)).toEqual([expect.stringContaining('To accept this warning')]);
    expect([await mesh.reason(), countRechecks(mesh)]).toEqual(['open-objection', 3]);
    await mesh.say('/peer retry');
    await answer(mesh, 'desktop');
    await mesh.settle();
    expect([await mesh.reason(), countRechecks(mesh)]).toEqual(['merged', 4]);
  });

  test('does not try again after a push to the base branch', async () => {
    await using mesh = await startNight();
    await askInVain(mesh);
    mesh.push('main');
    expect([await mesh.reason(), countRechecks(mesh)]).toEqual(['open-objection', 3]);
  });

  test.each([
    ['gone', (mesh: Mesh) => mesh.testers.clear()],
    ['replaced', (mesh: Mesh) => setAuthor(mesh, 'desktop', false, 9)],
  ])('is rechecked by any PC if the command is %s, and a person then decides', async (_, change) => {
    await using mesh = await startNight();
    setAuthor(mesh, 'desktop', true);
    await mesh.settle();
    change(mesh);
    await mesh.settle();
    expect(authorRunOf(mesh.openStep() ?? expect.unreachable())).toBeNull();
    mesh.endStep();
    await mesh.settle();
    expect([await mesh.reason(), mesh.pull().draft]).toEqual(['open-objection', true]);
  });

  test("needs a new approval after a recheck without the command, although it has a person's merge label", async () => {
    await using mesh = await startWithOthersPull();
    mesh.github.label(mesh.number, 'peer:merge', 'anna');
    setAuthor(mesh, 'desktop', false);
    await mesh.settle();
    mesh.endStep(waitingFor('desktop'));
    expect(await mesh.reason()).toBe('approved-awaits-author');
    mesh.testers.clear();
    await mesh.settle();
    mesh.endStep();
    expect(await mesh.reason()).toBe('open-objection');
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('merged');
  });

  test('is not merged by `--auto-merge` after a recheck, if the command is gone', async () => {
    await using mesh = await startWithPull();
    setAuthor(mesh, 'desktop', false);
    mesh.push('main');
    mesh.passCi();
    await mesh.settle();
    mesh.endStep(waitingFor('desktop'));
    mesh.testers.clear();
    expect(await mesh.reason()).toBe('approved-awaits-author');
    mesh.endStep();
    expect(await mesh.reason()).toBe('open-objection');
  });

  test.each([
    ['its author', digestOfAuthor(commands.desktop), 'merged'],
    ['a PC that can run the command', digestOf({ ids: [commands.desktop], isOnly: false }), 'merged'],
    ['a PC without the command', undefined, 'open-objection'],
  ])('and whose repair passes on %s', async (_, digest, reason) => {
    await using mesh = await startNight();
    mesh.github.discussion().check(mesh.head(), [{ name: 'test', step: 'Test', log: 'no', conclusion: 'failure' }]);
    await mesh.settle();
    expect(mesh.openStep()?.source).toMatchObject({ why: 'checks' });
    mesh.push(branch);
    mesh.endStep({}, '', undefined, digest);
    mesh.passCi();
    await mesh.settle();
    expect(await mesh.reason()).toBe(reason);
  });

  test.each<[string, Findings, string]>([
    ['passes', {}, 'merged'],
    ['fails on the base commit too', redOnBase, 'old-failures'],
  ])('waits for each of two authors, of which the first %s', async (_, findings, reason) => {
    await using mesh = await startNight(['desktop', 'server']);
    await answer(mesh, 'server', findings);
    expect([await mesh.reason(), mesh.openStep()]).toEqual(['approved-awaits-author', undefined]);
    await answer(mesh, 'desktop');
    await mesh.settle();
    expect(await mesh.reason()).toBe(reason);
  });

  test("is held although it is a person's, and no draft", async () => {
    await using mesh = await startWithOthersPull(false, {}, 'anna');
    setAuthor(mesh, 'desktop', false);
    mesh.passCi();
    await mesh.say('/peer merge');
    await mesh.settle();
    mesh.endStep(waitingFor('desktop'));
    await mesh.say('/peer merge');
    expect([await mesh.reason(), mesh.pull().draft]).toEqual(['approved-awaits-author', false]);
    await answer(mesh, 'desktop');
    expect(await mesh.reason()).toBe('merged');
  });
});
