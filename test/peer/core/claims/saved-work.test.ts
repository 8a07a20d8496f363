import { describe, expect, it } from 'vitest';
import { taskJson } from '../../../../src/peer/control/json.ts';
import { workMissingEvent } from '../../../../src/protocol/checkpoint.ts';
import { type BlobId, type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { explainWait, isWaitingForUser } from '../../../../src/view/text/placement/wait-reason.ts';
import { piecesOfWork } from '../../../../src/view/work.ts';
import { formatProgress } from '../../../../src/watch/report/progress-text.ts';
import { someCommit } from '../../../sim/pc/script.ts';
import { peerIdOf } from '../../../sim/world.ts';
import { phaseAt, submitted } from '../support.ts';
import { Household, minuteMs, repository } from './household.ts';

const jsonAt = ({ world }: Household, name: string, task: TaskId) =>
  taskJson(world.task(name, task) ?? expect.unreachable());
const answer = ({ world }: Household, name: string, task: TaskId): TaskId =>
  submitted(world, world.retry(name, task, { answer: 'Euros.' }));

function createHome(workMinutes: number, atHome = ['desktop']): Household {
  const workMs = [workMinutes * minuteMs, workMinutes * minuteMs] as const;
  return new Household(atHome, { workMs, questions: 1, shareBeforeQuestion: 0.3 / workMinutes });
}

function awaitQuestion(home: Household): void {
  home.wait(1);
  home.readClaims('laptop');
  home.workers.calmDown();
}

/** The desktop's agent does some of the work and asks a question, while the laptop is away. */
function askAtHome(workMinutes = 1, submit = (home: Household) => home.submit('desktop')) {
  const home = createHome(workMinutes);
  home.leaveHome();
  home.wait(1);
  const asked = submit(home);
  awaitQuestion(home);
  return { home, asked };
}

describe('an answer on the side without the saved work', () => {
  it('gives way to the same answer on the other side', () => {
    const { home, asked } = askAtHome();
    const task = answer(home, 'laptop', asked);
    home.wait(4);
    expect(home.world.view('laptop')?.absentWorkHolder(task)).toBe('desktop');
    expect(explainWait(jsonAt(home, 'laptop', task))).toContain('the saved work is on desktop');
    expect(isWaitingForUser(jsonAt(home, 'laptop', task))).toBe(false);
    const twin = answer(home, 'desktop', asked);
    home.wait(3);
    expect([home.agents, home.workers.agentTime.totals.repeatedMs]).toEqual(['desktop desktop', 0]);
    expect(jsonAt(home, 'laptop', task).duplicateOf).toBe(twin);
  });

  it('starts from nothing after five minutes, and the issue says so', () => {
    const { home, asked } = askAtHome();
    const task = answer(home, 'laptop', asked);
    home.wait(4.9);
    expect(home.agents).toBe('desktop');
    home.wait(0.6);
    expect(home.agents).toBe('desktop laptop');
    const [work = expect.unreachable()] = piecesOfWork([jsonAt(home, 'laptop', task)]);
    expect(formatProgress(work, null)).toContain('started again without the earlier work');
  });

  it('continues the work as soon as the PCs meet', () => {
    const { home, asked } = askAtHome();
    home.world.command('desktop', { type: 'pause' });
    const task = answer(home, 'laptop', asked);
    home.wait(1);
    home.world.heal();
    home.wait(1);
    expect([home.agents, home.workers.agentTime.totals.repeatedMs]).toEqual(['desktop laptop', 0]);
    expect(jsonAt(home, 'laptop', task).history.map(({ event }) => event)).not.toContain(workMissingEvent);
  });

  it('waits on an elector that has left before it got a copy', () => {
    const home = createHome(1, ['desktop', 'server']);
    home.world.command('laptop', { type: 'pause' });
    const asked = home.submit('desktop');
    home.leaveHome();
    awaitQuestion(home);
    home.world.command('laptop', { type: 'resume' });
    const task = answer(home, 'laptop', asked);
    home.wait(2);
    expect(jsonAt(home, 'laptop', task).attempts).toMatchObject([{ why: { code: 'work-elsewhere' }, costUsd: null }]);
    const twin = answer(home, 'desktop', asked);
    home.wait(3);
    expect([phaseAt(home.world, 'laptop', twin), home.workers.agentTime.totals.repeatedMs]).toEqual(['done', 0]);
  });
});

it('keeps the work of an agent that asks right after its PC has left', () => {
  const home = createHome(1);
  const asked = home.submit('desktop');
  home.wait(0.2);
  home.leaveHome();
  awaitQuestion(home);
  answer(home, 'laptop', asked);
  home.wait(1);
  expect([home.agents, home.workers.agentTime.totals.totalMs]).toEqual(['laptop laptop', minuteMs]);
});

describe('a busy PC with the saved work', () => {
  function answerWhileBusy(workMinutes: number) {
    const { home, asked } = askAtHome(workMinutes);
    for (const number of [8, 9]) home.submit('desktop', number);
    const task = submitted(home.world, home.world.retry('desktop', asked));
    answer(home, 'laptop', asked);
    return { home, task };
  }

  it('claims the task, and starts it before older ones', () => {
    const { home, task } = answerWhileBusy(12);
    home.wait(13);
    expect([home.agents, home.world.started[2]?.job.task.id]).toEqual(['desktop desktop desktop', task]);
  });

  it('gives up that claim after 30 minutes', () => {
    const { home } = answerWhileBusy(40);
    home.wait(29);
    expect(home.agents).toBe('desktop desktop');
    home.wait(3);
    expect(home.agents).toBe('desktop desktop laptop');
  });

  it('gives up that claim when it is paused', () => {
    const { home } = answerWhileBusy(40);
    home.wait(6);
    home.world.command('desktop', { type: 'pause' });
    home.wait(2);
    expect(home.agents).toBe('desktop desktop laptop');
  });
});

it.each<[string, (home: Household) => void]>([
  ['the PCs meet', ({ world }) => world.heal()],
  ['its work expires', ({ world }) => world.leap(15 * 24 * 60 * minuteMs)],
  [
    'its holder is removed',
    ({ world }) =>
      world.command('laptop', { type: 'remove-member', peer: peerIdOf('desktop'), key: new Uint8Array(32) }),
  ],
])('a handover needs the user, and uses no attempt until %s', (_, change) => {
  const handover = {
    blob: 'b'.repeat(64) as BlobId,
    bytes: 1,
    base: someCommit,
    commit: someCommit,
    attempt: 1,
    number: 1,
    finished: false,
    session: null,
    at: wallMs(1),
  };
  const { home, asked } = askAtHome(1, ({ world }) =>
    submitted(world, world.submit('desktop', { repository, source: { type: 'prompt', handover } })),
  );
  const task = answer(home, 'laptop', asked);
  home.wait(10);
  const json = jsonAt(home, 'laptop', task);
  expect([json.attempts, isWaitingForUser(json)]).toEqual([[], true]);
  change(home);
  home.wait(1);
  expect(home.world.started.at(-1)?.job.task.id).toBe(task);
});

it('finished work without a quorum and without claims advises `peer adopt`, which publishes it', () => {
  const home = new Household(['desktop', 'server'], { workMs: [2 * minuteMs, 2 * minuteMs] });
  for (const name of ['desktop', 'server']) home.world.command(name, { type: 'pause' });
  home.server.mode = 'refuses';
  const task = home.submit('desktop');
  home.wait(0.2);
  home.leaveHome();
  home.wait(3);
  expect(explainWait(jsonAt(home, 'laptop', task))).toContain('To publish it from here, run `peer adopt');
  home.world.command('laptop', { type: 'adopt', task });
  home.wait(1);
  expect([home.agents, ...home.resultsAt('laptop')]).toEqual(['laptop', 'done']);
});

it("the mesh's daily budget counts the costs that only a claim has brought", () => {
  const home = new Household([{ name: 'desktop', meshDailyUsd: 0.5 }], {
    workMs: [minuteMs, minuteMs],
    usdPerMinute: [1, 1],
  });
  home.leaveHome();
  home.wait(1);
  home.submit('laptop');
  home.wait(2);
  home.readClaims('desktop');
  const task = home.submit('desktop', 8);
  home.wait(0.5);
  expect(explainWait(jsonAt(home, 'desktop', task))).toContain('the mesh has spent its budget');
  expect(home.world.view('desktop')?.missingMembers()).toEqual(['laptop']);
});
