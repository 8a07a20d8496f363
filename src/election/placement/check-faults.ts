/**
 * Concludes from the moves of the last day whose fault it is that a check could not be judged (rule W4 in
 * docs/internals/protocol.md). A wrong conclusion costs time, and never verifies anything.
 */
import { isTerminal, type TaskState } from '../../protocol/state.ts';
import { areOtherDigests, digestOf } from '../../protocol/task/commands-digest.ts';
import { checkIdOf, type Findings, type UnjudgedCheck } from '../../protocol/task/findings.ts';
import type { PeerId, TaskId, WallMs } from '../../protocol/values/ids.ts';
import { type WorkMove, workMovesOf } from './work-moves.ts';

export interface TestedTask {
  readonly id: TaskId;
  readonly repository: string;
  readonly state: TaskState;
  /** The attempts whose move has been withdrawn, by `peer resume` or by a pass of `peer doctor`. */
  readonly withdrawnAttempts: readonly number[];
}

/** A check that has made a PC move work, and that has not passed on that PC since. */
export interface CheckFault {
  readonly task: TaskId;
  readonly repository: string;
  readonly move: WorkMove;
  readonly check: UnjudgedCheck;
  readonly until: WallMs;
  /**
   * `pc`: the check has passed on `passesOn` with the same base commit, so the PC is unfit for the repository.
   * `repository`: it has failed on every PC that has run it. `unknown`: no other PC has run it.
   */
  readonly blame: { readonly type: 'pc'; readonly passesOn: PeerId } | { readonly type: 'repository' | 'unknown' };
}

/** The findings of the attempt that has ended a task. */
interface Ending extends Findings {
  readonly task: TaskId;
  readonly peer: PeerId;
  readonly at: WallMs;
  readonly digest: number | undefined;
}

export function findCheckFaults(tasks: readonly TestedTask[], now: WallMs, lifetimeMs: number): readonly CheckFault[] {
  return [...Map.groupBy(tasks, ({ repository }) => repository).values()].flatMap((ofRepository) => {
    const endings = ofRepository.flatMap(endingOf);
    const faults = ofRepository.flatMap((task) =>
      workMovesOf(task.state)
        .filter(({ attempt, at }) => now < at + lifetimeMs && !task.withdrawnAttempts.includes(attempt))
        .flatMap((move) => move.cause.checks.map((check) => ({ task, move, check })))
        .filter(
          ({ move, check }) => !endings.some((one) => one.peer === move.peer && one.at > move.at && passes(one, check)),
        ),
    );
    return faults.map((fault) => ({
      ...fault,
      task: fault.task.id,
      repository: fault.task.repository,
      until: (fault.move.at + lifetimeMs) as WallMs,
      blame: blameFor(fault, faults, endings),
    }));
  });
}

const endingOf = ({ id, state }: TestedTask): readonly Ending[] =>
  state.attempts.flatMap(({ worker, endedAt, outcome }) =>
    outcome?.type === 'done' && outcome.findings !== undefined && endedAt !== null
      ? [{ ...outcome.findings, task: id, peer: worker, at: endedAt, digest: outcome.digest }]
      : [],
  );

/** A step of the setup is listed only if it fails. So a check has passed if a passing verdict does not list it as open. */
const passes = ({ isPass, notPassed }: Findings, { name }: UnjudgedCheck): boolean =>
  isPass && !notPassed.includes(checkIdOf(name));

interface Fault {
  readonly task: TestedTask;
  readonly move: WorkMove;
  readonly check: UnjudgedCheck;
}

function blameFor(
  { task, move, check }: Fault,
  faults: readonly Fault[],
  endings: readonly Ending[],
): CheckFault['blame'] {
  const { base, commands } = move.cause;
  // W5: a PC with other test commands may never have run the check.
  const passesAlike = (ending: Ending): boolean =>
    !areOtherDigests(ending.digest, commands && digestOf(commands)) && passes(ending, check);
  // Only the same change is sure to select the same checks.
  const retest = endings.find((one) => one.task === task.id && one.peer !== move.peer && one.base === base);
  if (retest !== undefined && passesAlike(retest)) return { type: 'pc', passesOn: retest.peer };
  const failsElsewhere =
    retest?.notPassed.includes(checkIdOf(check.name)) === true ||
    faults.some((one) => one.move.peer !== move.peer && one.check.name === check.name && one.move.cause.base === base);
  const mayPassElsewhere = endings.some((one) => (one.base === base || one.at > move.at) && passesAlike(one));
  // A command that waits for its author may work on that PC alone.
  if (commands?.awaited !== undefined) return { type: 'unknown' };
  // While the task is open, the next PC may still pass the check.
  return { type: isTerminal(task.state) && failsElsewhere && !mayPassElsewhere ? 'repository' : 'unknown' };
}
