import { expect, it } from 'vitest';
import { formatLocalTime } from '../../../src/base/console-text.ts';
import { describeTask } from '../../../src/cli/output/describe-task.ts';
import { findBlockingCause } from '../../../src/cli/run/run.ts';
import { decline } from '../../../src/election/placement/eligibility.ts';
import { groupDeclines } from '../../../src/election/placement/placement.ts';
import { taskJson, tasksJson } from '../../../src/peer/control/json.ts';
import { refreshStall } from '../../../src/peer/control/tasks/stall.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import type { Cause } from '../../../src/protocol/causes.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { explainWait } from '../../../src/view/text/placement/wait-reason.ts';
import { endedAs, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { submitted } from '../../peer/core/support.ts';
import type { PeerSpec } from '../../sim/observers/records.ts';
import type { AgentScript } from '../../sim/pc/script.ts';
import { World } from '../../sim/world.ts';

/** Why a task waits, as `peer task` prints it. */
const lineOf = (view: TaskView): string =>
  describeTask(taskJson(view), (peer) => peer ?? '-')
    .split('\n')
    .find((line) => line.startsWith('waiting  '))
    ?.slice('waiting    '.length) ?? '';

/** Submits a task that requires these specialties, and waits until it has stalled. */
function waiting(peers: readonly PeerSpec[], specialties: readonly string[], agent?: AgentScript): TaskView {
  const world = new World(peers, agent && { agent });
  const [first = { name: '' }] = peers;
  world.runFor(100);
  const requires = { specialties: [...specialties], explicit: true, reason: 'asked for' };
  const task = submitted(world, world.submit(first.name, { requires }));
  world.until('it waits', () => world.task(first.name, task)?.stalled != null, 20_000);
  return world.task(first.name, task) as TaskView;
}

it('a waiting task shows what each PC lacks, and the command by which one PC can take it', () => {
  const peers = [
    { name: 'desktop', specialties: ['rust'] },
    { name: 'laptop', specialties: ['backend'] },
  ];
  const view = waiting(peers, ['rust', 'backend']);
  expect(lineOf(view)).toBe(
    'desktop does not offer backend; laptop does not offer rust. Start a peer with ' +
      `\`peer start --specialties rust,backend\`, or cancel the task with \`peer cancel ${view.task.id.slice(0, 8)}\`.`,
  );
});

it('a PC that has gone off is not called busy', () => {
  const stalled = {
    type: 'declined',
    declined: [{ why: { code: 'busy', running: 1, capacity: 1 }, until: null, count: 2, names: ['alpha', 'laptop'] }],
  } satisfies TaskView['stalled'];
  const view = makeView('Waits', { stalled });
  expect(lineOf({ ...view, stalled: refreshStall(view, new FakeService().peers()) })).toMatch(/^alpha is busy/);
});

it('a PC that is listed but not connected is not called busy, and is named as the one to start', () => {
  const world = new World([{ name: 'desktop' }, { name: 'attic' }, { name: 'laptop', specialties: ['backend'] }], {
    agent: () => [],
  });
  world.runFor(100);
  const requires = { specialties: ['backend'], explicit: true, reason: 'asked for' };
  const [, task] = [1, 2].map(() => submitted(world, world.submit('desktop', { requires })));
  const waitText = () =>
    explainWait(
      tasksJson(world.view('desktop') ?? expect.unreachable()).find(({ id }) => id === task) ?? expect.unreachable(),
    );
  world.runFor(10_000);
  expect(waitText()).toContain('laptop is busy');
  world.pause('laptop');
  world.runFor(25_000);
  expect(world.peerView('desktop', 'laptop')).toMatchObject({ connected: false, advert: { running: 1 } });
  expect(waitText()).not.toContain('busy');
  expect(waitText()).toContain('Start the peer on laptop');
});

it('a waiting task suggests the specialty that was probably meant', () => {
  const line = lineOf(waiting([{ name: 'desktop', specialties: ['frontend'] }], ['frontnd']));
  expect(line).toContain('desktop does not offer frontnd. Did you mean `--requires frontend`?');
  expect(line).not.toContain('peer start');
});

it('a waiting task shows a fix only for the PC that offers its specialties', () => {
  const why = { code: 'login-rejected', login: 'api-key', said: '401 invalid x-api-key' } as const;
  const peers = [{ name: 'desktop', specialties: ['backend'] }, { name: 'laptop' }];
  const view = waiting(peers, ['backend'], () => [[100, { type: 'quota', until: null, why, costUsd: null }]]);
  expect(lineOf(view)).toBe(
    "desktop's API key was rejected (start the peer there with a valid ANTHROPIC_API_KEY); laptop does not offer backend",
  );
});

it('the reasons of 200 PCs are grouped in one line, with times on the reader’s clock', () => {
  const until = wallMs(Date.UTC(2026, 10, 2, 14));
  const causes: readonly Cause[] = [
    { code: 'usage-limit', said: 'resets 3pm' },
    { code: 'requires', missing: ['rust'] },
    { code: 'requires', missing: ['rust', 'backend'] },
    { code: 'busy', running: 2, capacity: 2 },
  ];
  const decliners = Array.from({ length: 200 }, (_, index) => {
    const why = causes[index % causes.length] ?? { code: 'other' };
    return { name: `pc-${index}`, decline: decline(why, why.code === 'usage-limit' ? until : null) };
  });
  const stalled = { type: 'declined', declined: groupDeclines(decliners) } as const;
  expect(lineOf(makeView('t', { stalled }))).toBe(
    `50 PCs are busy; 50 PCs have reached a usage limit (next try at ${formatLocalTime(until)}); ` +
      '50 PCs do not offer rust; 50 PCs do not offer rust or backend',
  );
});

it('a waiting task says if no PC has answered', () => {
  expect(lineOf(makeView('t', { stalled: { type: 'declined', declined: [] } }))).toBe('no PC has answered');
});

const waitingFor = (why: Cause, attempts: TaskJson['attempts'] = []) => ({
  waiting: { type: 'declined' as const, declined: [{ why, until: null, count: 1, names: ['desktop'] }] },
  attempts,
});

it.each<[Cause, boolean]>([
  [{ code: 'usage-limit', said: '' }, true],
  [{ code: 'unreachable' }, true],
  [{ code: 'token-rights' }, false],
  [{ code: 'no-ssh' }, false],
])('`peer run` waits only for problems that end by themselves: %j', (why, waits) => {
  const busy = { code: 'busy', running: 1, capacity: 1 } as const;
  expect(findBlockingCause(waitingFor(why), null)).toBe(waits ? null : why);
  expect(findBlockingCause(waitingFor(busy), why)).toBe(waits ? null : why);
});

it.each([
  ['that never answered', 80, null, false],
  ['that answered, as what was spent shows', 80, 0.2, true],
  ['that worked for some time, perhaps with a plan', 600, null, true],
])('`peer run` waits for an API only if there is work to go on with: %s', (_, seconds, costUsd, waits) => {
  const why = { code: 'api-down', said: 'tried 6 times' } as const;
  const [startedAt, endedAt] = [0, seconds * 1_000].map((at) => new Date(at).toISOString());
  const [attempt] = taskJson(makeView('t', { state: endedAs({ type: 'lapsed', reason: 'x' }) })).attempts;
  const attempts = [{ ...attempt, startedAt, endedAt, costUsd }] as TaskJson['attempts'];
  expect(findBlockingCause(waitingFor(why, attempts), null)).toBe(waits ? null : why);
});
