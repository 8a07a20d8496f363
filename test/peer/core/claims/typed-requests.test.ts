import { describe, expect, it } from 'vitest';
import type { Draft } from '../../../../src/protocol/task/draft.ts';
import type { TaskSource } from '../../../../src/protocol/task/source.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import { Limits } from '../../../../src/protocol/values/limits.ts';
import { issueKey, pullKey } from '../../../../src/protocol/values/task-key.ts';
import { draftOf } from '../../../sim/pc/script.ts';
import { phaseAt, stateAt, submitted } from '../support.ts';
import { repository } from './household.ts';
import { Mornings } from './mornings.ts';

const pull = { number: 8, url: '' };

/** What `peer answer` submits for an open pull request. */
function requestChange({ world }: Mornings, name: string, number = 7, fields: Partial<Draft> = {}): TaskId {
  const continues = { branch: 'peer/issue-7', pull };
  const source: TaskSource = { type: 'issue', number, url: '', author: 'ann', labels: [], continues };
  const draft = draftOf({ key: issueKey(repository, number), source, repository, ...fields });
  return submitted(world, world.submit(name, draft));
}

const countOpen = ({ server }: Mornings): readonly number[] =>
  server.claims.map((claim) => (typeof claim === 'string' ? 0 : (claim.open?.length ?? 0)));

const reachAt = ({ world }: Mornings, name: string, task: TaskId) => world.view(name)?.requestReach(task);

function withoutLaptop(workMinutes = 1): Mornings {
  const home = new Mornings(workMinutes);
  home.shutDown('laptop');
  return home;
}

function switchToLaptop(home: Mornings): void {
  home.wait(0.1);
  home.shutDown('desktop', 'server');
  home.world.start('laptop');
  home.readClaims('laptop');
}

describe('C10: a request on a pull request', () => {
  it('reaches a PC that was off although it is only queued, and leaves the claim when it ends', () => {
    const home = withoutLaptop();
    const task = requestChange(home, 'desktop');
    switchToLaptop(home);
    expect(home.server.claims).toMatchObject([{ holder: null, ends: [], open: [{ notes: [] }] }]);
    expect(phaseAt(home.world, 'laptop', task)).toBe('open');
    home.wait(3);
    expect([home.agents, phaseAt(home.world, 'laptop', task), countOpen(home)]).toEqual(['laptop', 'done', [0]]);
  });

  it('stays in the claim through renewals and a release', () => {
    const home = withoutLaptop(10);
    const task = requestChange(home, 'desktop');
    home.resume('server');
    home.wait(5);
    switchToLaptop(home);
    expect(stateAt(home.world, 'laptop', task)?.spentUsd).toBeGreaterThan(0);
    expect(home.server.requestCounts.write).toBeLessThan(12);
  });

  it('does not come back after a cancel', () => {
    const home = withoutLaptop();
    const task = requestChange(home, 'desktop');
    home.wait(0.1);
    home.cancel('desktop', task);
    switchToLaptop(home);
    home.wait(3);
    expect([home.agents, phaseAt(home.world, 'laptop', task)]).toEqual(['', 'cancelled']);
  });

  it('is written again after an older PC has dropped it', () => {
    const home = withoutLaptop();
    requestChange(home, 'desktop');
    home.wait(0.1);
    home.server.damageAll({ holder: null, ends: [] });
    home.wait(1);
    expect(countOpen(home)).toEqual([1]);
  });

  it('does not replace a claim that this PC cannot read', () => {
    const home = withoutLaptop();
    const task = requestChange(home, 'desktop');
    home.wait(0.1);
    home.server.damageAll('damaged');
    home.wait(1);
    expect([home.server.claims, reachAt(home, 'desktop', task)?.isWritten]).toEqual([['damaged'], false]);
  });

  it('shows as unwritten during an outage, and is written after it, also after a crash', () => {
    const home = withoutLaptop();
    home.server.mode = 'down';
    const task = requestChange(home, 'desktop');
    home.wait(0.1);
    expect(reachAt(home, 'desktop', task)?.isWritten).toBe(false);
    for (const name of ['desktop', 'server']) home.world.kill(name);
    home.server.mode = 'works';
    home.world.start('desktop', { capacity: 0 });
    home.wait(0.2);
    expect(reachAt(home, 'desktop', task)?.isWritten).toBe(true);
  });

  it.each([
    ['number', Limits.openTasksPerClaim, 'Small'],
    ['size', 4, 'x'.repeat(60_000)],
  ])('causes no further writes beyond the limit on the %s of open tasks', (_, room, prompt) => {
    const home = withoutLaptop();
    for (let number = 1; number <= room; number += 1) requestChange(home, 'desktop', number, { prompt });
    const last = requestChange(home, 'desktop', room + 1, { prompt });
    home.wait(0.5);
    const { write } = home.server.requestCounts;
    home.wait(2);
    expect([countOpen(home), home.server.requestCounts.write]).toEqual([[room], write]);
    expect(reachAt(home, 'desktop', last)).toMatchObject({ isWritten: false, canWrite: false });
    home.cancel('desktop', home.world.tasks('desktop').find(({ task }) => task.id !== last)?.task.id as TaskId);
    home.wait(1);
    home.note('desktop', last);
    home.wait(0.2);
    expect(reachAt(home, 'desktop', last)?.isWritten).toBe(true);
  });
});

