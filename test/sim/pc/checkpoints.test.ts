import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import type { Checkpoint } from '../../../src/protocol/checkpoint.ts';
import { type BlobId, type CommitId, type TaskId, wallMs } from '../../../src/protocol/values/ids.ts';
import { checkpointContract } from '../../contracts/checkpoints.ts';
import {
  electorsOf,
  five,
  leaderOf,
  others,
  outcomes,
  stateAt,
  submitted,
  untilPhase,
  workerOf,
} from '../../peer/core/support.ts';
import { violations } from '../oracles/oracles.ts';
import { seedAfter } from '../seeds.ts';
import { World } from '../world.ts';
import { VirtualFolder } from './checkpoints.ts';
import { type AgentScript, readyToPush, someCommit } from './script.ts';

const idOf = (content: string): BlobId => createHash('sha256').update(content).digest('hex') as BlobId;

checkpointContract('the virtual folder', async () => {
  const folder = new VirtualFolder();
  const keep = async (task: TaskId, content: string, committed?: BlobId): Promise<BlobId> => {
    folder.keep(task, idOf(content), committed);
    return idOf(content);
  };
  return {
    keep,
    receive: keep,
    has: async (task, blob) => folder.has(task, blob),
    forget: async (task) => void folder.forget(task),
    restart: async (open) => void folder.sweep((task) => open.includes(task)),
    remove: async () => {},
  };
});

const saved = (attempt: number, number = 1, finished = false): Checkpoint => ({
  blob: idOf(`${attempt}.${number}`),
  bytes: 1_000,
  base: someCommit,
  commit: 'd'.repeat(40) as CommitId,
  attempt,
  number,
  finished,
  session: null,
  at: wallMs(1_000),
});

/** The first attempt saves a checkpoint after a second. All others end at once. */
const savesOnce: AgentScript = ({ attempt }) =>
  attempt === 1 ? [[1_000, { type: 'checkpoint', checkpoint: saved(1) }]] : [[500, readyToPush]];

/** An attempt under way in a mesh of seven, on a worker that is neither the leader nor an elector. */
function atWork(agent: AgentScript, lostCheckpoints = 0) {
  const specs = [...five, { name: 'zeta' }, { name: 'eta' }].map((spec, index) => ({
    ...spec,
    capacity: index < 5 ? 0 : 1,
  }));
  for (let seed = 1; ; seed = seedAfter(seed)) {
    const world = new World(specs, { seed, agent, lostCheckpoints });
    world.runFor(100);
    const task = submitted(world, world.submit('alpha'));
    const worker = workerOf(world, task);
    if (leaderOf(world, task) !== worker && !electorsOf(world, task).includes(worker)) return { world, task, worker };
  }
}

describe('a worker that saves its progress', () => {
  it('is followed by an attempt that continues from there, and the copies are removed when the task ends', () => {
    const { world, task, worker } = atWork(savesOnce);
    const witness = others(world, worker)[0] ?? '';
    world.until(
      'it is in the register',
      () => stateAt(world, witness, task)?.checkpoint?.blob === saved(1).blob,
      20_000,
    );
    const kept = world.observed.flatMap((one) => (one.type === 'checkpoint-kept' ? [one.peer] : []));
    // A majority is enough. The others may still be receiving it.
    expect(kept.filter((name) => electorsOf(world, task).includes(name)).length).toBeGreaterThanOrEqual(3);
    world.kill(worker);
    untilPhase(world, task, 'done');
    const state = stateAt(world, witness, task);
    expect(outcomes(state)).toEqual(['lapsed', 'done']);
    expect(state?.attempts.map(({ checkpoints }) => checkpoints.length)).toEqual([1, 0]);
    expect(world.started.at(-1)?.job).toMatchObject({ attempt: 2, saved: { checkpoint: { blob: saved(1).blob } } });
    expect(world.names.filter((name) => name !== worker && world.hasCheckpoint(name, task, saved(1).blob))).toEqual([]);
    expect(violations(world)).toEqual([]);
  });

  it('reports a checkpoint to the leader once a majority has it, even if one elector is unreachable', () => {
    const { world, task, worker } = atWork(savesOnce);
    const [deaf = ''] = electorsOf(world, task).filter((name) => name !== leaderOf(world, task));
    world.cut([deaf], others(world, deaf));
    world.until(
      'it is in the register',
      () => stateAt(world, worker, task)?.checkpoint?.blob === saved(1).blob,
      30_000,
    );
    expect(world.hasCheckpoint(deaf, task, saved(1).blob)).toBe(false);
    expect(violations(world)).toEqual([]);
  });

  it('does not report a checkpoint that only a minority has, and publishes without it after a while', () => {
    const finishes: AgentScript = () => [
      [8_000, { type: 'checkpoint', checkpoint: saved(1, 1, true) }],
      [10, readyToPush],
    ];
    const { world, task, worker } = atWork(finishes);
    const witness = leaderOf(world, task) ?? '';
    // Messages pass but copies do not, as if every elector's disk were full.
    for (const name of electorsOf(world, task)) world.refuseCheckpoints(name);
    world.until('published', () => world.published.length > 0, 30_000);
    expect(stateAt(world, witness, task)?.checkpoint).toBeNull();
    expect(world.running(worker)).toHaveLength(1);
  });
});

describe('a checkpoint of a task whose electorate changes', () => {
  it('is copied to the new electors by a peer that has it', () => {
    const { world, task, worker } = atWork(savesOnce);
    world.until(
      'it is in the register',
      () => stateAt(world, worker, task)?.checkpoint?.blob === saved(1).blob,
      20_000,
    );
    const before = electorsOf(world, task);
    const [gone = ''] = before.filter((name) => name !== leaderOf(world, task));
    world.kill(gone);
    const added = (): readonly string[] =>
      (stateAt(world, worker, task)?.generation?.electorate ?? [])
        .map((id) => world.nameOf(id))
        .filter((name) => !before.includes(name));
    world.until('the electorate has moved', () => added().length === 1, 90_000);
    world.until('the new one has it', () => world.hasCheckpoint(added()[0] ?? '', task, saved(1).blob), 30_000);
    expect(violations(world)).toEqual([]);
  });
});
