import { expect, it } from 'vitest';
import { describeStatus } from '../../../src/cli/output/describe-status.ts';
import { emptyLedger, updateLedger } from '../../../src/daemon/costs/ledger.ts';
import { createReplyService } from '../../../src/daemon/requests/replies.ts';
import { formatNoWorkReason } from '../../../src/daemon/work/saved-work.ts';
import { taskJson } from '../../../src/peer/control/json.ts';
import { statusJson } from '../../../src/peer/control/status-json.ts';
import {
  adviseOnAbsentWork,
  awaitRequestInClaim,
  describeClaimedIssue,
  requireWithinReach,
} from '../../../src/peer/control/tasks/remote-work.ts';
import { toTextEvents } from '../../../src/protocol/stored/texts.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { issueKey } from '../../../src/protocol/values/task-key.ts';
import { watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { messages } from '../../protocol/samples.ts';
import { alpha, beta, endedAs, FakeService, makeView } from './fake-service.ts';

function awayFromDesktop() {
  const repository = { type: 'github', owner: 'acme', name: 'shop' } as const;
  const key = issueKey(repository, 7);
  const view = makeView('Add an invoice', {}, { key, repository });
  const watch = { ...repository, label: 'peer', since: wallMs(0), bots: [], budgetUsd: null };
  const service = Object.assign(new FakeService(view), {
    watches: () => [{ key: watchKeyOf(watch), watch, poller: null, isOurs: true }],
  });
  service.holder = messages.claim.holder && { ...messages.claim.holder, key, name: 'desktop' };
  return { service, view };
}

it('refuses a note for a task that runs out of reach, and names the comment that reaches it', async () => {
  const { service, view } = awayFromDesktop();
  await expect(
    createReplyService({}, service, () => {}).send(view.task.id, { words: 'In euros.', allowWorkflows: false }),
  ).rejects.toThrow(
    'desktop has claimed this work, and cannot be reached from here: comment `/peer` with your message on acme/shop#7',
  );
  expect(service.commands).toEqual([]);
});

it('lets a cancel pass if the holder runs the same task, and not if it runs a twin', () => {
  const { service, view } = awayFromDesktop();
  const cancel = () => requireWithinReach(service, view.task.id, '/peer stop');
  expect(cancel).toThrow('comment `/peer stop` on acme/shop#7');
  service.holder &&= { ...service.holder, task: view.task.id };
  expect(cancel).not.toThrow();
});

it.each([
  [{ answer: 'Euros' }, '`/peer Euros`'],
  [{ answer: 'Two\nlines' }, '`/peer` with your message'],
  [{ approve: true }, '`/peer approve`'],
  [{}, '`/peer retry`'],
])('names the comment that brings %j to the saved work', (request, comment) => {
  const { service, view } = awayFromDesktop();
  expect(adviseOnAbsentWork(service, view.task.id, request)).toEqual([]);
  service.absentWorkHolder = () => 'desktop';
  expect(adviseOnAbsentWork(service, view.task.id, request).join()).toContain(`comment ${comment} on acme/shop#7`);
});

it('names the PC for an issue that is known only from its claim', () => {
  const { service } = awayFromDesktop();
  service.views.clear();
  const status = statusJson(service);
  expect(status).toMatchObject({ tasks: [], claims: [{ name: 'desktop', isRunning: true }] });
  expect(describeStatus(status, 0)).toContain('acme/shop#7 was started on desktop');
  for (const reference of ['7', 'Acme/shop#7']) expect(describeClaimedIssue(service, reference)).toContain('desktop');
  for (const reference of ['17', 'acme/blog#7']) expect(describeClaimedIssue(service, reference)).toBeNull();
});

it('`peer diff` names the PC that has the work', () => {
  const declined = [{ why: { code: 'claimed', by: 'desktop' } as const, until: null, count: 1, names: [] }];
  const task = taskJson(makeView('Fix', { stalled: { type: 'declined', declined } }));
  expect(formatNoWorkReason(task)).toContain('the saved work is on desktop');
});

const state = endedAs({ type: 'done', result: { branch: 'peer/x', commit: null, pullRequest: null } }, 0.1);
const at = wallMs(1_500);

it("adds the losing history's cost to the task, and once to a ledger that already has the task", () => {
  const discarded = { at, by: alpha, event: 'discarded', detail: '', attempt: 1, costUsd: 0.3 };
  const [before, after] = [makeView('Fix', { state }), makeView('Fix', { state, story: [discarded] })];
  expect(taskJson(after)).toMatchObject({ costUsd: 0.4, discardedCosts: [{ worker: alpha, costUsd: 0.3 }] });
  const ledger = [before, after, after].reduce(
    (last, view) => updateLedger(last, new FakeService(view), 3_000),
    emptyLedger,
  );
  expect(ledger.rows.map(({ peer, costUsd }) => [peer, costUsd])).toEqual([
    [beta, 0.1],
    [alpha, 0.3],
  ]);
});

it("shows the surviving history's message, or else that of the losing one", () => {
  const lost = toTextEvents({ text: 'From the laptop.' }, { at, by: alpha, attempt: 1 });
  const own = toTextEvents({ text: 'From the desktop.' }, { at, by: beta, attempt: 1 });
  expect(taskJson(makeView('Fix', { state, story: [...lost, ...own] })).summary).toBe('From the desktop.');
  expect(taskJson(makeView('Fix', { state, story: lost })).summary).toBe('From the laptop.');
});

it.each([
  [{ canWrite: false, isWritten: false }, /^desktop may .* not stored at the git server/],
  [{ canWrite: true, isWritten: true }, /^$/],
  [null, /^$/],
])('warns of a request only if a missing PC may overlook it: %j', async (reach, warning) => {
  const { service, view } = awayFromDesktop();
  service.requestReach = () => reach;
  expect((await awaitRequestInClaim(service, view.task.id)).join()).toMatch(warning);
});

it('waits for the write of a request before it warns', async () => {
  const { service, view } = awayFromDesktop();
  const reach = { canWrite: true, isWritten: false };
  service.requestReach = () => reach;
  const warnings = awaitRequestInClaim(service, view.task.id);
  reach.isWritten = true;
  service.change(view);
  expect(await warnings).toEqual([]);
});
