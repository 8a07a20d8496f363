import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { CheckpointFolder } from '../../../src/peer/checkpoints/folder.ts';
import { CheckpointTransfers } from '../../../src/peer/checkpoints/transfers.ts';
import type { BlobId, PeerId, TaskId } from '../../../src/protocol/values/ids.ts';
import { waitFor } from '../../support/wait.ts';

const task = 'a'.repeat(64) as TaskId;
const [alpha, beta, gamma] = ['alpha', 'beta', 'gamma'] as unknown as readonly [PeerId, PeerId, PeerId];
const stranger = 'mallory' as PeerId;
const blob = createHash('sha256').update('work').digest('hex') as BlobId;
const { signal } = new AbortController();

let home = '';
let open: Set<TaskId>;
let all: Map<PeerId, CheckpointTransfers>;
/** Peers that do not answer until they are released. */
let stuck: Map<PeerId, Promise<void>>;
let asked: Set<PeerId>;

/** Three peers, each with its own folder, connected by direct calls instead of a network. */
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'copies-'));
  open = new Set([task]);
  stuck = new Map();
  asked = new Set();
  all = new Map(
    [alpha, beta, gamma].map((self) => {
      const network = {
        put: async (to: PeerId, name: string, chunks: AsyncIterable<Uint8Array>) => {
          asked.add(to);
          await stuck.get(to);
          await copiesOf(to).onPut(self, name, chunks);
        },
        async *get(from: PeerId, name: string) {
          await stuck.get(from);
          const found = await copiesOf(from).onGet(name);
          if (found === null) throw new Error('not here');
          yield* found;
        },
      };
      const folder = new CheckpointFolder(join(home, self));
      const isKept = (id: TaskId): boolean => open.has(id);
      const takes = async (id: TaskId, _: BlobId, from: PeerId): Promise<boolean> => isKept(id) && from !== stranger;
      return [
        self,
        new CheckpointTransfers({
          self,
          folder,
          network,
          isNeeded: isKept,
          findCommitted: () => undefined,
          shouldAccept: takes,
          log: () => {},
        }),
      ];
    }),
  );
});
afterEach(() => rmSync(home, { recursive: true }));

function copiesOf(peer: PeerId): CheckpointTransfers {
  const copies = all.get(peer);
  if (copies === undefined) throw new Error('not connected');
  return copies;
}

async function keepAt(peer: PeerId): Promise<void> {
  const file = join(home, 'made');
  writeFileSync(file, 'work');
  await copiesOf(peer).store(task, file);
}

async function replicated(from: PeerId, to: readonly PeerId[]): Promise<readonly unknown[]> {
  const told: unknown[] = [];
  await copiesOf(from).replicate(task, blob, to, (holders, isLast) => told.push([...holders, isLast]));
  return told;
}
const hasAt = (peer: PeerId): boolean => existsSync(join(home, peer, 'checkpoints', task, blob));

describe('copies of a checkpoint', () => {
  it('go to all peers in the list, and each peer that has one is reported, including this one', async () => {
    await keepAt(alpha);
    const told = await replicated(alpha, [alpha, beta, gamma]);
    expect(told).toHaveLength(3);
    expect(told.at(-1)).toEqual([alpha, beta, gamma, true]);
    expect([beta, gamma].map(hasAt)).toEqual([true, true]);
    expect((await replicated(alpha, [beta])).at(-1)).toEqual([beta, true]);
  });

  it('replace a damaged one', async () => {
    await keepAt(alpha);
    await replicated(alpha, [beta]);
    writeFileSync(join(home, alpha, 'checkpoints', task, blob), 'wo');
    const path = await copiesOf(alpha).fetch(task, blob, [alpha, beta], signal);
    expect(readFileSync(path, 'utf8')).toBe('work');
  });

  it('are not made if this peer does not have the checkpoint', async () => {
    expect(await replicated(alpha, [alpha, beta])).toEqual([[true]]);
  });

  it('are not reported for a peer that is unreachable or does not know the task', async () => {
    await keepAt(alpha);
    all.delete(gamma);
    expect((await replicated(alpha, [beta, gamma])).at(-1)).toEqual([beta, true]);
    open.delete(task);
    expect((await replicated(alpha, [beta])).at(-1)).toEqual([true]);
  });

  it('are opened only when they are read, so that the reader gets any error', async () => {
    await keepAt(alpha);
    const given = await copiesOf(alpha).onGet(`${task}/${blob}`);
    await copiesOf(alpha).remove(task);
    await new Promise((resolve) => setTimeout(resolve, 20));
    await expect(given?.[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('go to a slow peer one at a time', async () => {
    await keepAt(alpha);
    const { promise, resolve } = Promise.withResolvers<void>();
    stuck.set(beta, promise);
    const first = replicated(alpha, [beta]);
    await waitFor('beta is being given its copy', () => asked.has(beta));
    expect(await replicated(alpha, [beta, gamma])).toEqual([
      [gamma, false],
      [gamma, true],
    ]);
    resolve();
    expect((await first).at(-1)).toEqual([beta, true]);
  });

  it('that arrive while their task ends are not kept', async () => {
    await keepAt(alpha);
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      yield Buffer.from('wo');
      open.delete(task);
      yield Buffer.from('rk');
    };
    await copiesOf(beta).onPut(alpha, `${task}/${blob}`, chunks());
    expect(hasAt(beta)).toBe(false);
  });

  it('are refused from a peer that has nothing to do with the task', async () => {
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      yield Buffer.from('work');
    };
    await expect(copiesOf(beta).onPut(stranger, `${task}/${blob}`, chunks())).rejects.toThrow('not wanted here');
    expect(hasAt(beta)).toBe(false);
  });

  it.each(['', 'x/y', `${task}`, `${task}/../${blob}`, `../${task}/${blob}`, `${task}/${blob}/x`])(
    'with the name `%s` are neither accepted nor sent',
    async (name) => {
      const chunks = (async function* (): AsyncGenerator<Uint8Array> {})();
      await expect(copiesOf(beta).onPut(alpha, name, chunks)).rejects.toThrow('not wanted here');
      expect(await copiesOf(beta).onGet(name)).toBeNull();
    },
  );
});

describe('fetching a checkpoint', () => {
  it('uses the local file, or that of the first holder that has it, and keeps it', async () => {
    await keepAt(gamma);
    const path = await copiesOf(alpha).fetch(task, blob, [alpha, beta, gamma], signal);
    expect(readFileSync(path, 'utf8')).toBe('work');
    all.delete(gamma);
    expect(await copiesOf(alpha).fetch(task, blob, [], signal)).toBe(path);
  });

  it('fails if no peer has it', async () => {
    await expect(copiesOf(alpha).fetch(task, blob, [beta, gamma], signal)).rejects.toMatchObject({ code: 'nowhere' });
  });

  it('stops waiting when it is aborted', async () => {
    stuck.set(beta, new Promise(() => {}));
    const abort = new AbortController();
    const fetching = copiesOf(alpha).fetch(task, blob, [beta, gamma], abort.signal);
    setTimeout(() => abort.abort(new Error('stopped')), 20);
    await expect(fetching).rejects.toThrow('stopped');
  });
});
