// @module-tag slow
// @module-tag ci

import { describe, expect, it } from 'vitest';
import type { Cause } from '../../../../src/protocol/causes.ts';
import { isTerminal } from '../../../../src/protocol/state.ts';
import type { Draft } from '../../../../src/protocol/task/draft.ts';
import { leftUntested } from '../../../../src/protocol/task/findings.ts';
import { formatRepository } from '../../../../src/protocol/task/repository.ts';
import { type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { pullKey } from '../../../../src/protocol/values/task-key.ts';
import { authorCommand, type CheckTraits, flawless, VirtualChecks } from '../../../sim/forge/checks.ts';
import { VirtualForge } from '../../../sim/forge/forge.ts';
import { Wire } from '../../../sim/forge/wire.ts';
import { Workers } from '../../../sim/forge/workers.ts';
import type { PeerSpec } from '../../../sim/observers/records.ts';
import { violations } from '../../../sim/oracles/oracles.ts';
import { draftOf } from '../../../sim/pc/script.ts';
import { EventQueue } from '../../../sim/queue.ts';
import { Random } from '../../../sim/random.ts';
import type { Lack } from '../../../sim/result.ts';
import { run } from '../../../sim/run.ts';
import { traitsOf } from '../../../sim/scenario/profile.ts';
import { peerIdOf, World } from '../../../sim/world.ts';
import { declinesAt, stateAt, submitted } from '../support.ts';

const minuteMs = 60_000;

interface TestPc extends PeerSpec {
  readonly lacks?: Lack;
  readonly commandRole?: 'author' | 'borrower';
  readonly speed?: number;
  /** Why the PC cannot fetch the repository. Its advert does not show that. */
  readonly noAccess?: Cause;
}

/** Each PC has fewer idle cores than the one before, so the first one wins an auction. A task takes a minute. */
class Mesh {
  readonly world: World;

  constructor(pcs: readonly TestPc[], traits: Partial<CheckTraits> = {}) {
    const [queue, random] = [new EventQueue(), new Random(1)];
    const described = pcs.map((pc) => ({ specialties: [], capacity: 1, speed: 1, hasSandbox: 'sandbox' in pc, ...pc }));
    const agents = new Workers(
      new VirtualForge(() => queue.nowMs, { see: () => {} }),
      new Wire(queue, random, traitsOf.calm.wire),
      random,
      { ...traitsOf.calm.agents, workMs: [minuteMs, minuteMs] },
      new VirtualChecks(described, random, { ...flawless, ...traits }),
    );
    agents.fitness = (peer) => ({ noAccess: pcs.find(({ name }) => name === peer)?.noAccess ?? null, warm: false });
    this.world = new World(
      pcs.map((pc, index) => ({ idleCores: 128 / 2 ** index, ...pc })),
      { queue, agents },
    );
    this.world.runFor(1_000);
  }

  get #first(): string {
    return this.world.names.find((name) => this.world.isUp(name)) ?? '';
  }

  submit(draft: Partial<Draft> = {}): TaskId {
    return submitted(this.world, this.world.submit(this.#first, draft));
  }

  /** Waits for the task's end, and returns the PCs of its attempts and whether it is verified. */
  finish(task = this.submit(), withinMs = 10 * minuteMs) {
    const state = () => stateAt(this.world, this.#first, task);
    this.world.until('its end', () => isTerminal(state() as never), withinMs);
    this.world.runFor(1_000);
    const phase = state()?.phase;
    const result = phase?.name === 'done' ? phase.result : null;
    const path = this.world.started.flatMap(({ peer, job }) => (job.task.id === task ? [peer] : [])).join(' ');
    return { path, verified: result?.verified, testCounts: result?.testCounts };
  }

  unfit(on = this.#first): readonly string[] {
    const { world } = this;
    return (world.view(on)?.unfitPcs() ?? []).map(
      ({ peer, check, passesOn }) => `${check} fails on ${world.nameOf(peer)}, passes on ${world.nameOf(passesOn)}`,
    );
  }

  get payingPcs(): readonly string[] {
    return [...new Set(this.world.observed.flatMap((one) => (one.type === 'spent' ? [one.peer] : [])))];
  }
}

const studio: TestPc = { name: 'studio', lacks: 'tests' };
const tower: TestPc = { name: 'tower' };
const only = (specialty: string): Partial<Draft> => ({
  requires: { specialties: [specialty], explicit: true, reason: '' },
});

describe('work that its PC cannot judge', () => {
  it('is tested and published by another PC, without a second agent', () => {
    const mesh = new Mesh([studio, tower]);
    const task = mesh.submit();
    expect(mesh.finish(task)).toMatchObject({ path: 'studio tower', verified: true });
    expect(mesh.payingPcs).toEqual(['studio']);
    expect(stateAt(mesh.world, 'tower', task)).toMatchObject({ failures: 0, lapses: 0 });
    expect(violations(mesh.world)).toEqual([]);
  });

  it('moves even if the other checks verify it, and the next PC repairs the bug that it finds', () => {
    const mesh = new Mesh([{ name: 'studio', lacks: 'job' }, tower], { bugs: 1 });
    expect(mesh.finish().path).toBe('studio tower');
    expect(mesh.payingPcs).toEqual(['studio', 'tower']);
  });

  it('needs no budget there, and a bug is then published with its failing verdict', () => {
    const mesh = new Mesh(
      [
        { name: 'studio', lacks: 'job' },
        { ...tower, dailyUsd: 0 },
      ],
      { bugs: 1 },
    );
    expect(mesh.finish()).toMatchObject({ path: 'studio tower', verified: false });
    expect(mesh.payingPcs).toEqual(['studio']);
  });

  it('still moves after the next PC has published a bug that the check has found', () => {
    const mesh = new Mesh(
      [
        { name: 'studio', lacks: 'job' },
        { ...tower, dailyUsd: 0 },
      ],
      { bugs: 1 },
    );
    mesh.finish();
    expect(mesh.finish()).toMatchObject({ path: 'studio tower', verified: false });
  });

  it('keeps its verdict if the next PC passes fewer tests', () => {
    const mesh = new Mesh([
      { name: 'studio', lacks: 'job' },
      { name: 'mini', lacks: 'some tests' },
    ]);
    expect(mesh.finish()).toEqual({ path: 'studio mini', verified: true, testCounts: [0, 20] });
  });

  it.each<[string, readonly TestPc[]]>([
    ['it is alone', [studio]],
    ['only the other PC lacks a sandbox', [{ ...studio, sandbox: 'bubblewrap' }, tower]],
    ['the other PC takes no work', [studio, { ...tower, capacity: 0 }]],
  ])('stays on its PC if %s', (_, pcs) => {
    expect(new Mesh(pcs).finish()).toMatchObject({ path: 'studio', verified: false });
  });

  it('is not tested without a sandbox after a PC with one has saved it, and has died before moving it', () => {
    const mesh = new Mesh([
      { name: 'studio', lacks: 'job' },
      { name: 'tower', lacks: 'job', sandbox: 'bubblewrap' },
      { name: 'attic' },
    ]);
    const { world } = mesh;
    const task = mesh.submit();
    world.until('tower has saved it', () => stateAt(world, 'studio', task)?.checkpoint?.attempt === 2, 3 * minuteMs);
    world.kill('tower');
    expect(mesh.finish(task).path).toBe('studio tower attic');
    expect(world.started.at(-1)?.job.retest).toBeUndefined();
    expect(violations(world)).toEqual([]);
  });

  it('stays if the other PC lacks the specialty that its watch requires', () => {
    const mesh = new Mesh([{ ...studio, specialties: ['work'] }, tower]);
    const name = { owner: 'acme', name: 'shop' };
    const watch = { ...name, label: 'peer', since: wallMs(0), bots: [], budgetUsd: null, requires: ['work'] };
    mesh.world.command('studio', { type: 'watch', watch });
    expect(mesh.finish(mesh.submit({ repository: { type: 'github', ...name } })).path).toBe('studio');
  });

  it('stays if no majority has its checkpoint', () => {
    const mesh = new Mesh([studio, tower]);
    mesh.world.refuseCheckpoints('tower');
    expect(mesh.finish().path).toBe('studio');
  });

  it('returns to its PC if the other one cannot restore it, and no agent starts afresh', () => {
    const mesh = new Mesh([studio, tower]);
    const task = mesh.submit();
    mesh.world.until('tower has the work', () => mesh.world.running('tower').length === 1, 2 * minuteMs);
    const [job] = mesh.world.running('tower');
    expect(job).toMatchObject({ retest: {}, mustRestore: true });
    if (job !== undefined) mesh.world.report('tower', job.run, { type: 'refused', why: leftUntested });
    expect(mesh.finish(task).path).toBe('studio tower studio');
    expect(mesh.payingPcs).toEqual(['studio']);
  });

  it('needs no budget after a PC could not restore it', () => {
    const mesh = new Mesh([studio, tower, { name: 'mini', capacity: 0 }]);
    const task = mesh.submit();
    mesh.world.until('tower has the work', () => mesh.world.running('tower').length === 1, 2 * minuteMs);
    const [job] = mesh.world.running('tower');
    mesh.world.kill('studio');
    mesh.world.start('studio', { dailyUsd: 0 });
    if (job !== undefined) mesh.world.report('tower', job.run, { type: 'refused', why: leftUntested });
    expect(mesh.finish(task).path).toBe('studio tower studio');
  });

  it("does not count as a sign that a PC's broken agent works again", () => {
    const mesh = new Mesh([studio, tower]);
    const crash = { type: 'failed', reason: 'exit 1', final: true, costUsd: null, diedAtOnce: true } as const;
    const task = mesh.submit();
    for (const _ of [1, 2]) {
      mesh.submit();
      mesh.world.until('tower works', () => mesh.world.running('tower').length === 1);
      for (const { run } of mesh.world.running('tower')) mesh.world.report('tower', run, crash);
    }
    expect(mesh.finish(task)).toMatchObject({ path: 'studio tower', verified: true });
    expect(mesh.world.peerView('tower', 'tower')?.advert.unavailable?.why.code).toBe('agent-fails');
  });

  it('goes to at most two other PCs, and a check that fails everywhere moves nothing for a day', () => {
    const mesh = new Mesh(
      ['ada', 'bea', 'cid', 'dan'].map((name) => ({ name })),
      { brokenRepositories: 1 },
    );
    expect(mesh.finish()).toMatchObject({ path: 'ada bea cid', verified: false });
    expect(mesh.finish().path).toBe('ada');
    expect(mesh.unfit()).toEqual([]);
    mesh.world.leap(24 * 60 * minuteMs);
    mesh.world.runFor(minuteMs);
    expect(mesh.finish().path).toBe('ada bea cid');
  });
});

describe('moved work whose only target declines it', () => {
  it('is published by the first PC that bids, which does not take its bid back', () => {
    const mesh = new Mesh([studio, { ...tower, noAccess: { code: 'other' } }]);
    const task = mesh.submit();
    expect(mesh.finish(task, 3 * minuteMs)).toMatchObject({ path: 'studio studio', verified: false });
    expect(stateAt(mesh.world, 'studio', task)?.attemptsStarted).toBe(2);
  });

  it('keeps waiting if the reason is a claim, which ends by itself', () => {
    const mesh = new Mesh([studio, { ...tower, noAccess: { code: 'claimed' } }]);
    const task = mesh.submit();
    mesh.world.runFor(5 * minuteMs);
    expect(stateAt(mesh.world, 'studio', task)).toMatchObject({ phase: { name: 'open' }, attemptsStarted: 1 });
  });
});

describe('moved work whose target is busy', () => {
  function waitingFor(busyMinutes: number) {
    const mesh = new Mesh([studio, { ...tower, specialties: ['big'], speed: 1 / busyMinutes }]);
    mesh.submit(only('big'));
    const older = mesh.submit(only('big'));
    const task = mesh.submit();
    mesh.world.runFor(2 * minuteMs);
    return { mesh, task, older };
  }

  it('waits for it, and comes before older tasks', () => {
    const { mesh, task, older } = waitingFor(5);
    expect(declinesAt(mesh.world, 'tower', task)?.map(([, { code }]) => code)).toEqual(['busy', 'work-moved']);
    expect(mesh.finish(task)).toMatchObject({ path: 'studio tower', verified: true });
    expect(stateAt(mesh.world, 'tower', older)?.endedAt).toBeNull();
  });

  it('does not keep its first PC from other work in that repository', () => {
    const { mesh } = waitingFor(5);
    mesh.submit();
    mesh.world.runFor(1_000);
    expect(mesh.world.running('studio')).toHaveLength(1);
  });

  it('is published with its saved verdict after 30 minutes, and nothing is concluded', () => {
    const { mesh, task } = waitingFor(60);
    mesh.world.runFor(28 * minuteMs);
    expect(stateAt(mesh.world, 'studio', task)?.phase.name).toBe('open');
    expect(mesh.finish(task, 2 * minuteMs)).toMatchObject({ path: 'studio studio', verified: false });
    expect(mesh.unfit()).toEqual([]);
  });

  it('is published as soon as that PC is paused', () => {
    const { mesh, task } = waitingFor(60);
    mesh.world.command('tower', { type: 'pause' });
    expect(mesh.finish(task, 20_000).path).toBe('studio studio');
  });
});

describe('moved work whose only free target is unfit for another check', () => {
  it.each([
    ['waits for a fit PC', 5, /^studio tower$/],
    ['goes there if the fit PC stays busy', 60, /^studio mini/],
  ])('%s', (_, busyMinutes, path) => {
    const mesh = new Mesh([
      { name: 'mini', lacks: 'job' },
      { ...tower, specialties: ['big'], speed: 1 / busyMinutes },
      studio,
    ]);
    mesh.world.command('studio', { type: 'pause' });
    expect(mesh.finish(mesh.submit(), 60 * minuteMs).path).toBe('mini tower');
    mesh.world.command('studio', { type: 'resume' });
    mesh.submit(only('big'));
    expect(mesh.finish(mesh.submit(), 60 * minuteMs).path).toMatch(path);
  });
});

describe('a recheck', () => {
  const recheck: Partial<Draft> = {
    key: pullKey({ owner: 'acme', name: 'widgets' }, 2, { kind: 'recheck', id: 'a' }),
    source: { type: 'pull', number: 2, url: 'u', branch: 'a', why: 'recheck', threads: [] },
  };

  it('moves in the same way', () => {
    const mesh = new Mesh([studio, tower]);
    expect(mesh.finish(mesh.submit(recheck))).toMatchObject({ path: 'studio tower', verified: true });
    expect(mesh.payingPcs).toEqual([]);
  });

  it('returns to its first PC if the other one proves less', () => {
    const mesh = new Mesh([{ name: 'ada', lacks: 'job' }, studio]);
    expect(mesh.finish(mesh.submit(recheck))).toMatchObject({ path: 'ada studio ada', verified: true });
  });
});

describe('a PC whose check has passed elsewhere', () => {
  const unfitMesh = (): Mesh => {
    const mesh = new Mesh([studio, tower]);
    mesh.finish();
    return mesh;
  };
  const evidence = ['pytest fails on studio, passes on tower'];

  it('is unfit for that repository on every PC, also after a restart', () => {
    const mesh = unfitMesh();
    mesh.world.exit('studio');
    mesh.world.start('studio');
    expect([mesh.unfit('studio'), mesh.unfit('tower')]).toEqual([evidence, evidence]);
    mesh.world.runFor(1_000);
    expect(mesh.finish().path).toBe('tower');
    expect(
      mesh.finish(mesh.submit({ repository: { type: 'git', url: 'https://example.test/other.git' } })).path,
    ).toMatch(/^studio/);
  });

  it('still takes work that would wait otherwise', () => {
    const mesh = unfitMesh();
    const [first, second] = [mesh.submit(), mesh.submit()];
    expect([mesh.finish(first), mesh.finish(second)]).toMatchObject([
      { path: 'tower', verified: true },
      { path: 'studio tower', verified: true },
    ]);
  });

  it('is fit again after peer resume, on every PC and after a restart', () => {
    const mesh = unfitMesh();
    mesh.world.command('studio', { type: 'resume' });
    mesh.world.exit('studio');
    mesh.world.start('studio');
    expect([mesh.unfit('studio'), mesh.unfit('tower')]).toEqual([[], []]);
  });

  it('is fit again after the doctor has passed that check there', () => {
    const mesh = unfitMesh();
    const repository = formatRepository(draftOf().repository);
    mesh.world.command('tower', { type: 'checks-passed', repository, notPassed: [] });
    mesh.world.command('studio', { type: 'checks-passed', repository, notPassed: ['pytest'] });
    mesh.world.command('studio', { type: 'checks-passed', repository: 'other', notPassed: [] });
    mesh.world.runFor(100);
    expect(mesh.unfit()).toEqual(evidence);
    mesh.world.command('studio', { type: 'checks-passed', repository, notPassed: [] });
    expect(mesh.unfit()).toEqual([]);
  });

  it('is fit again after a day', () => {
    const mesh = unfitMesh();
    mesh.world.leap(23 * 60 * minuteMs);
    expect(mesh.unfit()).toEqual(evidence);
    mesh.world.leap(60 * minuteMs);
    expect(mesh.unfit()).toEqual([]);
  });
});

it('two unfit PCs beside three good ones verify every task, and no agent runs twice', () => {
  const pcs = ['ada', 'bea', 'cid', 'dan', 'eva'].map((name, index) => ({
    name,
    specialties: ['general'],
    capacity: 1,
    speed: 1,
    ...(index < 2 && { lacks: 'tests' as const }),
  }));
  const { tasks, violations } = run({
    seed: 1,
    profile: 'calm',
    peers: 5,
    tasks: 15,
    durationMs: 1,
    workMs: [2 * minuteMs, 3 * minuteMs],
    pcs,
    isBacklog: true,
  });
  expect(violations).toEqual([]);
  expect(tasks.filter(({ isVerified }) => isVerified)).toHaveLength(15);
  const retests = tasks.flatMap(({ attempts, workMs }) =>
    attempts.slice(1).map((one) => ((one.endedMs ?? 0) - one.startedMs) / workMs),
  );
  expect(retests.length).toBeGreaterThan(0);
  expect(Math.max(...retests)).toBeLessThan(0.5);
});

describe('PCs with different test commands', () => {
  const borrower: TestPc = { name: 'studio', commandRole: 'borrower', lacks: 'job' };
  const author: TestPc = { name: 'desktop', commandRole: 'author' };

  it('neither clear nor blame each other, so the saved verdict is published', () => {
    const mesh = new Mesh([
      { name: 'studio', lacks: 'job' },
      { name: 'desktop', lacks: 'all but its command' },
    ]);
    expect(mesh.finish()).toEqual({ path: 'studio desktop', verified: true, testCounts: [0, 20] });
    expect([mesh.unfit(), violations(mesh.world)]).toEqual([[], []]);
  });

  it('move work whose borrowed command cannot run to the author of that command, past a better bid', () => {
    const mesh = new Mesh([borrower, tower, author]);
    expect(mesh.finish()).toMatchObject({ path: 'studio desktop', verified: true });
    expect([mesh.unfit(), violations(mesh.world)]).toEqual([[], []]);
  });

  it("never take a command that waits for its author for the repository's fault", () => {
    const mesh = new Mesh([borrower, { ...borrower, name: 'tower' }, author]);
    mesh.world.kill('desktop');
    mesh.world.runFor(minuteMs);
    expect(mesh.finish()).toMatchObject({ path: 'studio tower', verified: false });
    mesh.world.start('desktop');
    mesh.world.runFor(minuteMs);
    expect(mesh.finish()).toMatchObject({ path: 'studio desktop', verified: true });
  });

  const reservedRecheck: Partial<Draft> = {
    key: pullKey({ owner: 'acme', name: 'widgets' }, 2, { kind: 'recheck', id: 'a'.repeat(40) }),
    source: {
      type: 'pull',
      number: 2,
      url: 'u',
      branch: 'a',
      why: 'recheck',
      threads: [],
      author: { peer: peerIdOf('desktop'), command: authorCommand.id },
    },
  };

  it('leave a recheck to its author, even while that PC is off, and whatever specialty the work has required', () => {
    const mesh = new Mesh([borrower, tower, author]);
    mesh.world.kill('desktop');
    const task = mesh.submit({ ...only('frontend'), ...reservedRecheck });
    mesh.world.runFor(40 * minuteMs);
    expect(mesh.world.started).toEqual([]);
    mesh.world.start('desktop');
    expect(mesh.finish(task)).toMatchObject({ path: 'desktop', verified: true });
  });

  it("give a person's retest to any PC if its author goes off before it has started", () => {
    const mesh = new Mesh([borrower, tower, author]);
    const reservation = { peer: peerIdOf('desktop'), command: authorCommand.id };
    const continues = { branch: 'a', pull: null, testsFirst: true, onlyTests: true, author: reservation } as const;
    const retest = { source: { type: 'prompt', continues } } as const;
    expect(mesh.finish(mesh.submit(retest)).path).toBe('desktop');
    mesh.world.kill('desktop');
    expect(mesh.finish(mesh.submit(retest)).path).toMatch(/^studio/);
  });

  it('give such a recheck to any PC once its author is removed', () => {
    const mesh = new Mesh([borrower, tower, author]);
    mesh.world.kill('desktop');
    const task = mesh.submit(reservedRecheck);
    mesh.world.runFor(minuteMs);
    mesh.world.command('studio', { type: 'remove-member', peer: peerIdOf('desktop'), key: new Uint8Array(32).fill(1) });
    expect(mesh.finish(task).path).toMatch(/^studio/);
  });
});

describe('the repair of a bug that one PC has found again', () => {
  const source = { type: 'pull', number: 2, url: 'u', branch: 'a', why: 'checks', threads: [] as number[] } as const;
  const repairOf = (isRejectedAgain?: true): Partial<Draft> => ({
    key: pullKey({ owner: 'acme', name: 'widgets' }, 2, { kind: 'checks', id: 'a'.repeat(40) }),
    source: {
      ...source,
      objections: { rejectedBy: [peerIdOf('tower')], awaited: [] },
      ...(isRejectedAgain && { isRejectedAgain }),
    },
  });
  const firstWorkerOf = (mesh: Mesh, task: TaskId): string | undefined => {
    const find = () => mesh.world.started.find(({ job }) => job.task.id === task)?.peer;
    mesh.world.until('its start', () => find() !== undefined, 5 * minuteMs);
    return find();
  };

  it('waits for that PC while it is busy, unlike the first repair', () => {
    const workers = [repairOf(), repairOf(true)].map((repair) => {
      const mesh = new Mesh([{ name: 'ada' }, { ...tower, specialties: ['mobile'] }]);
      firstWorkerOf(mesh, mesh.submit(only('mobile')));
      return firstWorkerOf(mesh, mesh.submit(repair));
    });
    expect(workers).toEqual(['ada', 'tower']);
  });

  it('goes to another PC if that PC goes off', () => {
    const mesh = new Mesh([{ name: 'ada' }, { name: 'bea', capacity: 0 }, { ...tower, specialties: ['mobile'] }]);
    firstWorkerOf(mesh, mesh.submit(only('mobile')));
    const repair = mesh.submit(repairOf(true));
    mesh.world.runFor(10_000);
    mesh.world.kill('tower');
    expect(firstWorkerOf(mesh, repair)).toBe('ada');
  });

  it('goes to another PC if that PC cannot fetch the repository', () => {
    const mesh = new Mesh([{ name: 'ada' }, { ...tower, noAccess: { code: 'no-token' } }]);
    expect(firstWorkerOf(mesh, mesh.submit(repairOf(true)))).toBe('ada');
  });
});
