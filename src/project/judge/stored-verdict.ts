/** Reads a saved verdict of any version, and gives it today's shape. */
import { z } from 'zod';
import { toWaitingVerdict } from './borrowed.ts';
import {
  type BorrowedCheck,
  blamesChange,
  borrowedCheckSchema,
  type CheckReport,
  type Verdict,
  verdictSchema,
} from './verdict.ts';

/** 0.10.0 has saved no `outcome`, so the row of each borrowed command must tell it. */
const storedSchema = verdictSchema.extend({
  borrowedChecks: z
    .array(borrowedCheckSchema.partial({ outcome: true }))
    .readonly()
    .optional(),
});

function outcomeOf(row: CheckReport | undefined): BorrowedCheck['outcome'] {
  if (row?.result === 'passed') return 'passed';
  // The change may be the first to call that host, and must then not get to a PC that allows it.
  const isBlocked = row?.cause?.code === 'blocked-host';
  return row?.result === 'failed' || row?.result === 'removed' || isBlocked ? 'failed' : 'waiting';
}

export const storedVerdictSchema = storedSchema.transform(({ borrowedChecks: stored, ...verdict }): Verdict => {
  if (stored === undefined) return verdict;
  const runs = stored.map((check) => {
    const row = verdict.checks.find(({ name }) => name === check.name);
    return { row, check: { ...check, outcome: check.outcome ?? outcomeOf(row) } };
  });
  const borrowedChecks = runs.map(({ check }) => check);
  const waiting = runs.filter(({ check }) => check.outcome === 'waiting');
  if (waiting.length === 0 || stored.some(({ outcome }) => outcome !== undefined))
    return { ...verdict, borrowedChecks };
  if (!blamesChange(verdict)) return toWaitingVerdict({ ...verdict, borrowedChecks }, waiting);
  return { ...verdict, borrowedChecks: borrowedChecks.filter(({ outcome }) => outcome !== 'waiting') };
});
