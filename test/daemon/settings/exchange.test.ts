import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { toChunks } from '../../../src/base/chunks.ts';
import { SettingsExchange } from '../../../src/daemon/settings/exchange.ts';
import type { PcRecord } from '../../../src/daemon/settings/records.ts';
import { maxDocumentBytes } from '../../../src/protocol/mesh/shared-settings.ts';
import { type PeerId, wallMs } from '../../../src/protocol/values/ids.ts';
import { Random } from '../../sim/random.ts';
import { peerIdOf } from '../../sim/world.ts';
import { sharing } from './documents.ts';

const [hourMs, dayMs] = [3_600_000, 86_400_000];
const signatureOf = (peer: PeerId, bytes: Uint8Array): Buffer =>
  createHash('sha256').update(peer).update(bytes).digest();

class Pc {
  readonly name: string;
  readonly id: PeerId;
  readonly disk = new Map<PeerId, PcRecord>();
  readonly warnings: string[] = [];
  /** Null while the PC is off. */
  exchange: SettingsExchange | null = null;
  meshId = 'mesh';
  clockOffsetMs = 0;
  command = 'none';

  constructor(name: string) {
    this.name = name;
    this.id = peerIdOf(name);
  }

  /** By the name of each PC whose settings apply here, its test command. */
  get applying(): Readonly<Record<string, unknown>> {
    const documents = this.exchange?.otherPcs ?? [];
    return Object.fromEntries(documents.map(({ name, settings }) => [name, settings.verify['acme/app']]));
  }
}

/** PCs with the real exchange, a virtual clock, and a network that delays and drops requests. */
class ExchangeWorld {
  readonly pcs: readonly Pc[];
  readonly removed = new Set<PeerId>();
  nowMs = 1_800_000_000_000;
  requestCount = 0;
  lossRate = 0;
  /** Replaces what a download of a document returns. */
  tamper = (payload: string): string => payload;
  onSave = (_pc: Pc, _record: PcRecord): void => {};
  readonly #random: Random;
  #openRequests = 0;

  constructor(names: readonly string[], seed = 1) {
    this.pcs = names.map((name) => new Pc(name));
    this.#random = new Random(seed);
  }

