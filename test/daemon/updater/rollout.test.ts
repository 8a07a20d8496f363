// @module-tag slow

import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { hashFile } from '../../../src/base/files/inspect.ts';
import { cliPath } from '../../../src/daemon/updater/cli-path.ts';
import { addVersion, type PackageVersion, tarballPathOf } from '../../../src/daemon/updater/package.ts';
import { Rollout } from '../../../src/daemon/updater/rollout.ts';
import { isStaleManifest, signManifest } from '../../../src/daemon/updater/update-manifest.ts';
import { buildIdOf, readVersionChoice, writeVersionChoice } from '../../../src/daemon/updater/version-choice.ts';
import type { Log } from '../../../src/peer/driver.ts';
import { type Home, locateHome } from '../../../src/peer/home/home.ts';
import { createSignatureVerifier, createTemporaryIdentity, type Identity } from '../../../src/peer/home/identity.ts';
import { type Network, RefusedError } from '../../../src/peer/network/network.ts';
import type { PeerService } from '../../../src/peer/service.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';
import { packAs } from '../../support/programs/packages.ts';
import { waitFor } from '../../support/wait.ts';

const folder = mkdtempSync(join(tmpdir(), 'rollout-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const installed = buildIdOf(cliPath);
const { version } = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'));

/** Unpacked once, because that takes a while. */
let program: PackageVersion;
const first = locateHome({ PEER_HOME: join(folder, 'first') });
beforeAll(async () => {
  program = await addVersion(first, await packAs(folder, '9.0.0'), readVersionChoice(first, installed));
});

let pcs: Pc[];
/** How many PCs were away at the same time, at most. */
let mostAway: number;
/** How often one PC has asked another for its state. */
let polls: number;
beforeEach(() => {
  pcs = [];
  mostAway = 0;
  polls = 0;
});

/** A PC of a mesh in this process. To start again takes it a moment, and then the new program stays or not. */
class Pc {
  readonly home: Home;
  readonly identity: Identity;
  /** Of the first release: it refuses every file that is not saved work. */
  readonly isOld: boolean;
  readonly canStart: boolean;
  readonly logged: unknown[] = [];
  isUp = true;
  isRemoved = false;
  /** It is connected, but every transfer to it breaks. */
  isFlaky = false;
  /** It does not come back from its change. */
  dies = false;
  soakMs = 0;
  rollout: Rollout | null = null;
  #end = (): void => {};

  private constructor(identity: Identity, { isOld = false, canStart = true }: { isOld?: boolean; canStart?: boolean }) {
    this.identity = identity;
    this.isOld = isOld;
    this.canStart = canStart;
    this.home = locateHome({ PEER_HOME: join(folder, identity.peer) });
    mkdirSync(this.home.folder);
  }

  static async add(kind: { isOld?: boolean; canStart?: boolean } = {}): Promise<Pc> {
    const pc = new Pc(await createTemporaryIdentity(), kind);
    pcs.push(pc);
    onTestFinished(() => pc.stop());
    return pc;
  }

  async start(): Promise<void> {
    this.isUp = true;
    if (this.isOld) return;
    const parts = { identity: { ...this.identity, verify: createSignatureVerifier() }, network: this.#network() };
    const log: Log = (_level, _event, { reason }) => void this.logged.push(reason);
    this.rollout = new Rollout({ ...parts, home: this.home, log, timing: { intervalMs: 100, soakMs: this.soakMs } });
    // Others may be connected before it has begun.
    for (const other of pcs) if (other !== this) other.met(this.identity.peer);
    await new Promise(setImmediate);
    this.#end = this.rollout.start(this.#service(), () => this.#restart());
  }

  stop(): void {
    this.#end();
    this.isUp = false;
  }

  #listener: Parameters<PeerService['subscribe']>[0] = () => {};
  met(peer: PeerId): void {
    if (this.isUp) this.#listener({ type: 'peer-up', peer, name: peer });
  }

  get runs(): string | null {
    return readVersionChoice(this.home, installed).current;
  }

  #restart(): void {
    this.stop();
    mostAway = Math.max(mostAway, pcs.filter(({ isUp }) => !isUp).length);
    if (this.dies) return;
    setTimeout(() => {
      const { trial, ...choice } = readVersionChoice(this.home, installed);
      const tried = trial?.program ?? null;
      writeVersionChoice(this.home, {
        ...choice,
        trial: null,
        ...(this.canStart ? { current: tried } : { failed: tried }),
      });
      void this.start();
    }, 500);
  }

  #network(): Pick<Network, 'put' | 'get'> {
    const self = this.identity.peer;
    const reached = (to: PeerId): Rollout => {
      const pc = pcs.find(({ identity }) => identity.peer === to);
      if (!this.isUp || pc?.isUp !== true || pc.isFlaky) throw new Error('the stream was cut');
      if (pc.rollout === null) throw new RefusedError('not here');
      return pc.rollout;
    };
    return {
      put: async (to, name, chunks) => {
        return reached(to).onPut(self, name, chunks);
      },
      async *get(from, name) {
        if (name === 'program/state') polls += 1;
        const found = await reached(from).onGet(self, name);
        if (found === null) throw new RefusedError('not here');
        yield* found;
      },
    };
  }

  #service(): PeerService {
    const peers = () =>
      pcs.map(({ identity, isUp }) => ({ self: identity === this.identity, connected: isUp, advert: identity }));
    const members = () => pcs.map(({ identity, isRemoved }) => ({ peer: identity.peer, isMember: !isRemoved }));
    const subscribe = (listener: typeof this.met): (() => void) => {
      this.#listener = listener as never;
      return () => {};
    };
    return { view: () => ({ peers, members }), subscribe } as unknown as PeerService;
  }
}

