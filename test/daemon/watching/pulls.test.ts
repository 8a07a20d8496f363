import { beforeEach, expect, test } from 'vitest';
import { connectMesh } from '../../../src/daemon/watching/connect-mesh.ts';
import { openForge } from '../../../src/forge/open.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import type { Checkpoint } from '../../../src/protocol/checkpoint.ts';
import { assign, endAttempt, initialState } from '../../../src/protocol/state.ts';
import { reasonFor } from '../../../src/protocol/stored/ends.ts';
import type { Draft } from '../../../src/protocol/task/draft.ts';
import type { TaskSource } from '../../../src/protocol/task/source.ts';
import type { Tombstone } from '../../../src/protocol/tombstone.ts';
import { type CommitId, type PeerId, type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import { watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { type Command, withoutText } from '../../../src/watch/commands/command.ts';
import { PullTasks } from '../../../src/watch/follow-up/pull-tasks.ts';
import type { Mesh } from '../../../src/watch/mesh/mesh.ts';
import { listIssuesWithOpenTask, roundsOf } from '../../../src/watch/mesh/mesh-tasks.ts';
import { Replies } from '../../../src/watch/replies/replies.ts';
import { replyFromCommand } from '../../../src/watch/replies/reply.ts';
import { planCancellation } from '../../../src/watch/tasks/cancellation.ts';
import { findOpenRoundLacking, hasEndedBefore } from '../../../src/watch/tasks/rounds.ts';
import { CliWorld } from '../../cli/world.ts';
import { draft, endedAs, FakeService, makeView } from '../../peer/control/fake-service.ts';

const repository = { type: 'github', owner: 'Acme', name: 'widgets' } as const;
const key = 'github:acme/widgets!12:checks:1' as TaskKey;
const url = 'https://github.com/Acme/widgets/pull/12';
const closingAt = (at: number): Command => ({
  ...withoutText,
  type: 'stop',
  source: 'closed',
  issue: 7,
  by: null,
  at: wallMs(at),
});
const source: Extract<TaskSource, { type: 'pull' }> = {
  type: 'pull',
  number: 12,
  url,
  branch: 'peer/issue-7',
  why: 'checks',
  threads: [],
};
const commit = 'c'.repeat(40) as CommitId;
const result = { branch: 'peer/issue-7', commit, pullRequest: { number: 12, url, state: 'open' } } as const;
const done = (costUsd: number): TaskView['state'] =>
  endAttempt(assign(initialState, 'w' as PeerId, wallMs(1)), { type: 'done', result }, wallMs(Date.now()), costUsd);

const firstWith = (budgetUsd: number | null): TaskView => {
  const limits = { ...draft.limits, budgetUsd };
  return makeView('Add a file', { state: done(1.1) }, { repository, limits });
};
const followUp = makeView('Fix the checks', { state: done(0.2) }, { repository, key, source });
const running = makeView('Answer', {}, { repository, key: 'github:acme/widgets!12:review:2' as TaskKey, source });
const watched = { owner: 'Acme', name: 'widgets', budgetUsd: 2 };
const next = { key: 'github:acme/widgets!12:checks:2' as TaskKey, title: 'x', prompt: 'x', source, base: 'main' };

let warnings: unknown[] = [];
beforeEach(() => {
  warnings = [];
});

function meshOf(service: FakeService): Mesh {
  using world = new CliWorld();
  service.reply = () => ({ type: 'submitted', task: followUp.task.id });
  return connectMesh(world.context().env, service, (_, __, facts) => void warnings.push(facts.reason));
}

const repliesOf = (service: FakeService): Replies => new Replies(meshOf(service), () => openForge({}));
const issuesOf = (service: FakeService): PullTasks => new PullTasks(meshOf(service), repliesOf(service));

async function cancelTasks(service: FakeService, key: TaskKey, stop: Command): Promise<void> {
  const mesh = meshOf(service);
  for (const command of planCancellation(roundsOf(mesh, key), stop, 'GitHub', wallMs(Date.now())))
    await mesh.send(command);
}

test.each<[string, number | null, number | null]>([
  ['what is left of the budget', 2, 0.7],
  ['no budget if the first task has none', null, null],
])('a follow-up gets %s', async (_, budgetUsd, leftUsd) => {
  const first = firstWith(budgetUsd);
  const service = new FakeService(first, followUp);
  expect(await issuesOf(service).submitFollowUp(first.task.id, next, watched)).toBe('done');
  const submitted = service.commands.map((command) => ('draft' in command ? (command.draft as Draft) : null));
  expect(submitted).toMatchObject([{ key: next.key, source, limits: { budgetUsd: leftUsd } }]);
});

test('once the budget is spent, a follow-up is not submitted, and the reason is logged', async () => {
  const first = firstWith(1.3);
  const service = new FakeService(first, followUp);
  expect(await issuesOf(service).submitFollowUp(first.task.id, next, watched)).toBe('budget-spent');
  expect(service.commands).toEqual([]);
  expect(warnings).toEqual(['Acme/widgets#12 gets no follow-up: its budget is spent']);
});

test('a person’s request for more holds back the follow-ups of its pull request, and ends with it', async () => {
  const continues = { branch: 'peer/issue-7', pull: { number: 12, url } };
  const more = makeView('One more thing', {}, { repository, round: 2, source: { type: 'prompt', continues } });
  const service = new FakeService(firstWith(null), more);
  expect(issuesOf(service).listFollowUps('github:acme/widgets!12:')).toMatchObject([{ hasEnded: false }]);
  await issuesOf(service).endFollowUps('github:acme/widgets!12:', 'merged');
  expect(service.commands).toMatchObject([{ type: 'cancel', task: more.task.id }]);
});

test('a merge ends a follow-up, but keeps the work that a person has asked for, and says how to get it', async () => {
  const checkpoint = { commit } as Checkpoint;
  const state = { ...assign(initialState, 'w' as PeerId, wallMs(1)), checkpoint };
  const requested = makeView('Answer', { state }, { repository, key: running.task.body.key, source });
  const repair = makeView('Fix the checks', { state }, { repository, key, source });
  const service = new FakeService(firstWith(null), requested, repair);
  const prefix = 'github:acme/widgets!12:';
  await issuesOf(service).endFollowUps(prefix, 'merged');
  expect(service.commands).toEqual([
    { type: 'cancel', task: requested.task.id, reason: reasonFor('pull-ended'), keepsWork: true },
    { type: 'cancel', task: repair.task.id, reason: 'the pull request was merged' },
  ]);
  const phase = { name: 'failed', reason: reasonFor('pull-ended') } as const;
  service.views.set(requested.task.id, { ...requested, state: { ...state, phase } });
  expect(issuesOf(service).listFollowUps(prefix)).toContainEqual(
    expect.objectContaining({ cancelledAt: expect.any(Number), savedWorkOf: requested.task.id }),
  );
});

test('a round that the end of its pull request has stopped needs no person', () => {
  const key = 'github:acme/widgets#7' as TaskKey;
  const state = endedAs({ type: 'failed', reason: reasonFor('pull-ended'), final: true });
  const service = new FakeService(makeView('More', { state }, { repository, key }));
  expect(roundsOf(meshOf(service), key).map(({ needsPerson }) => needsPerson)).toEqual([undefined]);
});

test('a label starts no second task if the clock of the PC is late, as after a sleep of WSL', () => {
  const at = wallMs(Date.now() + 3_600_000);
  const trigger = { event: 'label', by: 'ann', at } as const;
  const issue: TaskSource = { type: 'issue', number: 7, url, author: 'ada', labels: [], trigger };
  const key = 'github:acme/widgets#7' as TaskKey;
  const mesh = meshOf(new FakeService(makeView('Fix it', { state: done(1) }, { repository, key, source: issue })));
  const isNew = (ms: number): boolean => roundsOf(mesh, key).every((round) => hasEndedBefore(wallMs(ms), round));
  expect([isNew(at), isNew(at + 1_000)]).toEqual([false, true]);
});

test('a stop on GitHub ends no work that a person has asked for later', async () => {
  const trigger = { event: 'label', by: 'ann', at: wallMs(1) } as const;
  const issue: TaskSource = { type: 'issue', number: 7, url, author: 'ada', labels: [], trigger };
  const key = 'github:acme/widgets#7' as TaskKey;
  const draft = { repository, key, source: issue };
  const asked = makeView('Fix it', { state: endedAs({ type: 'failed', reason: 'it asks', final: true }) }, draft);
  const retry = makeView('Fix it', {}, { ...draft, round: 2 }, 5_000);
  const service = new FakeService(asked, retry);
  const stop = (at: number): Promise<void> => cancelTasks(service, key, closingAt(at));
  await stop(4_000);
  expect(service.commands).toEqual([]);
  await stop(6_000);
  expect(service.commands).toMatchObject([{ type: 'cancel', task: retry.task.id }]);
});

test('nobody has to look at a failure after a stop on GitHub', async () => {
  const draft = { repository, key: 'github:acme/widgets#7' as TaskKey };
  const failed = makeView('Fix it', { state: endedAs({ type: 'failed', reason: 'no idea', final: true }) }, draft);
  const service = new FakeService(failed);
  const stop = closingAt(4_000);
  const isUnsettled = (): boolean => roundsOf(meshOf(service), draft.key).some(({ needsPerson }) => needsPerson);
  expect(isUnsettled()).toBe(true);
  await cancelTasks(service, draft.key, stop);
  const [command] = service.commands;
  if (command?.type !== 'resolve') throw new Error('the mesh was told nothing');
  expect(command).toMatchObject({ task: failed.task.id, resolution: { state: 'dismissed' } });
  service.views.set(failed.task.id, { ...failed, resolution: command.resolution });
  expect(isUnsettled()).toBe(false);
});

test('a stop does not dismiss a failure again and again after its task was pruned', () => {
  const service = new FakeService();
  const key = 'github:acme/widgets#7' as TaskKey;
  const phase = endedAs({ type: 'failed', reason: 'no idea', final: true }).phase;
  if (phase.name !== 'failed') throw new Error('it has not failed');
  const pruned = { task: followUp.task.id, key, round: 1, end: phase, endedAt: wallMs(2_000) } as Tombstone;
  service.tombstones = () => [pruned];
  expect(roundsOf(meshOf(service), key).map(({ needsPerson }) => needsPerson)).toEqual([undefined]);
});

test('only the open follow-ups of a pull request are cancelled', async () => {
  const service = new FakeService(firstWith(null), followUp, running);
  const issues = issuesOf(service);
  expect(issues.listMeshPulls(repository)).toMatchObject([{ number: 12, issue: null }]);
  expect(issues.listFollowUps('github:acme/widgets!12:')).toMatchObject([
    {
      key,
      hasEnded: true,
      isDone: true,
      cancelledAt: null,
      commit,
      messages: [],
      answeredCommentIds: [],
      threadIds: [],
    },
    {
      messages: [],
      key: running.task.body.key,
      hasEnded: false,
      isDone: false,
      cancelledAt: null,
      commit: null,
      answeredCommentIds: [],
      threadIds: [],
    },
  ]);
  await issues.cancelFollowUps('github:acme/widgets!12:', 'it was closed');
  expect(service.commands).toEqual([{ type: 'cancel', task: running.task.id, reason: 'it was closed' }]);
});

test('a follow-up on somebody else’s pull request gets what is left of the budget of the watch', async () => {
  const service = new FakeService(followUp);
  expect(await issuesOf(service).submitFollowUp(null, next, watched)).toBe('done');
  expect(service.commands).toMatchObject([
    { type: 'submit', draft: { key: next.key, title: 'x', source, repository, limits: { budgetUsd: 1.8 } } },
  ]);
});

const renamed = { ...watched, name: 'gadgets' };

function afterRenaming(service: FakeService): PullTasks {
  const watch = { ...renamed, label: 'peer', since: wallMs(0), bots: [], formerly: watchKeyOf(repository) };
  service.watched = [{ key: watchKeyOf(watch), watch, poller: null, isOurs: true }];
  return issuesOf(service);
}

test('after a renaming, the follow-ups under both names share the budget', async () => {
  const first = firstWith(2);
  const service = new FakeService(first, followUp);
  const draft = { ...next, key: 'github:acme/gadgets!12:checks:2' as TaskKey };
  await afterRenaming(service).submitFollowUp(first.task.id, draft, renamed);
  expect(service.commands).toMatchObject([{ draft: { limits: { budgetUsd: 0.7 } } }]);
});

test('after a renaming, an issue keeps its rounds in their order, and its open task is stopped', async () => {
  const [oldKey, newKey] = ['github:acme/widgets#7', 'github:acme/gadgets#7'] as [TaskKey, TaskKey];
  const ended = makeView('Old', { state: done(1) }, { repository, key: oldKey, round: 2 });
  const open = makeView('New', {}, { repository: { ...repository, name: 'gadgets' }, key: newKey });
  const other = makeView('Other', {}, { repository, key: 'github:acme/widgets#8' as TaskKey });
  const service = new FakeService(ended, open, other);
  afterRenaming(service);
  const [before, after] = roundsOf(meshOf(service), newKey);
  expect([before?.task, after?.task, after?.requestedAt]).toEqual([ended.task.id, open.task.id, before?.endedAt]);
  expect(listIssuesWithOpenTask(meshOf(service), renamed)).toEqual([7, 8]);
  const stop = closingAt(5_000);
  await cancelTasks(service, 'github:acme/gadgets#8' as TaskKey, stop);
  expect(service.commands).toMatchObject([{ type: 'cancel', task: other.task.id }]);
});

test('after a renaming, a pull request is still looked after, under the new name', async () => {
  const first = firstWith(null);
  const service = new FakeService(first, followUp, running);
  const issues = afterRenaming(service);
  expect(issues.listMeshPulls(renamed)).toMatchObject([{ number: 12, task: first.task.id }]);
  expect(issues.listFollowUps('github:acme/gadgets!12:')).toMatchObject([
    { key: 'github:acme/gadgets!12:checks:1', hasEnded: true },
    { key: 'github:acme/gadgets!12:review:2', hasEnded: false },
  ]);
  await issues.cancelFollowUps('github:acme/gadgets!12:', 'it was closed');
  await issues.submitFollowUp(first.task.id, { ...next, key: 'github:acme/gadgets!12:checks:2' as TaskKey }, renamed);
  const facts = { number: 12, state: 'open', checks: null, review: null, isStopped: false, at: wallMs(1) } as const;
  await issues.broadcastPulls([{ ...facts, repository: watchKeyOf(renamed) }]);
  expect(service.commands).toMatchObject([
    { type: 'cancel', task: running.task.id },
    { type: 'submit', draft: { repository: { type: 'github', owner: 'Acme', name: 'gadgets' } } },
    { type: 'pulls', pulls: [{ repository: 'acme/widgets' }, { repository: 'acme/gadgets' }] },
  ]);
});
test('a comment is passed on to the agent that works there, unless its task began with the comment', async () => {
  const at = wallMs(5_000);
  const comment = (id: number, text = '/peer Take the left one.'): Command => ({
    type: 'start',
    issue: 12,
    source: 'comment',
    by: { login: 'ann' },
    at,
    comment: id,
    text,
    specialties: [],
    hasInstructions: true,
  });
  const answering = makeView(
    'Answer',
    {},
    { repository, key: running.task.body.key, source: { ...source, comments: [101] } },
  );
  const issue = makeView('Add a file', {}, { repository, key: 'github:acme/widgets#7' as TaskKey });
  const service = new FakeService(followUp, answering, issue);
  const sendNote = async ({ task }: TaskView, command: Command): Promise<void> => {
    const round = findOpenRoundLacking(command, roundsOf(meshOf(service), task.body.key));
    if (round?.task)
      await repliesOf(service).send(round.task, { ...replyFromCommand('pull', command), isDuringTask: true });
  };
  await sendNote(answering, comment(101));
  await sendNote(answering, { ...comment(102), at: wallMs(500) });
  await sendNote(answering, { ...comment(103, '/peer'), hasInstructions: false });
  expect(service.commands).toEqual([]);
  await sendNote(answering, comment(104));
  await sendNote(issue, comment(105, 'Wait.\n\n/peer: <!-- hidden --> Take the right one.'));
  const about = { id: 'comment-104', digest: expect.any(String), issue: 12, isCut: false };
  expect(service.commands).toEqual([
    {
      type: 'note',
      task: answering.task.id,
      note: { key: 'comment-104', by: 'ann', at, text: 'Take the left one.', about },
    },
    { type: 'note', task: issue.task.id, note: expect.objectContaining({ key: 'comment-105' }) },
  ]);
});

test('what an agent has heard needs no follow-up', () => {
  const first = firstWith(null);
  const notes = [{ key: 'comment-101' }, { key: 'abc' }];
  const service = new FakeService({ ...first, state: { ...first.state, notes } });
  expect(issuesOf(service).listMeshPulls(repository)).toMatchObject([{ acknowledgedCommentIds: [101] }]);
});
