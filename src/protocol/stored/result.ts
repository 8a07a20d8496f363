/** The stored form of a result. It has short names, and positions in place of words, because every tombstone and claim holds it. */
import { z } from 'zod';
import { testProblemSchema } from '../causes.ts';
import {
  baseDigits,
  CheckReasons,
  CheckResults,
  maxCommandLength,
  OldTestResults,
  ProofObstacles,
  Proofs,
} from '../checks.ts';
import type { CheckRow } from '../result-details.ts';
import { type ResultFacts, resultFactsShape } from '../result-facts.ts';
import { maxAwaitedCommands } from '../task/test-commands.ts';
import { extensible } from '../values/bounds.ts';
import { commitIdSchema } from '../values/ids.ts';
import { lineCountsSchema } from '../values/schemas.ts';

export const maxPackedChecks = 16;
export const maxTestNameLength = 100;

/** Each check is its command, its result and its reason. */
const packedChecksSchema = z
  .array(z.tuple([z.string().max(maxCommandLength), z.int().nonnegative(), z.int().nonnegative().optional()]))
  .max(maxPackedChecks);
export type PackedChecks = z.infer<typeof packedChecksSchema>;

/** What a task produced. `pullRequest` is null for a plain git remote. `result-facts.ts` explains the other fields. */
export const resultSchema = extensible({
  branch: z.string().max(300),
  commit: commitIdSchema.nullable(),
  /** The commit at which the branch leaves the branch that it aims at. Absent if unknown. */
  forkPoint: commitIdSchema.optional(),
  pullRequest: extensible({
    number: z.int().positive(),
    url: z.string().max(1_000),
    state: z.enum(['open', 'closed', 'merged']),
    /** Set if it was opened as `Part of #N`, and so leaves its issue open. */
    isPartial: z.literal(true).optional(),
  }).nullable(),
  /** Only for a branch without a pull request. The forge counts the lines of a pull request. */
  size: lineCountsSchema.optional(),
  nothingToDo: z.literal(true).optional(),
  incomplete: z.literal(true).optional(),
  verified: z.boolean().nullable().optional(),
  /** The PC that has run the checks, if another PC has ended the task. It is a `shortPeerId`, for lack of room. */
  tester: z.string().max(16).optional(),
  testProblem: testProblemSchema.optional(),
  awaits: z.array(z.int().nonnegative()).max(maxAwaitedCommands).optional(),
  checks: packedChecksSchema.optional(),
  omittedChecks: z.int().positive().optional(),
  /** How many tests have passed in each of the first `checks`. 0 if that is not known. */
  testCounts: z.array(z.int().nonnegative()).max(maxPackedChecks).optional(),
  /** The same for skipped tests. */
  skips: z.array(z.int().nonnegative()).max(maxPackedChecks).optional(),
  failedTests: extensible({ count: z.int().positive(), name: z.string().max(maxTestNameLength).optional() }).optional(),
  base: z.string().max(baseDigits).optional(),
  proof: z.int().nonnegative().optional(),
  noProof: z.int().nonnegative().optional(),
  removed: z.int().positive().optional(),
  untested: z.string().max(maxCommandLength).optional(),
  blocked: z.string().max(100).optional(),
  oldTests: z.int().nonnegative().optional(),
  sameTests: z.literal(true).optional(),
  conflicts: z.literal(true).optional(),
  built: z.literal(true).optional(),
  inRelease: z.literal(true).optional(),
  emptyDb: z.literal(true).optional(),
  secondLook: extensible({ by: z.string().min(1).max(50), remarks: z.int().min(0).max(99).nullable() }).optional(),
});
type StoredResult = z.infer<typeof resultSchema>;

const storedNames = new Map<string, string>([
  ['awaitedCommands', 'awaits'],
  ['removedTests', 'removed'],
  ['untestedFile', 'untested'],
  ['blockedHost', 'blocked'],
  ['hasSameTests', 'sameTests'],
  ['hasConflict', 'conflicts'],
  ['isUpdateBuilt', 'built'],
  ['hasEntryInRelease', 'inRelease'],
  ['hasEmptyDatabase', 'emptyDb'],
] satisfies [keyof ResultFacts, string][]);

export function packFacts(facts: Partial<ResultFacts>): Partial<StoredResult> {
  const { checks = [], failedTests, proof, whyNoProof, oldTests, ...plain } = facts;
  const listCounts = (key: 'tests' | 'skipped') =>
    checks.slice(0, checks.findLastIndex((check) => check[key]) + 1).map((check) => check[key] ?? 0);
  const [testCounts, skips] = [listCounts('tests'), listCounts('skipped')];
  const rows = checks.map(({ command, result, reason }) => packCheck(command, result, reason));
  const { count, name } = failedTests ?? {};
  return {
    ...Object.fromEntries(Object.entries(plain).map(([key, value]) => [storedNames.get(key) ?? key, value])),
    ...(rows.length > 0 && { checks: rows }),
    ...(testCounts.length > 0 && { testCounts }),
    ...(skips.length > 0 && { skips }),
    ...(count !== undefined && { failedTests: { count, ...(name && { name }) } }),
    ...(proof && { proof: Proofs.indexOf(proof) }),
    ...(whyNoProof && { noProof: ProofObstacles.indexOf(whyNoProof) }),
    ...(oldTests && { oldTests: OldTestResults.indexOf(oldTests) }),
  };
}

/** Returns only the known facts, so that scripts cannot come to rely on fields that a newer peer has added. */
export function factsOf(result: StoredResult): ResultFacts {
  const { verified = null, checks, failedTests, proof, noProof, oldTests } = result;
  const decoded: Readonly<Record<string, unknown>> = {
    ...result,
    verified,
    checks: checks && unpackChecks(result),
    failedTests: failedTests && { count: failedTests.count, name: failedTests.name ?? null },
    proof: Proofs[proof ?? -1] ?? null,
    whyNoProof: noProof === undefined ? undefined : (ProofObstacles[noProof] ?? 'not-run'),
    oldTests: oldTests === undefined ? undefined : (OldTestResults[oldTests] ?? 'unknown'),
  };
  const facts = Object.entries(resultFactsShape).flatMap(([name, schema]) => {
    const value = decoded[storedNames.get(name) ?? name];
    const parsed = value === undefined ? null : schema.safeParse(value);
    return parsed?.success ? [[name, parsed.data]] : [];
  });
  return Object.fromEntries(facts) as ResultFacts;
}

/** A reason that only a later version knows has no position, and is left out. */
export function packCheck(command: string, result: string, reason?: string | null): PackedChecks[number] {
  const resultIndex = (CheckResults as readonly unknown[]).indexOf(result);
  const reasonIndex = (CheckReasons as readonly unknown[]).indexOf(reason);
  return reasonIndex < 0 ? [command, resultIndex] : [command, resultIndex, reasonIndex];
}

export const unpackChecks = (stored: Pick<StoredResult, 'checks' | 'testCounts' | 'skips'>): CheckRow[] =>
  (stored.checks ?? []).map(([command, result, reason], index) => {
    const [tests = 0, skipped = 0] = [stored.testCounts?.[index], stored.skips?.[index]];
    return {
      command,
      result: CheckResults[result] ?? 'newer',
      reason: reason === undefined ? null : (CheckReasons[reason] ?? 'newer'),
      ...(tests > 0 && { tests }),
      ...(skipped > 0 && { skipped }),
    };
  });