it.each([
  ['works', false, true],
  ['refuses', false, false],
  ['down', true, true],
] as const)(
  'C10: with a server that %s, claims count as unread: %s, and as writable: %s',
  (mode, isUnread, canWrite) => {
    const home = withoutLaptop();
    home.server.mode = mode;
    const task = requestChange(home, 'desktop');
    home.readClaims('desktop');
    home.wait(0.1);
    expect(home.world.view('desktop')?.hasUnreadClaims(repository)).toBe(isUnread);
    expect(reachAt(home, 'desktop', task)?.canWrite).toBe(canWrite);
    home.world.start('laptop', { capacity: 0 });
    home.wait(0.1);
    expect(home.world.view('desktop')?.hasUnreadClaims(repository)).toBe(false);
  },
);

describe('C10: a typed note', () => {
  it.each(['noted', 'note-pending'])('reaches the agent of a PC that was off, after the reply %s', (reply) => {
    const home = new Mornings();
    const task = home.queueOne();
    home.world.kill('laptop');
    if (reply === 'note-pending') home.world.kill('server');
    expect(home.note('desktop', task)).toBe(reply);
    home.wait(0.1);
    for (const name of home.world.names.filter((one) => home.world.isUp(one))) home.world.kill(name);
    home.world.start('laptop');
    home.wait(3);
    expect(home.world.started.map(({ job }) => job.notes)).toMatchObject([[{ key: 'one' }]]);
  });

  it.each(['the same task', 'a twin'])('does not stop the agent that works on %s out of reach', (kind) => {
    const home = new Mornings(5, ['desktop']);
    const shared = kind === 'a twin' ? null : home.queueOne();
    home.leaveHome();
    home.wait(1);
    const [atHome, away] = shared ? [shared, shared] : [home.queueOne(), home.submit('laptop', 1)];
    home.resume('laptop');
    home.wait(0.5);
    home.note('desktop', atHome);
    home.wait(6);
    expect(home.agents).toBe('laptop');
    expect(stateAt(home.world, 'laptop', away)).toMatchObject({ phase: { name: 'done' }, notes: [{ key: 'one' }] });
  });
});

describe('C3: notes that another PC writes into a claim every minute', () => {
  function writeNotes(isHolderAlive: boolean): Mornings {
    const home = new Mornings(20, ['desktop']);
    const task = home.queueOne();
    home.leaveHome();
    home.wait(1);
    home.resume('laptop');
    home.wait(0.5);
    if (!isHolderAlive) home.world.kill('laptop');
    home.resume('desktop');
    for (let minute = 1; minute <= 7; minute += 1) {
      home.note('desktop', task, `minute-${minute}`);
      home.wait(1);
    }
    return home;
  }

  it('do not keep the claim of a dead holder from expiring', () => {
    expect(writeNotes(false).agents).toBe('laptop desktop');
  });

  it('do not keep a healthy holder from renewing it', () => {
    expect(writeNotes(true).agents).toBe('laptop');
  });
});

describe('C10: nothing is written', () => {
  it('in a complete mesh', () => {
    const home = new Mornings();
    const task = requestChange(home, 'desktop');
    home.note('desktop', task);
    home.wait(1);
    expect([home.server.requestCounts, reachAt(home, 'desktop', task)]).toEqual([{ read: 0, write: 0 }, null]);
  });

  it('for an issue, a comment or a review, which a poller finds again', () => {
    const home = withoutLaptop();
    home.note('desktop', home.queueOne(), 'comment-7', 'ann');
    const source: TaskSource = { type: 'pull', ...pull, branch: 'peer/issue-7', why: 'reviews', threads: [] };
    requestChange(home, 'desktop', 7, { key: pullKey(repository, 8, { kind: 'review', id: '1' }), source });
    home.wait(1);
    expect(home.server.requestCounts.write).toBe(0);
  });
});
