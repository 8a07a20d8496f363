import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import manifest from '../../../package.json' with { type: 'json' };
import { Core } from '../../../src/peer/core/core.ts';
import type { ReceivedGossip } from '../../../src/peer/core/step/io.ts';
import type { StoredRegister } from '../../../src/peer/core/step/stored.ts';
import type { AgentReport } from '../../../src/protocol/agent.ts';
import { decodeGossip, decodeHello } from '../../../src/protocol/codec.ts';
import type { Hello } from '../../../src/protocol/mesh/hello.ts';
import type { Gossip } from '../../../src/protocol/messages.ts';
import { type SignedRecord, type Task, verifyTask } from '../../../src/protocol/record.ts';
import type { TaskState } from '../../../src/protocol/state.ts';
import { decodeCbor, encodeCbor } from '../../../src/protocol/values/cbor.ts';
import type { TaskId } from '../../../src/protocol/values/ids.ts';
import { decodeFrame, frameDecoderOf } from '../../support/network/frames.ts';
import type { Release } from '../../support/programs/releases.ts';
import { aboutNow, type Incoming, openedMembers } from '../network/opened.ts';
import type { Outgoing } from '../observers/records.ts';

/** A version of the product: its core, and what it reads and writes. */
export interface Program {
  readonly version: string;
  readonly Core: typeof Core;
  readonly toBytes: (value: unknown) => Uint8Array;
  readonly decodeFrame: typeof decodeFrame;
  readonly decodeGossip: typeof decodeGossip;
  readonly decodeHello: typeof decodeHello;
  readonly openTask: typeof verifyTask;
  /** What it makes of an agent's report. */
  readonly report?: (report: AgentReport) => AgentReport;
}

export const today: Program = {
  version: manifest.version,
  Core,
  toBytes: encodeCbor,
  decodeFrame,
  decodeGossip,
  decodeHello,
  openTask: verifyTask,
};

type Version = Release | 'later';

const loaded = new Map<Version, Program>();

/** Must be called before a run with this version. @throws if this clone lacks the released one. */
export async function load(version: Version | undefined): Promise<void> {
  if (version === undefined) return;
  loaded.set(version, version === 'later' ? later : await released(version));
}

export function programOf(version: Version): Program {
  const program = loaded.get(version);
  if (program === undefined) throw new Error(`the ${version} version is not loaded`);
  return program;
}

const releasedModules = ['peer/core/core.ts', 'protocol/codec.ts', 'protocol/record.ts', 'protocol/values/cbor.ts'];

async function released(release: Release): Promise<Program> {
  const { releasedFolder, whyNotReleased } = await import('../../support/programs/other-programs.ts');
  if (whyNotReleased !== null) throw new Error(whyNotReleased);
  const parts = releasedModules.map((file) => import(pathToFileURL(join(releasedFolder(release), 'src', file)).href));
  const exports = Object.assign({}, ...(await Promise.all(parts)));
  // Only a release's own encoder recognizes its placeholders for newer values, and forwards the originals.
  return {
    ...exports,
    version: release,
    decodeFrame: frameDecoderOf(exports),
    openTask: exports.verifyTask,
    toBytes: exports.encodeCbor,
  };
}

type Fields = Readonly<Record<string, unknown>>;

/** Its agents' failures have an outcome of their own. In its memory they are failures with this reason. */
const postponed = 'postponed';

const later: Program = {
  ...today,
  version: '99.0.0',
  report: (report) => (report.type === 'failed' && !report.final ? { ...report, reason: postponed } : report),
  toBytes: (value) =>
    encodeCbor(
      changed(value, (one) => (one.reason === postponed && one.type === 'failed' ? { ...one, type: postponed } : one)),
    ),
  decodeFrame: (bytes, now) => decodeFrame(fromLater(bytes), now),
  decodeGossip: (bytes, now) => decodeGossip(fromLater(bytes), now),
};

const fromLater = (bytes: Uint8Array): Uint8Array =>
  encodeCbor(changed(decodeCbor(bytes), (one) => (one.type === postponed ? { ...one, type: 'failed' } : one)));

/** Applies a change to every object in a value, from the outside in. */
function changed(value: unknown, change: (value: Fields) => Fields): unknown {
  if (Array.isArray(value)) return value.map((one) => changed(one, change));
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  return Object.fromEntries(Object.entries(change(value as Fields)).map(([name, one]) => [name, changed(one, change)]));
}

// ── what a peer with another version makes of what it gets; null if it ignores that ──────────────────────────────────

export function readMessage(message: Outgoing, from: Program, to: Program): Incoming | null {
  const frame = to.decodeFrame(from.toBytes([message]), aboutNow);
  const [read] = frame.ok ? frame.value.messages : [];
  if (read === undefined || read.type === 'log-query' || read.type === 'log-piece') return null;
  if (read.type === 'members') return { ...read, members: openedMembers(read.members) };
  return read.type === 'task' ? taskIn(read.record, to) : read;
}

export function readGossip(gossip: Gossip, from: Program, to: Program): ReceivedGossip | null {
  const read = to.decodeGossip(from.toBytes(gossip), aboutNow);
  if (!read.ok) return null;
  return read.value.type === 'task' ? taskIn(read.value.record, to) : read.value;
}

export function readHello(hello: Hello, from: Program, to: Program): Hello | null {
  const read = to.decodeHello(from.toBytes(hello), aboutNow);
  return read.ok ? read.value : null;
}

function taskIn(record: SignedRecord, to: Program): { readonly type: 'task'; readonly task: Task } | null {
  const task = to.openTask(record, () => true);
  return 'invalid' in task ? null : { type: 'task', task };
}

/**
 * Within one version, peers pass on values by reference, and the oracles compare references. This gives them one object
 * for all values of a register that have equal bytes, whichever program stores them.
 */
export class SeenValues {
  readonly #known = new Map<string, TaskState>();

  seen(task: TaskId, register: StoredRegister, program: Program): StoredRegister {
    const { accepted, initial } = register;
    if (accepted === null) return register;
    const bytes = Buffer.from(program.toBytes(accepted.value)).toString('latin1');
    const key = [task, initial?.generation?.id, bytes].join(' ');
    const value = this.#known.get(key) ?? accepted.value;
    this.#known.set(key, value);
    return { ...register, accepted: { ...accepted, value } };
  }
}
