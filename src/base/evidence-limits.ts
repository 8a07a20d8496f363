/**
 * Evidence is what decides a verdict, a merge, the start of a task, or which files are published. Code that gathers it
 * reads all of it, or throws at one of these limits. It never goes on with a part, which `test/tidy.test.ts` checks.
 */

import { CodedError } from './exit.ts';
import { clipMiddle } from './lines.ts';

/** Each is far above what real repositories have. `docs/reference/limits.md` lists them. */
export const EvidenceLimits = {
  file: { name: 'a file that the peer reads whole', max: 100 * 1024 ** 2, unit: 'bytes' },
  instructionFile: { name: 'an instruction file such as AGENTS.md', max: 256 * 1024, unit: 'bytes' },
  /** Linux's limit for one argument is 128 KiB, and a step gets its script and all its variables in one. */
  stepValue: {
    name: 'the variables or one output that a step of CI gets from another',
    max: 100 * 1024,
    unit: 'bytes',
  },
  failureLines: { name: 'lines with errors in the output of a failed command', max: 200_000 },
  dependencies: { name: "dependencies in an issue's description", max: 100 },
  forgeList: { name: 'entries in one list from the forge', max: 100_000 },
} as const satisfies Record<string, EvidenceLimit>;

export type LimitName = keyof typeof EvidenceLimits;

export interface EvidenceLimit {
  readonly name: string;
  readonly max: number;
  readonly unit?: 'bytes';
}

export function formatLimit({ max, unit }: EvidenceLimit): string {
  if (unit === undefined) return max.toLocaleString('en-US');
  return max < 1024 ** 2 ? `${max / 1024} KiB` : `${max / 1024 ** 2} MiB`;
}

export class LimitError extends CodedError<'over-limit'> {
  override readonly name = 'LimitError';

  /** `subject` is what exceeds the limit, such as a path. */
  constructor(limitName: LimitName, subject: string) {
    const limit = EvidenceLimits[limitName];
    super('over-limit', `${clipMiddle(subject, 50)} exceeds the limit of ${formatLimit(limit)} for ${limit.name}`);
  }
}

export function enforceLimit(limitName: LimitName, amount: number, subject: string): void {
  if (amount > EvidenceLimits[limitName].max) throw new LimitError(limitName, subject);
}

/** Resolves to the error, for a caller that shows it. Other errors still reject. */
export const orLimitError = <T>(work: Promise<T>): Promise<T | LimitError> =>
  work.catch((error) => (error instanceof LimitError ? error : Promise.reject(error)));
