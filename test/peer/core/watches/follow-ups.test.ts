import { describe, expect, it } from 'vitest';
import type { Checkpoint } from '../../../../src/protocol/checkpoint.ts';
import type { TaskSource } from '../../../../src/protocol/task/source.ts';
import { type BlobId, type CommitId, type TaskId, type TaskKey, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { PullRequestStatus, WatchKey } from '../../../../src/protocol/watching/watch.ts';
import { type AgentScript, type PublishScript, readyToPush, someCommit } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { electorsOf, five, submitted, untilPhase } from '../support.ts';

const commit = 'c'.repeat(40) as CommitId;
const key = 'acme/tools' as WatchKey;
const repository = { type: 'github', owner: 'Acme', name: 'Tools' } as const;
const pullRequest = { number: 12, url: 'https://github.com/acme/tools/pull/12', state: 'open' } as const;
const { number, url } = pullRequest;
const source: TaskSource = { type: 'pull', number, url, branch: 'peer/issue-7', why: 'reviews', threads: [1] };
const day = 24 * 3_600_000;

const checkpointOf = (task: TaskId): Checkpoint => ({
  blob: task as string as BlobId,
  bytes: 1,
  base: commit,
  commit,
  attempt: 1,
  number: 1,
  finished: true,
  session: 'command',
  at: wallMs(1),
});
/** Saves its work before it publishes. */
const agent: AgentScript = ({ task }) => [
  [100, { type: 'checkpoint', checkpoint: checkpointOf(task.id) }],
  [100, readyToPush],
];
const publish: PublishScript = (_, step) => [
  5,
  step === 'push'
    ? { type: 'ready', step: 'open', commit: someCommit, expectedTip: someCommit }
    : { type: 'done', result: { branch: 'peer/issue-7', commit: someCommit, pullRequest }, costUsd: null },
];

const keepersOf = (world: World, task: TaskId): readonly string[] =>
  world.names.filter((name) => world.hasCheckpoint(name, task, checkpointOf(task).blob));
const untilGone = (world: World, task: TaskId): void =>
  world.until(
    () => `no copies, but ${keepersOf(world, task)} have one`,
    () => keepersOf(world, task).length === 0,
  );

/** A task whose pull request is open. */
function published({ isWatched = true, script = agent, draft = {} } = {}) {
  const world = new World(five, { agent: script, publish });
  world.runFor(100);
  const watch = { owner: 'acme', name: 'tools', label: 'peer', since: wallMs(0), bots: [], budgetUsd: null };
  if (isWatched) world.command('alpha', { type: 'watch', watch });
  world.runFor(100);
  const task = submitted(world, world.submit('alpha', { key: 'github:acme/tools#7' as TaskKey, repository, ...draft }));
  untilPhase(world, task, 'done');
  return { world, task };
}

function followUp(world: World, comment: number): TaskId {
  const next = `github:acme/tools!12:review:${comment}` as TaskKey;
  return submitted(world, world.submit('beta', { key: next, repository, source }));
}

const tell = (world: World, state: PullRequestStatus['state']): void => {
  const known = { repository: key, number: 12, state, checks: null, review: null, at: wallMs(1_000) };
  world.command('gamma', { type: 'pulls', pulls: [{ ...known, isStopped: false }] });
};

describe('a follow-up on a pull request', () => {
  it('continues the session of the last task that was published there', () => {
    const { world, task } = published();
    const first = followUp(world, 1);
    const { savedSession, savedWork } = world.task('alpha', first)?.task.body ?? {};
    expect(savedSession).toMatchObject({ task, checkpoint: checkpointOf(task) });
    expect(savedSession?.holders.map((peer) => world.nameOf(peer))).toEqual(
      expect.arrayContaining([...electorsOf(world, task)]),
    );
    expect(savedWork).toBeUndefined();
    untilPhase(world, first, 'done');
    const storyOf = (one: TaskId) => world.task('alpha', one)?.story.map(({ detail }) => detail);
    expect(storyOf(task)).toContain('attempt 1 opens the pull request');
    expect(storyOf(first)).toContain('attempt 1 updates the pull request');
    const second = followUp(world, 2);
    expect(world.task('alpha', second)?.task.body.savedSession).toMatchObject({ task: first });
  });

  it('inherits the model of a conversation that a person has handed over', () => {
    const handoverModel = { agent: 'claude-code', name: 'claude-opus-5-6' };
    const { world } = published({ draft: { handoverModel } });
    for (const comment of [1, 2]) {
      const next = followUp(world, comment);
      expect(world.task('alpha', next)?.task.body.handoverModel).toEqual(handoverModel);
      // No PC of this world offers that model.
      untilPhase(world, next, 'done');
    }
  });

  it('that failed before it saved anything is retried with the same session', () => {
    const fails: AgentScript = (job, peer) =>
      job.task.body.source.type === 'pull' && job.task.body.round === 1
        ? [[100, { type: 'failed', reason: 'it gave up', final: true, costUsd: null }]]
        : agent(job, peer);
    const { world, task } = published({ script: fails });
    const first = followUp(world, 1);
    untilPhase(world, first, 'failed');
    const next = submitted(world, world.retry('beta', first));
    expect(world.task('alpha', next)?.task.body).toMatchObject({ round: 2, savedSession: { task } });
  });

  it('starts a new session if none is kept', () => {
    const { world, task } = published();
    world.leap(14 * day);
    untilGone(world, task);
    expect(world.task('beta', followUp(world, 1))?.task.body.savedSession).toBeUndefined();
  });
});

describe('the session of a published task', () => {
  it('is kept by its electors while the pull request is open, even after a restart', () => {
    const { world, task } = published();
    tell(world, 'open');
    world.runFor(60_000);
    const keepers = keepersOf(world, task);
    expect(keepers).toEqual(expect.arrayContaining([...electorsOf(world, task)]));
    for (const name of keepers) world.exit(name);
    for (const name of keepers) world.start(name);
    world.runFor(60_000);
    expect(keepersOf(world, task)).toEqual(keepers);
  });

  it.each([
    ['the pull request is merged', true],
    ['nobody watches the repository', false],
  ])('is kept for a person although %s', (_, isWatched) => {
    const { world, task } = published({ isWatched });
    if (isWatched) tell(world, 'merged');
    world.runFor(60_000);
    expect(keepersOf(world, task)).toEqual(expect.arrayContaining([...electorsOf(world, task)]));
  });

  it('goes on in a round that a person adds to the branch', () => {
    const { world, task } = published({ isWatched: false });
    const continues = { branch: 'peer/issue-7', pull: { number, url } };
    const next = submitted(world, world.submit('beta', { repository, source: { type: 'prompt', continues } }));
    expect(world.task('alpha', next)?.task.body.savedSession).toMatchObject({ task });
  });

  it('is removed after 14 days', () => {
    const { world, task } = published();
    world.leap(14 * day - 60_000);
    world.runFor(10_000);
    expect(keepersOf(world, task)).not.toEqual([]);
    world.leap(60_000);
    untilGone(world, task);
  });

  it('is removed once a follow-up has saved a later session', () => {
    const { world, task } = published();
    const next = followUp(world, 1);
    untilPhase(world, next, 'done');
    untilGone(world, task);
    expect(keepersOf(world, next)).not.toEqual([]);
  });
});
