import { mkdtempSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createReplyService } from '../../../src/daemon/requests/replies.ts';
import { stubControlDeps } from '../../../src/peer/control/app.ts';
import { ControlClient } from '../../../src/peer/control/client.ts';
import { type ControlServer, serveControl } from '../../../src/peer/control/server.ts';
import { assign, cancel, initialState } from '../../../src/protocol/state.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { waitFor } from '../../support/wait.ts';
import { alpha, beta, draft, FakeService, makeView } from './fake-service.ts';

const open = makeView('open');
const ended = makeView('ended', { state: cancel(initialState, 'enough', null, wallMs(1)) });
let folder = '';
let socket = '';
let service: FakeService;
let server: ControlServer;
let client: ControlClient;
let stops = 0;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'control-'));
  socket = join(folder, 'peer.sock');
  stops = 0;
  service = new FakeService(open, ended);
  const replies = createReplyService({ PEER_HOME: folder }, service, () => {});
  const onStop = (): void => {
    stops += 1;
  };
  server = await serveControl(service, socket, onStop, { ...stubControlDeps, replies });
  client = new ControlClient(socket);
});

afterEach(async () => {
  await server.close();
  rmSync(folder, { recursive: true });
});

const unanswered = () => {
  throw new Error('bug: no command was expected');
};

describe('the socket', () => {
  it('is accessible only to this user, and is removed with the server', async () => {
    expect(statSync(socket).mode & 0o777).toBe(0o600);
    await server.close();
    expect(await client.isPeerRunning()).toBe(false);
    expect(() => statSync(socket)).toThrow('ENOENT');
    server = await serveControl(service, socket, () => {});
  });

  it('needs a disk that has sockets, and says so', async () => {
    // The system refuses to create a socket there, as it does on an exFAT disk.
    const elsewhere = serveControl(service, join(folder, 'missing', 'peer.sock'), () => {});
    await expect(elsewhere).rejects.toThrow(/exFAT .* have no sockets, so set PEER_HOME to a folder on another disk$/);
  });

  it('replaces the socket of a killed peer, but neither that of a running peer nor another file', async () => {
    const stale = join(folder, 'stale.sock');
    // As after a kill: the file exists, but no process listens.
    const { promise, resolve } = Promise.withResolvers<void>();
    const killed = createServer().listen(stale, resolve);
    await promise;
    renameSync(stale, `${stale}.kept`);
    killed.close();
    renameSync(`${stale}.kept`, stale);
    const replaced = await serveControl(service, stale, () => {});
    expect(await new ControlClient(stale).isPeerRunning()).toBe(true);
    await expect(serveControl(service, stale, () => {})).rejects.toMatchObject({ code: 'no-socket' });
    expect(await new ControlClient(stale).isPeerRunning()).toBe(true);
    await replaced.close();

    writeFileSync(stale, 'a file of somebody');
    await expect(serveControl(service, stale, () => {})).rejects.toMatchObject({ code: 'no-socket' });
    expect(statSync(stale).size).toBe(18);
  });

  it('lets a command distinguish a missing peer from a broken one', async () => {
    const nobody = new ControlClient(join(folder, 'nobody.sock'));
    await expect(nobody.status()).rejects.toMatchObject({ code: 'no-peer' });
    const rude = createServer((connection) => connection.destroy()).listen(join(folder, 'rude.sock'));
    await expect(new ControlClient(join(folder, 'rude.sock')).status()).rejects.toMatchObject({ code: 'broken' });
    rude.close();
  });
});

describe('queries', () => {
  it('return the status, the node, all tasks and a single task', async () => {
    expect(await client.status()).toMatchObject({
      peer: alpha,
      mesh: 'home',
      peers: [{ peer: alpha }, { peer: beta }],
    });
    expect(await client.call('node')).toMatchObject({ peer: alpha, pid: process.pid, traffic: { sentBytes: 1 } });
    expect((await client.tasks()).map(({ id }) => id)).toEqual([open.task.id, ended.task.id]);
    expect(await client.task(open.task.id.slice(0, 10))).toMatchObject({ id: open.task.id, title: 'open' });
  });

  it('report an unknown task and an ambiguous id', async () => {
    await expect(client.task('f'.repeat(64))).rejects.toMatchObject({ code: 'not-found' });
    await expect(client.task('../health')).rejects.toMatchObject({ code: 'not-found' });
    for (let count = 0; count < 17; count += 1) service.change(makeView(`task ${count}`));
    const letters = service.tasks().flatMap(({ task }) => /^[a-f]/.exec(task.id)?.[0] ?? []);
    const shared = letters.find((one, index) => letters.indexOf(one) !== index) ?? '';
    await expect(client.task(shared)).rejects.toMatchObject({ code: 'ambiguous' });
  });

  it('return a piece of the requested log, or the reason why there is none', async () => {
    expect(await client.log(open.task.id, null, 0)).toEqual({ unavailable: 'no attempt has started' });
    service.piece = { attempt: 2, text: 'ü\n', nextOffset: 8, end: false };
    expect(await client.log(open.task.id, 2, 5)).toEqual(service.piece);
    expect(service.queries.map(({ attempt, offset }) => [attempt, offset])).toEqual([
      [null, 0],
      [2, 5],
    ]);
  });
});