/** A person confirms the program on this PC, where it is already. */
async function order({ home, rollout }: Pc): Promise<void> {
  cpSync(first.programs, home.programs, { recursive: true });
  await rollout?.issueManifest(program.hash, program.version);
}

/** Lets the PCs that wait try several times to get their turn. */
async function severalRounds(): Promise<void> {
  const before = polls;
  await waitFor('several rounds', () => polls >= before + 12);
}

async function started(count: number): Promise<[Pc, Pc, Pc]> {
  for (let added = 0; added < count; added += 1) await Pc.add();
  for (const pc of pcs) await pc.start();
  return pcs as [Pc, Pc, Pc];
}

it('brings all PCs to the program, one after the other, and those that were off when they are back', async () => {
  const [one, , , late] = [await Pc.add(), await Pc.add(), await Pc.add(), await Pc.add()];
  const old = await Pc.add({ isOld: true });
  for (const pc of pcs) if (pc !== late) await pc.start();
  late.isUp = false;
  await order(one);
  const isDone = (pc: Pc): boolean => pc.isUp && pc.runs === program.hash;
  await waitFor('all that are on have it', () => pcs.every((pc) => pc === late || pc === old || isDone(pc)));
  // The one that is off counts.
  expect(mostAway).toBe(2);
  await late.start();
  await waitFor('the last one follows', () => isDone(late));
  // All the others have told it the order at the same time.
  expect(late.logged.filter((reason) => reason === 'all PCs are to run version 9.0.0')).toHaveLength(1);
  expect(await one.rollout?.pollProgress()).toEqual(
    new Map(pcs.map((pc) => [pc.identity.peer, pc === old ? null : 'updated'])),
  );
});

it('knows at once which PCs take part, even if this one has the program already', async () => {
  const [one, , old] = [await Pc.add(), await Pc.add(), await Pc.add({ isOld: true })];
  for (const pc of pcs) await pc.start();
  writeVersionChoice(one.home, { ...readVersionChoice(one.home, installed), current: program.hash });
  await order(one);
  const states = [...((await one.rollout?.pollProgress()) ?? [])];
  expect(states.filter(([, state]) => state === null)).toEqual([[old.identity.peer, null]]);
});

it('stops at the first PC on which the program does not start', async () => {
  const all = [await Pc.add({ canStart: false }), await Pc.add({ canStart: false }), await Pc.add({ canStart: false })];
  for (const pc of all) await pc.start();
  await order(all[0] as Pc);
  const states = async () => [...((await all[0]?.rollout?.pollProgress()) ?? new Map()).values()];
  await waitFor('one has tried', async () => (await states()).includes('failed'), states);
  await severalRounds();
  expect((await states()).toSorted()).toEqual(['failed', 'waiting', 'waiting']);
});

it('follows the last order of a person, even if the clock of the PC of an earlier one was ahead', async () => {
  const [ahead, other] = [await Pc.add(), await Pc.add()];
  for (const pc of pcs) await pc.start();
  vi.spyOn(Date, 'now').mockReturnValueOnce(Date.now() + 5 * 60_000);
  onTestFinished(() => void vi.restoreAllMocks());
  await ahead.rollout?.issueManifest('0'.repeat(64), '8.0.0');
  await order(other);
  for (const { identity, rollout } of pcs) {
    const state = await rollout?.onGet(identity.peer, 'program/state');
    expect(JSON.parse(await text(state ?? Readable.from([])))).toMatchObject({ hash: program.hash });
  }
});

