import { PassThrough } from 'node:stream';
import type { ReadStream, WriteStream } from 'node:tty';
import { beforeAll, expect, it } from 'vitest';
import { initialState, reduceScreen, type ScreenInput } from '../../../src/cli/screen/model.ts';
import { type ScreenState, selectedTask } from '../../../src/cli/screen/state.ts';
import { StatusFeed } from '../../../src/cli/screen/status-feed.ts';
import { Terminal } from '../../../src/cli/screen/terminal/terminal.ts';
import { renderScreen } from '../../../src/cli/screen/view.ts';
import type { StatusJson } from '../../../src/peer/control/schemas/peer.ts';
import { waitFor } from '../../support/wait.ts';
import { changes, largeStatus, taskAt } from './feed.ts';

const [peers, tasks] = [200, 2_000];
const size = { columns: 80, rows: 24 };
const nowMs = Date.UTC(2026, 2, 4, 1);
let status: StatusJson;
beforeAll(() => {
  status = largeStatus(peers, tasks);
});

/** A terminal that counts what is written to it. */
class Counted {
  bytes = 0;
  rows = 0;
  readonly #terminal: Terminal;

  constructor() {
    const input = Object.assign(new PassThrough(), { setRawMode: () => {} }) as unknown as ReadStream;
    const write = (text: string): void => {
      this.bytes += Buffer.byteLength(text);
      // biome-ignore lint/suspicious/noControlCharactersInRegex: how the cursor is moved to the start of a row.
      this.rows += text.match(/\x1b\[\d+;1H/g)?.length ?? 0;
    };
    const output = { ...size, write } as unknown as WriteStream;
    this.#terminal = new Terminal(input, output, { hasColour: true, hasUnicode: true });
    this.#terminal.open();
  }

  /** What one more picture costs. */
  paint(state: ScreenState): { readonly bytes: number; readonly rows: number } {
    const before = { bytes: this.bytes, rows: this.rows };
    this.#terminal.paint(renderScreen(state));
    return { bytes: this.bytes - before.bytes, rows: this.rows - before.rows };
  }
}

it('200 peers and 2,000 tasks: 10,000 events cost few pictures and keep the selection', async () => {
  const count = 10_000;
  const last = taskAt(((count - 1) * 17) % tasks, Math.floor((count - 1) / tasks) + 1, peers);
  let state = initialState(status, size, nowMs);
  for (const key of ['G', 'k', 'k', 'k']) state = reduceScreen(state, { type: 'key', key });
  const selected = selectedTask(state)?.id;
  const terminal = new Counted();
  terminal.paint(state);
  let pictures = 0;
  const onInput = (input: ScreenInput): void => {
    state = reduceScreen(state, input);
    const { bytes, rows } = terminal.paint(state);
    pictures += 1;
    expect(rows).toBeLessThanOrEqual(size.rows);
    expect(bytes).toBeLessThan(8_000);
    expect(selectedTask(state)?.id).toBe(selected);
  };
  const feed = new StatusFeed(
    {
      events: async function* () {
        yield* changes(count, peers, tasks);
        await new Promise<never>(() => {});
      },
      status: async () => status,
      peers: async () => status,
      log: async () => ({ unavailable: 'none here' }),
    },
    onInput,
  );
  void feed.followEvents();
  await waitFor('the last event is shown', () => state.tasks.get(last.id)?.progress?.at === last.progress?.at);
  // At most one for each time that the screen gets to work, however slow the machine is.
  expect(pictures).toBeLessThan(count / 50);
});

it('asks again why tasks wait, because the load of the PCs changes without an event', async () => {
  const told: ScreenInput[] = [];
  const [first] = status.tasks;
  const waiting = { type: 'unreachable', unreachable: 2, electors: 3 } as const;
  const tasks = first === undefined ? [] : [{ ...first, waiting }];
  const feed = new StatusFeed(
    {
      events: async function* () {
        yield { event: 'hello', name: 'hello', data: {} } as never;
        await new Promise<never>(() => {});
      },
      status: async () => ({ ...status, tasks }),
      peers: async () => ({ ...status, peers: status.peers.map((peer) => ({ ...peer, running: peer.running + 1 })) }),
      log: async () => ({ unavailable: 'none here' }),
    },
    (input) => void told.push(input),
  );
  void feed.followEvents();
  void feed.poll();
  await waitFor('a second look', () => told.filter(({ type }) => type === 'status').length > 1);
});

it('a change out of sight writes nothing', () => {
  let state = initialState(status, size, nowMs);
  const terminal = new Counted();
  terminal.paint(state);
  const hidden = state.taskRows.findLast((row) => row.id !== null);
  const task = hidden?.id == null ? undefined : state.tasks.get(hidden.id);
  if (task === undefined) throw new Error('no tasks');
  state = reduceScreen(state, { type: 'tasks', tasks: [{ ...task, costUsd: 1 }] });
  expect(terminal.paint(state)).toEqual({ bytes: 0, rows: 0 });
});
