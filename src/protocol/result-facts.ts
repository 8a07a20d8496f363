/**
 * The facts of the short result, which every PC has, and on which rules decide. A fact that is added here is stored, sent
 * and shown in the API under its name. All new facts together must fit in `Limits.unknownFields`.
 */
import { z } from 'zod';
import { OldTestResults, ProofObstacles, Proofs } from './checks.ts';
import { checkRowSchema } from './result-details.ts';

export const resultFactsShape = {
  /** Set if a schedule had nothing to do. The branch then does not exist, and the status is `dismissed`. */
  nothingToDo: z.literal(true).exactOptional(),
  /** Whether the repository's checks passed, or null if they prove nothing. */
  verified: z.boolean().nullable(),
  /** The first digits of the base branch's commit that the checks ran with. Absent if unknown. */
  base: z.string().exactOptional(),
  /**
   * Why the change is not verified, although it breaks no check. `code` is a `result` or a `reason` of a check.
   * `subject` names the command, host, path, version, service or variable concerned.
   */
  testProblem: z.object({ code: z.string(), subject: z.string() }).exactOptional(),
  /** With the problem `awaits-author`, the ids of the test commands that their own PCs must run. */
  awaitedCommands: z.array(z.int()).exactOptional(),
  /** The checks, those that did not pass first. The OpenAPI document lists the results and the reasons. */
  checks: z.array(checkRowSchema).exactOptional(),
  /** The number of further checks. The pull request and the task's log have them all. */
  omittedChecks: z.int().exactOptional(),
  /** How many tests fail in the first failed command that counts them, and the name of one. */
  failedTests: z.object({ count: z.int(), name: z.string().nullable() }).exactOptional(),
  /** Whether the change's tests fail without its other files. Null if that is not known. */
  proof: z.enum(Proofs).nullable().exactOptional(),
  /** Why a change with new tests has no `proof`. */
  whyNoProof: z.enum(ProofObstacles).exactOptional(),
  /** How many tests the change removes. Set only if the remaining tests pass, so that a person may accept that. */
  removedTests: z.int().exactOptional(),
  /** Set if tests have passed, and none of them covers this changed file. */
  untestedFile: z.string().exactOptional(),
  /** A host that the sandbox has blocked during a failed command, unless `testProblem` names one. */
  blockedHost: z.string().exactOptional(),
  /** What the starting commit's tests do on the change. Absent if the change leaves them as they are. */
  oldTests: z.enum(OldTestResults).exactOptional(),
  /** Set if only earlier commits of the pull request have edited the old tests. */
  hasSameTests: z.literal(true).exactOptional(),
  /** Set if a recheck has found a conflict with the base branch, and so has run no check. */
  hasConflict: z.literal(true).exactOptional(),
  /** Set if there are no tests, the change only updates dependencies, and the build or type check has passed. */
  isUpdateBuilt: z.literal(true).exactOptional(),
  /** Set if the merge puts a new entry of a change log under a released version. */
  hasEntryInRelease: z.literal(true).exactOptional(),
  /** Set if the tests had a database. It began empty, so no migration has met a row. */
  hasEmptyDatabase: z.literal(true).exactOptional(),
  /** Set if the agent left work unfinished or outside its commit. The merge then needs a person's approval. */
  incomplete: z.literal(true).exactOptional(),
  /**
   * The code review that a second agent did before publishing. `by` names the reviewer. `remarks` is the number of
   * review comments, or null if the review failed.
   */
  secondLook: z.object({ by: z.string(), remarks: z.int().nullable() }).exactOptional(),
};
export type ResultFacts = z.infer<z.ZodObject<typeof resultFactsShape>>;