describe('the control API', () => {
  it('submits a draft and returns its task', async () => {
    service.reply = () => ({ type: 'submitted', task: open.task.id });
    expect(await client.call('submit', { body: { draft, again: true } })).toMatchObject({
      type: 'submitted',
      view: { title: 'open' },
    });
    // Its path refers to the PC of the peer that was asked.
    const repository = { ...draft.repository, host: alpha };
    expect(service.commands).toEqual([{ type: 'submit', draft: { ...draft, repository }, again: true }]);
  });

  it('waits for the record of a new task before it returns the task', async () => {
    const late = makeView('late');
    service.reply = () => {
      setTimeout(() => service.change(late), 50);
      return { type: 'submitted', task: late.task.id };
    };
    expect(await client.call('submit', { body: { draft } })).toMatchObject({ view: { id: late.task.id } });
    await waitFor('nobody listens any more', () => service.listeners.size === 0);
  });

  it.each([
    [{ type: 'existing', task: ended.task.id, ended: true } as const, { ended: true, view: { state: 'cancelled' } }],
    [{ type: 'pending', task: open.task.id, stored: 1, electors: 3 } as const, { stored: 1, electors: 3 }],
    [{ type: 'refused', reason: 'no peer answered' } as const, { reason: 'no peer answered' }],
  ])('passes on the reply %j', async (reply, expected) => {
    service.reply = () => reply;
    expect(await client.call('submit', { body: { draft } })).toMatchObject({ type: reply.type, ...expected });
  });

  it('rejects an invalid draft before the peer sees it', async () => {
    service.reply = unanswered;
    const bad = { ...draft, requires: { ...draft.requires, specialties: ['Not A Name'] } };
    await expect(client.call('submit', { body: { draft: bad } })).rejects.toMatchObject({
      code: 'bad-request',
      message: expect.stringMatching(/^draft\.requires\.specialties\.0: .+$/),
    });
    const huge = { ...draft, verify: 'x'.repeat(2 * 1024 * 1024) };
    await expect(client.call('submit', { body: { draft: huge } })).rejects.toMatchObject({ name: 'ControlError' });
    expect(service.commands).toEqual([]);
  });

  it.each([
    ['cancelled', 'cancelled'],
    ['publishing', 'publishing'],
    ['ended', 'ended'],
    ['cancel-pending', 'cancel-pending'],
  ] as const)('cancels a task, and returns the answer: %s', async (type, expected) => {
    service.reply = () => ({ type });
    expect(await client.call('cancel', { id: open.task.id.slice(0, 12) })).toEqual({
      type: expected,
      task: open.task.id,
      title: 'open',
    });
    expect(service.commands).toMatchObject([{ type: 'cancel', task: open.task.id, reason: 'a person stopped it' }]);
  });

  it('retries ended tasks, and no others', async () => {
    service.reply = () => ({ type: 'submitted', task: open.task.id });
    await expect(client.call('retry', { id: open.task.id })).rejects.toMatchObject({ code: 'conflict' });
    expect(service.commands).toEqual([]);
    await client.call('retry', { id: ended.task.id });
    expect(service.commands).toMatchObject([{ type: 'retry', task: ended.task.id, isAnswer: false }]);
  });

  it('stops the peer, and then rejects new tasks', async () => {
    expect(await client.call('stop')).toMatchObject({ pid: process.pid });
    await waitFor('the hook', () => stops > 0);
    await expect(client.call('submit', { body: { draft } })).rejects.toMatchObject({ code: 'stopping' });
    expect(await client.status()).toMatchObject({ peer: alpha });
  });
});

describe('events', () => {
  it('start with hello, contain the current state of a task, and end when the peer stops', async () => {
    const events = client.events();
    expect((await events.next()).value).toMatchObject({ event: 'other', name: 'hello' });
    service.change({ ...open, state: assign(initialState, beta, wallMs(5)), leader: alpha });
    service.emit({ type: 'peer-up', peer: beta, name: 'beta' });
    expect((await events.next()).value).toMatchObject({ event: 'task', data: { state: 'assigned', worker: beta } });
    expect((await events.next()).value).toEqual({
      event: 'other',
      name: 'peer-up',
      data: { type: 'peer-up', peer: beta, name: 'beta' },
    });
    const end = events.next();
    await server.close();
    expect(await end).toEqual({ done: true, value: undefined });
    server = await serveControl(service, socket, () => {});
  });

  it('need only one listener, however many readers connect', async () => {
    for (let count = 0; count < 3; count += 1) {
      const events = client.events();
      await events.next();
      await events.return();
    }
    expect(service.listeners.size).toBe(1);
  });
});

it('the control server creates its socket again if somebody removes it', async () => {
  rmSync(socket);
  expect(await client.isPeerRunning()).toBe(false);
  await waitFor('the socket', () => client.isPeerRunning());
  expect(await client.status()).toMatchObject({ name: 'alpha' });
});
