import { describe, expect, it } from 'vitest';
import type { Core } from '../../src/peer/core/core.ts';
import type { Effect } from '../../src/peer/core/step/io.ts';
import { readClocks } from '../../src/peer/driver.ts';
import { Mailbox } from '../../src/peer/mailbox.ts';
import { MemberRateLimiter } from '../../src/peer/rate-limiter.ts';
import type { PeerService } from '../../src/peer/service.ts';
import type { Message } from '../../src/protocol/messages.ts';
import { defaultTiming } from '../../src/protocol/timing.ts';
import { type PeerId, runIdOf, type TaskId } from '../../src/protocol/values/ids.ts';
import { promptKey } from '../../src/protocol/values/task-key.ts';
import { LocalMesh } from '../support/local-mesh.ts';
import { inTurnsOfTheLoop } from '../support/virtual-time.ts';
import { waitFor } from '../support/wait.ts';
import { draft } from './control/fake-service.ts';

const task = 'a'.repeat(64) as TaskId;
const send = (message: Message): Effect => ({ type: 'send', to: 'beta' as PeerId, message });
const record: Effect = { type: 'persist', lazy: false, record: { kind: 'submission', task, pending: true } };
const beat = send({ type: 'heartbeat', task, attempt: 1, checkpoint: null, progress: null });
const nextBeat: Effect = { type: 'set-timer', timer: { type: 'work', run: runIdOf(task, 1) }, afterMs: 1_000 };

/** A mailbox whose disk writes when the test says so. Each input has the effects that are given here. */
function mailboxFor(...steps: (readonly Effect[])[]) {
  const seen: string[] = [];
  const writes: PromiseWithResolvers<void>[] = [];
  const core: Pick<Core, 'step'> = { step: () => steps.shift() ?? [] };
  const write = (records: readonly unknown[]): Promise<void> => {
    const writing = Promise.withResolvers<void>();
    writes.push(writing);
    seen.push(`writes ${records.length}`);
    return writing.promise;
  };
  const perform = (actions: readonly Effect[]): void =>
    void seen.push(...actions.map((one) => (one.type === 'send' ? one.message.type : one.type)));
  const onFatal = (error: unknown): void => void seen.push(String(error));
  const mailbox = new Mailbox({
    rateLimiter: new MemberRateLimiter(),
    core,
    store: { write },
    now: readClocks,
    perform,
    onFatal,
  });
  const step = async (): Promise<void> => {
    mailbox.put({ type: 'timer', timer: { type: 'tick' } });
    await new Promise(setImmediate);
  };
  return { seen, writes, step };
}

describe('while the disk writes', () => {
  it('heartbeats are sent, and everything else waits in its order', async () => {
    const stored = send({ type: 'stored', task });
    const { seen, writes, step } = mailboxFor([record, stored], [beat, nextBeat], [send({ type: 'leaving' }), record]);
    for (let count = 0; count < 3; count += 1) await step();
    expect(seen).toEqual(['writes 1', 'heartbeat', 'set-timer']);
    writes[0]?.resolve();
    await waitFor('the second write', () => writes.length === 2);
    expect(seen.slice(3)).toEqual(['stored', 'writes 1']);
    writes[1]?.resolve();
    await waitFor('the last message', () => seen.includes('leaving'));
  });

  it('a failed write ends the peer before anything that relies on it', async () => {
    const { seen, writes, step } = mailboxFor([record, send({ type: 'stored', task })]);
    await step();
    writes[0]?.reject(new Error('no space left'));
    await step();
    expect(seen).toEqual(['writes 1', 'Error: no space left']);
  });
});

/** In the time of the test, which may be virtual. */
const passed = (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));

it('of two PCs, one may take a second for each write to its disk: its agent is not taken for lost', () =>
  inTurnsOfTheLoop(async () => {
    const work = Promise.withResolvers<void>();
    await using mesh = new LocalMesh(work.promise);
    const slow = { ...(await mesh.pc('slow')), sync: () => passed(1_000) };
    // The other PC has a task already, so the slow one gets the next.
    const services = [await mesh.start(await mesh.pc('fast')), await mesh.start(slow)].map(({ service }) => service);
    const [fast] = services as [PeerService, PeerService];
    await waitFor('both are connected', () => fast.view().peers().length === 2);
    const ids: TaskId[] = [];
    for (const key of ['one', 'other']) {
      const reply = await fast.sendCommand({ type: 'submit', draft: { ...draft, key: promptKey(key) }, again: false });
      ids.push('task' in reply ? reply.task : task);
    }
    const attemptsOf = (id: TaskId) => fast.view().task(id)?.state.attempts ?? [];
    const underWay = () => ids.flatMap(attemptsOf).filter(({ endedAt }) => endedAt === null);
    // Both tasks may go to the fast PC first, which then refuses one.
    await waitFor('each has a task', () => new Set(underWay().map(({ worker }) => worker)).size === 2);
    const before = underWay();
    await passed(2 * defaultTiming.heartbeatTimeoutMs);
    expect(underWay()).toEqual(before);
    work.resolve();
    await waitFor('both have ended', () => ids.every((id) => fast.view().task(id)?.state.phase.name === 'failed'));
  }));
