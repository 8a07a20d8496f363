import type { RunOptions, Violation } from '../../../test/sim/result.ts';
import { formatPc } from '../placement/pc-option.ts';
import { clock } from './format.ts';

/** Exit codes by class. Violations of liveness alone have their own code, because no safety rule was broken. */
export const ExitCodes = { fine: 0, unsafe: 1, usage: 2, stuck: 4, interrupted: 130 } as const;
export type ExitCode = (typeof ExitCodes)[keyof typeof ExitCodes];

const livenessInvariants = ['I4', 'I5'];

export function exitCodeOf(violations: readonly Violation[]): ExitCode {
  if (violations.length === 0) return ExitCodes.fine;
  const isLiveness = ({ invariant }: Violation): boolean => livenessInvariants.includes(invariant);
  return violations.every(isLiveness) ? ExitCodes.stuck : ExitCodes.unsafe;
}

export const violationText = ({ invariant, atMs, text }: Violation): string =>
  `${invariant} at ${clock(atMs)}: ${text}`;

export const Engines = ['core', 'libp2p'] as const;
/** What runs: the core in virtual time, or real peers in real time. */
export type Engine = (typeof Engines)[number];

/** The command that repeats a run, with every option that affects it. */
export function replayOf(options: RunOptions, engine: Engine = 'core'): string {
  const { seed, profile, peers, tasks, durationMs, specialties = [], pcs, isBacklog, workMs, beside } = options;
  return [
    `npm run simulate -- --seed ${seed} --profile ${profile}`,
    ...(pcs?.map((pc) => `--pc ${formatPc(pc)}`) ?? [`--peers ${peers}`]),
    `--tasks ${tasks}`,
    ...(isBacklog === true ? [] : [`--minutes ${durationMs / 60_000}`]),
    ...(workMs === undefined ? [] : [`--task-minutes ${workMs.map((ms) => ms / 60_000).join('-')}`]),
    ...(engine === 'core' ? [] : [`--engine ${engine}`]),
    ...(beside === undefined ? [] : [`--beside ${beside}`]),
    ...(specialties.length === 0 ? [] : [`--specialties ${specialties.join(',')}`]),
  ].join(' ');
}
