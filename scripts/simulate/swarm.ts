import { availableParallelism } from 'node:os';
import { NamedEvents, type OtherVersion, type Profile } from '../../test/sim/result.ts';
import type { Context } from './context.ts';
import { SeedPool } from './pool.ts';
import { agentTimeText, count, duration, percent, plural } from './report/format.ts';
import { Progress } from './report/progress.ts';
import { type Failure, type SwarmSummary, Tally, usualMs } from './report/tally.ts';
import { type ExitCode, ExitCodes, violationText } from './report/violations.ts';
import type { SwarmRun } from './swarm-thread.ts';

export interface SwarmFlags {
  readonly seeds: number;
  readonly firstSeed: number;
  readonly workers?: number;
  readonly profile: Profile;
  readonly peers: number;
  readonly tasks: number;
  /** In milliseconds. */
  readonly minutes?: number;
  readonly beside?: OtherVersion;
  readonly json?: true;
}

/** Runs many seeds in parallel. Prints failures as they occur, and a summary at the end. */
export async function swarm(flags: SwarmFlags, context: Context): Promise<void> {
  const { profile, peers, tasks, seeds, firstSeed } = flags;
  const common: SwarmRun = {
    profile,
    peers,
    tasks,
    durationMs: flags.minutes ?? usualMs,
    ...(flags.beside && { beside: flags.beside }),
  };
  const progress = new Progress(context.screen);
  const tally = new Tally(common);
  const begunMs = performance.now();
  const pool = new SeedPool({
    worker: context.worker,
    workers: flags.workers ?? availableParallelism(),
    firstSeed,
    seeds,
    run: common,
    onReport: (report) => {
      const failure = tally.add(report);
      if (failure !== null) {
        progress.clear();
        context.err(failureText(failure));
      }
      progress.show(tally.seeds / seeds, `${count(tally.seeds)} of ${plural(seeds, 'seed')}, ${tally.failing} failing`);
    },
  });
  let cutShort: readonly number[] | null = null;
  const release = context.onInterrupt(() => {
    cutShort = pool.underWay();
    pool.stop();
  });
  await pool.finish();
  release();
  progress.clear();

  const summary = tally.summary(performance.now() - begunMs, cutShort);
  context.out(flags.json === true ? JSON.stringify(summary) : swarmText(summary));
  context.exit(swarmExitCode(summary));
}

const repeatsTooMuch = ({ agentTime, maxRepeatedShare }: SwarmSummary): boolean =>
  maxRepeatedShare !== null && agentTime.repeatedMs > maxRepeatedShare * agentTime.totalMs;

export function swarmExitCode(summary: SwarmSummary): ExitCode {
  const { failing, never, isEnough, cutShort } = summary;
  if (failing.length > 0 || repeatsTooMuch(summary)) return ExitCodes.unsafe;
  if (cutShort !== null) return ExitCodes.interrupted;
  return isEnough && never.length > 0 ? ExitCodes.unsafe : ExitCodes.fine;
}

const failureText = ({ seed, violations, lastEvents, error, replay }: Failure): string =>
  [
    `seed ${seed}: ${error ?? violations.map(violationText).join('; ')}`,
    ...lastEvents.map((line) => `  ${line}`),
    `  ${replay}`,
  ].join('\n');

/** The last line contains the result. */
export function swarmText(summary: SwarmSummary): string {
  const { profile, seeds, failing, occurred, never, isEnough, cutShort, seedsPerMinute, virtualMs, notes } = summary;
  const events = NamedEvents.map((name) => `${count(occurred[name]).padStart(10)}  ${name}`);
  return [
    `Named events of ${plural(seeds, `${profile} seed`)}:`,
    ...events,
    ...exceptionLines(summary),
    ...(notes.accepted > 0 ? [`Notes: ${count(notes.unheard)} of ${count(notes.accepted)} went unheard`] : []),
    ...(summary.agentTime.totalMs > 0 ? [`Agent time: ${agentTimeText(summary.agentTime)}`] : []),
    `${count(seedsPerMinute)} seeds a minute, ${duration(virtualMs)} of virtual time`,
    ...(cutShort === null ? [] : [`Interrupted; under way: ${cutShort.join(', ') || 'none'}`]),
    ...(never.length === 0
      ? []
      : [`${isEnough ? 'Never occurred, so not tested' : 'Not yet occurred'}: ${never.join(', ')}`]),
    failing.length === 0 ? `${plural(seeds, 'seed')}, 0 violations${ceilingText(summary)}` : failingText(summary),
  ].join('\n');
}

function exceptionLines({ exceptions }: SwarmSummary): readonly string[] {
  const rows = Object.entries(exceptions)
    .sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }))
    .map(([name, tasks]) => `${count(tasks).padStart(10)}  ${name}`);
  return rows.length === 0 ? [] : ['Tasks that needed an exception to an invariant:', ...rows];
}

const ceilingText = (summary: SwarmSummary): string =>
  repeatsTooMuch(summary)
    ? `, but more than ${percent(summary.maxRepeatedShare ?? 0)} of the agents' time was spent twice`
    : '';

const failingText = ({ seeds, failing }: SwarmSummary): string =>
  `${plural(seeds, 'seed')}, ${count(failing.length)} failing: ${failing.map(({ seed }) => seed).join(', ')}; reproduce the first with: ${failing[0]?.replay}`;