  async start(pc: Pc): Promise<void> {
    const ask = async <T>(to: PeerId, request: (other: SettingsExchange) => Promise<T>): Promise<T> => {
      this.requestCount += 1;
      this.#openRequests += 1;
      try {
        while (this.#random.chance(0.5)) await nextTurn();
        const other = this.pcs.find(({ id }) => id === to)?.exchange;
        if (!other || pc.exchange !== exchange || this.#random.chance(this.lossRate)) throw new Error('no link');
        return await request(other);
      } finally {
        this.#openRequests -= 1;
      }
    };
    const download = async (from: PeerId, name: string): Promise<string> => {
      const payload = await ask(from, async (other) =>
        String(await buffer((await other.onGet(pc.id, name)) ?? toChunks(''))),
      );
      // The answer takes a while too, so it may be outdated when it arrives.
      await ask(from, async () => (this.requestCount -= 1));
      return name === 'settings/index' ? payload : this.tamper(payload);
    };
    const exchange: SettingsExchange = new SettingsExchange(
      {
        identity: {
          peer: pc.id,
          sign: (bytes) => signatureOf(pc.id, bytes),
          verify: (peer, bytes, signature) => signatureOf(peer, bytes).equals(signature),
        },
        meshId: pc.meshId,
        store: {
          load: async () => [...pc.disk.values()],
          save: async (record) => {
            if (pc.exchange !== exchange) return;
            this.onSave(pc, record);
            pc.disk.set(record.peer, record);
          },
          remove: async (peer) => void pc.disk.delete(peer),
        },
        network: {
          put: (to, name, chunks) => ask(to, (other) => other.onPut(pc.id, name, chunks)),
          async *get(from, name) {
            yield Buffer.from(await download(from, name));
          },
        },
        neighbours: () => this.#neighboursOf(pc).map(({ id }) => id),
        isMember: (peer) => !this.removed.has(peer),
        now: () => wallMs(this.nowMs + pc.clockOffsetMs),
        log: (level, _event, fields) => void (level === 'warn' && pc.warnings.push(String(fields?.reason))),
      },
      [...pc.disk.values()],
    );
    pc.exchange = exchange;
    await this.edit(pc, pc.command);
    await Promise.all(this.#neighboursOf(pc).map(({ id }) => exchange.synchronize(id)));
  }

  async edit(pc: Pc, command: string): Promise<void> {
    pc.command = command;
    await pc.exchange?.publish(pc.name, sharing({ verify: { 'acme/app': command } }));
  }

  /** Lets the time pass, runs each PC's periodic job, and waits until no request is under way. */
  async settle(ms = 5_000): Promise<void> {
    this.nowMs += ms;
    for (const { exchange, name } of this.pcs) await exchange?.maintain(name);
    for (let idleTurns = 0; idleTurns < 3; idleTurns = this.#openRequests === 0 ? idleTurns + 1 : 0) await nextTurn();
  }

  #neighboursOf(pc: Pc): readonly Pc[] {
    const isLinked = ({ id, exchange }: Pc): boolean => exchange !== null && !this.removed.has(id);
    return this.removed.has(pc.id) ? [] : this.pcs.filter((other) => other !== pc && isLinked(other));
  }
}

async function startThree() {
  const world = new ExchangeWorld(['desktop', 'laptop', 'tower']);
  const [desktop, laptop, tower] = world.pcs as [Pc, Pc, Pc];
  desktop.command = 'make check';
  for (const pc of [desktop, laptop]) await world.start(pc);
  await world.settle();
  return { world, desktop, laptop, tower };
}

describe("a PC's settings", () => {
  it('reach a PC that is never on at the same time', async () => {
    const { world, desktop, tower } = await startThree();
    desktop.exchange = null;
    await world.start(tower);
    expect(tower.applying).toEqual({ desktop: 'make check', laptop: 'none' });
  });

  it('apply for 30 days from their signature, which a running PC renews', async () => {
    const { world, desktop, laptop } = await startThree();
    await world.settle(40 * dayMs);
    desktop.exchange = null;
    await world.settle(30 * dayMs - hourMs);
    expect(laptop.applying).toEqual({ desktop: 'make check' });
    await world.settle(hourMs);
    expect(laptop.applying).toEqual({});
  });

  it('end with its removal from the mesh', async () => {
    const { world, desktop, laptop } = await startThree();
    world.removed.add(desktop.id);
    await world.settle();
    expect([laptop.applying, laptop.disk.get(desktop.id)?.role]).toEqual([{}, 'outsider']);
  });

  it('are replaced even after its clock was set back', async () => {
    const { world, desktop, laptop } = await startThree();
    desktop.clockOffsetMs = -dayMs;
    await world.edit(desktop, 'make test');
    await world.settle();
    expect(laptop.applying).toEqual({ desktop: 'make test' });
  });

  it('cost an idle mesh of three no more than eight requests a day for each PC', async () => {
    const { world, tower } = await startThree();
    await world.start(tower);
    await world.settle();
    world.requestCount = 0;
    for (let hour = 0; hour < 10 * 24; hour += 1) await world.settle(hourMs);
    expect(world.requestCount / 10 / 3).toBeLessThanOrEqual(8);
  });
});

describe('a document that is refused', () => {
  it.each<[string, (payload: string) => string]>([
    ['larger than 4 MiB', (payload) => payload + ' '.repeat(maxDocumentBytes)],
    ['malformed', (payload) => payload.slice(0, -9)],
    ['not signed for this mesh', (payload) => payload.replace('make test', 'true')],
  ])('because it is %s leaves the earlier one, with a message', async (problem, tamper) => {
    const { world, desktop, laptop } = await startThree();
    world.tamper = tamper;
    await world.edit(desktop, 'make test');
    await world.settle();
    expect(laptop.applying).toEqual({ desktop: 'make check' });
    expect(laptop.warnings).toEqual([
      `the new settings of the PC desktop are ${problem}, so its earlier settings still apply`,
    ]);
  });

  it('may be one from another mesh', async () => {
    const { world, laptop, tower } = await startThree();
    tower.meshId = 'other';
    await world.start(tower);
    await world.settle();
    expect(laptop.applying).toEqual({ desktop: 'make check' });
  });

  it('is not signed if it is too large, unlike one with 150 specialists of 15 KiB', async () => {
    const { world, desktop, laptop } = await startThree();
    const withSpecialists = (count: number) => {
      const specialist = { file: 'word\n'.repeat(3_000), model: null, modifiedAt: 1 };
      return sharing({
        specialists: Array.from({ length: count }, (_, index) => ({ ...specialist, name: `s${index}` })),
      });
    };
    await desktop.exchange?.publish('desktop', withSpecialists(150));
    await expect(desktop.exchange?.publish('desktop', withSpecialists(300))).rejects.toThrow('larger than 4 MiB');
    await world.settle(dayMs);
    expect(laptop.exchange?.otherPcs[0]?.settings.specialists).toHaveLength(150);
  });
});

it.each(Array.from({ length: 40 }, (_, index) => index + 1))(
  'no PC applies an older document after a newer one, and all agree in the end (seed %i)',
  async (seed) => {
    const random = new Random(seed).fork('events');
    const world = new ExchangeWorld(['a', 'b', 'c', 'd', 'e'], seed);
    const [first, second] = world.pcs as [Pc, Pc];
    const steppedBack: string[] = [];
    world.onSave = ({ name, disk }, { peer, document }) => {
      if ((document?.sequence ?? 0) < (disk.get(peer)?.document?.sequence ?? 0)) steppedBack.push(`${name} stores`);
    };
    const newestEdits = new Map<string, number>();
    world.lossRate = 0.1;
    for (let step = 1; step <= 80; step += 1) {
      const pc = random.pick(world.pcs);
      const event = random.weighted({ start: 6, stop: 2, edit: 8, removal: 0.3, pause: 3 });
      // The first two PCs are never on together.
      const rival = pc === first ? second : pc === second ? first : null;
      if (event === 'start' && rival !== null) rival.exchange = null;
      if (event === 'start') await world.start(pc);
      if (event === 'stop') pc.exchange = null;
      if (event === 'edit') await world.edit(pc, String(step));
      if (event === 'removal' && world.pcs.indexOf(pc) > 2) world.removed.add(pc.id);
      if (event === 'pause') await world.settle(random.whole(1, 48) * hourMs);
      world.nowMs += 1;
      for (const { name, applying } of world.pcs)
        for (const [author, command] of Object.entries(applying)) {
          const edit = Number(command) || 0;
          if (edit < (newestEdits.get(`${name} ${author}`) ?? 0)) steppedBack.push(`${name} applies`);
          newestEdits.set(`${name} ${author}`, edit);
        }
    }
    expect(steppedBack).toEqual([]);

    world.lossRate = 0;
    const [relay, ...others] = [world.pcs[2] as Pc, ...world.pcs.toSpliced(2, 1)];
    const members = others.filter(({ id }) => !world.removed.has(id));
    for (const pc of world.pcs) pc.exchange = null;
    await world.start(relay);
    for (const round of ['tell', 'hear'])
      for (const pc of members) {
        await world.start(pc);
        await world.settle();
        const authors = [relay, ...members].filter((one) => one !== pc);
        if (round === 'hear')
          expect(pc.applying).toEqual(Object.fromEntries(authors.map(({ name, command }) => [name, command])));
        pc.exchange = null;
      }
  },
);
