import { formatTable } from '../../src/cli/output/table.ts';
import type { RunOptions } from '../../test/sim/result.ts';
import type { Context } from './context.ts';
import { bytes, plural } from './report/format.ts';
import { Progress } from './report/progress.ts';
import { summaryOf } from './report/summary.ts';
import { ExitCodes } from './report/violations.ts';

export interface ScalingFlags {
  readonly sizes: readonly number[];
  readonly tasksPerPeer: number;
  /** In each mesh, whatever its size. */
  readonly tasks?: number;
  readonly seed: number;
  /** In milliseconds. */
  readonly minutes?: number;
  readonly json?: true;
}

export interface Load {
  readonly peers: number;
  readonly tasks: number;
  readonly messagesPerPeerPerTask: number;
  readonly idleMessagesPerPeerPerSecond: number;
  readonly idleBytesPerPeerPerSecond: number;
}

const usualMs = 10 * 60_000;
/** The most messages per peer and task in the largest mesh, relative to the smallest. */
const mostGrowth = 1.2;
/** Idle traffic must stay constant, with a small tolerance for random differences. */
const level = 1.02;

/** Runs calm meshes of several sizes. The load per peer must not depend on the number of peers. */
export function scaling(flags: ScalingFlags, context: Context): void {
  const progress = new Progress(context.screen);
  const loads = flags.sizes.map((peers, index) => {
    const show = (done: number): void =>
      progress.show((index + done) / flags.sizes.length, `a mesh of ${plural(peers, 'peer')}`);
    return measure(flags, peers, show, context);
  });
  progress.clear();
  const wrong = growth(loads);
  context.out(flags.json === true ? JSON.stringify({ loads, wrong }) : scalingText(loads, wrong));
  context.exit(wrong.length === 0 ? ExitCodes.fine : ExitCodes.unsafe);
}

function measure(flags: ScalingFlags, peers: number, onProgress: (done: number) => void, { run }: Context): Load {
  const options: RunOptions = {
    seed: flags.seed,
    profile: 'calm',
    peers,
    tasks: flags.tasks ?? peers * flags.tasksPerPeer,
    durationMs: flags.minutes ?? usualMs,
    traffic: true,
  };
  const { traffic, tasks } = summaryOf(options, run({ ...options, onProgress }));
  if (traffic === null) throw new Error('the run was asked for its traffic and gave none');
  const { messagesPerPeerPerTask, idleMessagesPerPeerPerSecond, idleBytesPerPeerPerSecond } = traffic;
  return { peers, tasks: tasks.total, messagesPerPeerPerTask, idleMessagesPerPeerPerSecond, idleBytesPerPeerPerSecond };
}

/** The figures that grow from the smallest to the largest mesh but must not. */
export function growth(loads: readonly Load[]): readonly string[] {
  const [first, last] = [loads[0], loads.at(-1)];
  if (first === undefined || last === undefined) return [];
  const grown = (name: string, of: (load: Load) => number, most: number): readonly string[] => {
    const ratio = of(last) / of(first);
    return ratio > most ? [`${name} grow to ${ratio.toFixed(2)} times, at most ${most} is allowed`] : [];
  };
  return [
    ...grown('messages per peer and task', (load) => load.messagesPerPeerPerTask, mostGrowth),
    ...grown('idle bytes per peer', (load) => load.idleBytesPerPeerPerSecond, level),
  ];
}

function scalingText(loads: readonly Load[], wrong: readonly string[]): string {
  const [first] = loads;
  const ratio = (value: number, base: number | undefined): string => `${(value / (base ?? 1)).toFixed(2)} ×`;
  const rows = loads.map((load) => [
    String(load.peers),
    String(load.tasks),
    load.messagesPerPeerPerTask.toFixed(2),
    ratio(load.messagesPerPeerPerTask, first?.messagesPerPeerPerTask),
    `${bytes(load.idleBytesPerPeerPerSecond)}/s`,
    ratio(load.idleBytesPerPeerPerSecond, first?.idleBytesPerPeerPerSecond),
  ]);
  const head = ['peers', 'tasks', 'messages per peer and task', 'ratio', 'idle traffic per peer', 'ratio'];
  return [
    formatTable(head, rows),
    '',
    ...(wrong.length === 0 ? ['The load of a peer does not grow with the mesh.'] : wrong),
  ].join('\n');
}