it('follows only an order that a member of the mesh has signed', async () => {
  const [one, two] = [await Pc.add(), await Pc.add()];
  for (const pc of pcs) await pc.start();
  const send = (text: string) =>
    two.rollout?.onPut(
      one.identity.peer,
      'program/order',
      (async function* () {
        yield Buffer.from(text);
      })(),
    );
  const stranger = await createTemporaryIdentity();
  const wanted = { hash: program.hash, version: '9.0.0', at: Date.now() };
  const signed = signManifest({ ...wanted, by: one.identity.peer }, one.identity.sign);
  for (const forged of [
    signManifest({ ...wanted, by: stranger.peer }, stranger.sign),
    signManifest({ ...wanted, by: one.identity.peer }, stranger.sign),
    { ...signed, hash: '0'.repeat(64) },
  ]) {
    await expect(send(JSON.stringify(forged))).rejects.toThrow('no member has signed this');
  }
  expect(await two.rollout?.onGet(one.identity.peer, 'program/state')).toBe(null);
  await send(JSON.stringify(signed));
  expect(await two.rollout?.onGet(one.identity.peer, 'program/state')).not.toBe(null);
});

it('no PC follows one that never comes back, not even after its own restart', async () => {
  const [one] = await started(3);
  for (const pc of pcs) pc.dies = true;
  await order(one);
  const dead = await waitFor('one changes', () => pcs.find(({ isUp }) => !isUp));
  const others = pcs.filter((pc) => pc !== dead);
  for (const pc of others) {
    cpSync(join(first.programs, program.hash), join(pc.home.programs, program.hash), { recursive: true });
    pc.stop();
    await pc.start();
  }
  await severalRounds();
  expect(others.map(({ isUp }) => isUp)).toEqual([true, true]);
  expect((await others[0]?.rollout?.pollProgress())?.get(dead.identity.peer)).toBe('updating');
});

it('no PC follows while the first one has not proved the version', async () => {
  for (let added = 0; added < 2; added += 1) (await Pc.add()).soakMs = Number.POSITIVE_INFINITY;
  const [one] = await started(0);
  await order(one);
  await waitFor('one has changed', () => pcs.some((pc) => pc.isUp && pc.runs !== null));
  await severalRounds();
  expect(pcs.filter(({ runs }) => runs !== null)).toHaveLength(1);
});

it('an error while asking a PC is not its consent', async () => {
  const [one, two] = await started(2);
  two.isFlaky = true;
  await order(one);
  await severalRounds();
  expect(mostAway).toBe(0);
  expect((await one.rollout?.pollProgress())?.get(two.identity.peer)).toBe('waiting');
});

it('the order of a removed PC is void', async () => {
  const [laptop, desk] = await started(2);
  await order(laptop);
  await waitFor('both have it', () => pcs.every((pc) => pc.isUp && pc.runs === program.hash));
  laptop.stop();
  laptop.isRemoved = true;
  const office = await Pc.add();
  await office.start();
  expect(desk.rollout?.versionIssuedBy(laptop.identity.peer)).toBe('9.0.0');
  expect(await desk.rollout?.onGet(office.identity.peer, `program/${program.hash}`)).toBe(null);
  expect(await office.rollout?.onGet(desk.identity.peer, 'program/state')).toBe(null);
});

it.each([
  ['0.0.9', true],
  [version, true],
  ['10.0.0', false],
])('an order for version %s from before a PC joined is outdated there: %s', async (ordered, expected) => {
  const { home, identity } = await Pc.add();
  const signed = (at: number) =>
    signManifest({ hash: program.hash, version: ordered, at, by: identity.peer }, identity.sign);
  writeFileSync(home.identity, '');
  expect(isStaleManifest(signed(Date.now() - 1_000), home, null)).toBe(expected);
  // A person may go back on purpose.
  expect(isStaleManifest(signed(Date.now() + 1_000), home, null)).toBe(false);
});

it('a PC that cannot unpack the package says why, and counts as failed', async () => {
  const [one, two] = await started(2);
  const hash = await hashFile(import.meta.filename);
  cpSync(import.meta.filename, tarballPathOf(one.home, hash));
  writeVersionChoice(one.home, { ...readVersionChoice(one.home, installed), current: hash });
  await one.rollout?.issueManifest(hash, '9.0.0');
  await waitFor('it has failed', async () => (await one.rollout?.pollProgress())?.get(two.identity.peer) === 'failed');
  expect(two.logged.at(-1)).toMatch(/^this PC cannot change to version 9\.0\.0: this is not a package/);
});

it.each(['0.2.0', '0.12.9'])('refuses version %s, which could misread the store', async (version) => {
  const source = join(folder, version);
  mkdirSync(join(source, 'package'), { recursive: true });
  writeFileSync(join(source, 'package', 'package.json'), JSON.stringify({ name: 'issue-mesh', version }));
  execFileSync('tar', ['-czf', 'package.tgz', 'package'], { cwd: source });
  const adding = addVersion(first, join(source, 'package.tgz'), readVersionChoice(first, installed));
  await expect(adding).rejects.toThrow('use a package of 0.14.0 or later');
});
