import { type ChildProcess, fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { lowMemorySettings } from '../../src/daemon/updater/re-exec.ts';
import { Limits } from '../../src/protocol/values/limits.ts';
import { runCli } from '../support/cli.ts';
import { freePort } from '../support/network/free-port.ts';
import { waitFor } from '../support/wait.ts';
import type { FromSoakPeer, SoakPeerOptions, ToSoakPeer, Usage } from './peer.ts';

const perRestart = 100;
const perReplacement = 1_000;
/** Until its tasks and tombstones have reached their limits, a peer grows by design. From here on, it must not. */
const first = perReplacement * Math.ceil((Limits.endedTasks + Limits.tombstones) / perReplacement);
/** A year in small: as many tasks, restarts and new PCs as a busy mesh has in a year. The end must come after `first`. */
const tasks = Math.max(Number(process.env.YEAR_TASKS ?? 10_000), first + perReplacement);
/** The last measurement is compared with each of the others. */
const measuredAfter = [perReplacement, first, tasks];
/** By then, a peer has pruned what it does not keep. */
const settledMs = 70_000;
/** Applies to each figure of `mostGrowth` from the first measurement on, so it includes the growth by design. */
const mostTotalGrowth = 1.2;
/** Applies from `first` on. A leak shows first in the live objects. */
const mostGrowth = { heapMb: 1.03, diskMb: 1.2, descriptors: 1.1, statusKb: 1.2 };
/**
 * The resident memory has no ratio, because it can grow without a leak when the allocator's heap fragments. A user
 * notices only what is missing for other programs, and this is 3 % of a laptop with 8 GB.
 */
const mostMemoryMb = 250;
/** Even a slow PC is through a year in small by then. */
const limitMs = 12 * 3_600_000;

/** One PC. Its peer can be restarted, and the PC itself replaced. */
class Pc {
  readonly #options: Omit<SoakPeerOptions, 'home'>;
  readonly #folder: string;
  #number = 0;
  #child: ChildProcess | null = null;
  #last: Partial<Record<FromSoakPeer['type'], FromSoakPeer>> = {};

  constructor(options: Omit<SoakPeerOptions, 'home'>, folder: string) {
    this.#options = options;
    this.#folder = folder;
  }

  get home(): string {
    return join(this.#folder, `${this.#options.name}-${this.#number}`);
  }

  async start(): Promise<void> {
    const options: SoakPeerOptions = { ...this.#options, home: this.home };
    const program = fileURLToPath(new URL('peer.ts', import.meta.url));
    const child = fork(program, [JSON.stringify(options)], {
      execArgv: [lowMemorySettings.nodeOption],
      env: { ...process.env, ...lowMemorySettings.env },
    });
    this.#last = {};
    child.on('message', (message: FromSoakPeer) => {
      this.#last[message.type] = message;
    });
    this.#child = child;
    await this.#heard('peers');
  }

  async isConnectedTo(count: number): Promise<void> {
    await waitFor(`${this.#options.name} is connected`, () => {
      const { peers } = this.#last;
      return peers?.type === 'peers' && peers.count === count + 1;
    });
  }

  async ask<Type extends 'worked' | 'usage'>(message: ToSoakPeer, answer: Type) {
    delete this.#last[answer];
    this.#child?.send(message);
    return this.#heard(answer);
  }

  async #heard<Type extends FromSoakPeer['type']>(type: Type): Promise<Extract<FromSoakPeer, { type: Type }>> {
    return waitFor(`${this.#options.name} says ${type}`, () => {
      if (this.#child?.exitCode != null || this.#child?.signalCode != null)
        throw new Error(`${this.#options.name} has ended`);
      return this.#last[type] as Extract<FromSoakPeer, { type: Type }> | undefined;
    });
  }

  async stop(how: 'goodbye' | 'kill'): Promise<void> {
    const child = this.#child;
    if (child === null || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, 'exit');
    if (how === 'goodbye') child.send({ type: 'stop' } satisfies ToSoakPeer);
    else child.kill('SIGKILL');
    await ended;
  }

  /** The PC is gone for good, and another one takes its place. */
  async replace(): Promise<void> {
    await this.stop('kill');
    rmSync(this.home, { recursive: true });
    this.#number += 1;
    await this.start();
  }
}

/** The size of what `peer status` must fetch and show. Its time would depend on what else the machine is doing. */
async function statusKbOf(home: string): Promise<number> {
  const { code, stdout, stderr } = await runCli(['status', '--json'], { PEER_HOME: home });
  expect(code, stderr).toBe(0);
  return Buffer.byteLength(stdout) / 1_000;
}

/** What a peer needs. */
async function figuresOf(pc: Pc): Promise<Usage & { readonly statusKb: number }> {
  await delay(settledMs);
  const { type: _, ...usage } = await pc.ask({ type: 'usage' }, 'usage');
  return { ...usage, statusKb: await statusKbOf(pc.home) };
}

const rounded = (figures: object): string =>
  Object.entries(figures)
    .map(([name, value]) => `${name} ${Number(value).toFixed(1)}`)
    .join(', ');

it(
  `after ${tasks} tasks, a peer keeps no more than after the first ${first}, and fits into ${mostMemoryMb} MB`,
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'year-'));
    const meshKeyHex = randomBytes(32).toString('hex');
    const ports = [await freePort(), await freePort(), await freePort()];
    const pcs = ports.map((port, index) => {
      const others = ports.filter((one) => one !== port);
      return new Pc({ name: `pc-${index + 1}`, port, others, meshKeyHex }, folder);
    });
    const [old, ...changing] = pcs as [Pc, ...Pc[]];
    const connected = (): Promise<unknown> => Promise.all(pcs.map((pc) => pc.isConnectedTo(pcs.length - 1)));
    try {
      await Promise.all(pcs.map((pc) => pc.start()));
      await connected();
      const figures: Awaited<ReturnType<typeof figuresOf>>[] = [];
      const begun = performance.now();
      for (let done = 0; done < tasks; done += perRestart) {
        const keys = Array.from({ length: perRestart }, (_, index) => `${done + index}`);
        await old.ask({ type: 'work', keys }, 'worked');
        const count = done + perRestart;
        if (measuredAfter.includes(count)) {
          figures.push(await figuresOf(old));
          console.log(
            `${count} tasks, ${Math.round((performance.now() - begun) / 1_000)} s: ${rounded(figures.at(-1) ?? {})}`,
          );
        }
        // The first PC is never restarted: what it collects adds up.
        const pc = changing[(count / perRestart) % changing.length] as Pc;
        if (count % perReplacement === 0) await pc.replace();
        else {
          await pc.stop((count / perRestart) % 4 < 2 ? 'goodbye' : 'kill');
          await pc.start();
        }
        await connected();
      }
      const [early, full, late] = figures;
      expect.soft(late?.memoryMb, 'memoryMb').toBeLessThanOrEqual(mostMemoryMb);
      for (const name of Object.keys(mostGrowth) as (keyof typeof mostGrowth)[]) {
        expect.soft(late?.[name], `${name} in total`).toBeLessThanOrEqual((early?.[name] ?? 0) * mostTotalGrowth);
        expect.soft(late?.[name], name).toBeLessThanOrEqual((full?.[name] ?? 0) * mostGrowth[name]);
      }
    } finally {
      await Promise.all(pcs.map((pc) => pc.stop('kill')));
      rmSync(folder, { recursive: true, force: true });
    }
  },
  limitMs,
);
