/**
 * One fold over the steps of a piece of work says which objections are open, and which result counts for the head commit
 * (rule W7 in docs/internals/protocol.md). The merge, the recheck, the retry and the words all come from that value.
 *
 * An objection blocks the merge until it is answered, also on later commits:
 *
 * - A **rejection** is a result that blames the change. Only the PC that has run those checks answers it.
 * - A **wait** is for another PC's test command. The result of its author answers it, and so does a pass with the same
 *   commands as the result that waited.
 *
 * Results are abridged, and many runners count no skipped tests. So equal counts on another PC answer nothing.
 */
import { digestOf, digestOfAuthor } from '../../protocol/task/commands-digest.ts';
import { isRecheck, recheckedHeadOf } from '../../protocol/values/task-key.ts';
import {
  addsNoFailure,
  classifyResult,
  findHoldCause,
  haveChecksPassed,
  isConclusive,
} from '../../protocol/watching/merging.ts';
import { hasMovedWork } from '../task/attempts.ts';
import type { TaskJson } from '../task-json.ts';
import { isFixedBesideWait, isFixedBy, isFixedDespiteSkips } from './fixed-checks.ts';

export type Objection = {
  /** The step whose result has raised it. */
  readonly step: TaskJson;
  /** How often its PC was asked about the head commit, and has given no result. */
  readonly vainTries: number;
} & (
  | { readonly type: 'rejection'; readonly peer: TaskJson['worker']; readonly isRepeated: boolean }
  | { readonly type: 'wait'; readonly command: number }
);

/** Stands for no test command, and for one whose id an older PC has dropped from a result. */
export const noCommand = 0;

/** After this many tries for one head commit, a person decides. */
export const maxVainTries = 3;

export interface HeadChecks {
  /** The step whose result counts for the commit. Null if the mesh has run no checks on it. */
  readonly checkedBy: TaskJson | null;
  /** Oldest first. */
  readonly objections: readonly Objection[];
  /** Set if the result of `checkedBy` waits for authors. */
  readonly wait?: {
    /** The ids of the commands that have no result yet. */
    readonly commands: readonly number[];
    /** The steps in which other authors have run their commands meanwhile. */
    readonly answers: readonly TaskJson[];
  };
}

/** `steps` are those that have run the checks, and the rechecks that have ended without a result, oldest first. */
export function traceChecks(steps: readonly TaskJson[], head: string | null): HeadChecks {
  const isOnHead = (step: TaskJson): boolean => (step.result ? step.result.commit : recheckedHeadOf(step)) === head;
  const results = steps.filter(({ result }) => result !== null);
  // A force push may bring an earlier commit back. What PCs have said about later ones does not answer for it.
  const objections = results
    .filter((step) => !isOnHead(step))
    .reduce<readonly Objection[]>((open, step) => raise(listUnanswered(open, step, results), step, open), []);
  return steps
    .filter(isOnHead)
    .reduce<HeadChecks>((before, step) => withHeadStep(before, step, results), { checkedBy: null, objections });
}

function withHeadStep(before: HeadChecks, step: TaskJson, results: readonly TaskJson[]): HeadChecks {
  const unanswered = listUnanswered(before.objections, step, results);
  const counted = unanswered.map((one) => (isAskedIn(one, step) ? { ...one, vainTries: one.vainTries + 1 } : one));
  const hasAnswered = unanswered.length < before.objections.length;
  if (!hasAnswered && isInVain(step, before)) return { ...before, objections: counted };
  const objections = raise(counted, step, before.objections);
  const type = classifyResult(step.result);
  if (type === 'waiting') return { checkedBy: step, objections, wait: { commands: awaitedBy(step), answers: [] } };
  const { wait } = before;
  const commands = wait?.commands.filter((command) => isAwaited(objections, command)) ?? [];
  if (type === 'failed' || !wait || commands.length === wait.commands.length) return { checkedBy: step, objections };
  const answers = [...wait.answers, step];
  if (commands.length > 0) return { ...before, objections, wait: { commands, answers } };
  const worst =
    answers.find(({ result }) => findHoldCause(result ?? {})) ?? answers.find(({ result }) => !result?.verified);
  // The first pass has the oldest base commit, so it is the first to become outdated.
  return { checkedBy: worst ?? answers[0] ?? step, objections };
}

const testerOf = ({ result, worker }: TaskJson) => result?.tester ?? worker;

/** The digest is that of the PC which has ended the task, so it says nothing about the verdict of another PC. */
const digestOfTester = ({ result }: TaskJson): number | undefined =>
  result?.tester === undefined ? result?.commandsDigest : undefined;

const awaitedBy = ({ result }: TaskJson): readonly number[] =>
  result?.awaitedCommands?.length ? result.awaitedCommands : [noCommand];

const isAwaited = (objections: readonly Objection[], command: number): boolean =>
  objections.some((one) => one.type === 'wait' && one.command === command);

const listUnanswered = (open: readonly Objection[], step: TaskJson, results: readonly TaskJson[]) =>
  open.filter((one) => !(one.type === 'wait' ? answersWait(step, one) : answersRejection(step, one, results)));

const answersRejection = (step: TaskJson, { step: rejection }: Objection, results: readonly TaskJson[]): boolean =>
  testerOf(step) === testerOf(rejection) && showsFix(step, rejection, results);

/** Whether the checks that failed in `rejection` no longer fail in `step`, whichever PC has run them. */
export function showsFix(step: TaskJson, rejection: TaskJson, results: readonly TaskJson[]): boolean {
  const { result } = step;
  if (result === null) return false;
  const type = classifyResult(result);
  if (type === 'failed') return false;
  if (type === 'passed' || addsNoFailure(result) || isFixedDespiteSkips(rejection, step)) return true;
  return isFixedBy(rejection, step, results) || isFixedBesideWait(rejection, step);
}

function answersWait(step: TaskJson, { step: waiting, command }: Extract<Objection, { type: 'wait' }>): boolean {
  const digest = digestOfTester(step);
  if (step.result === null || digest === undefined) return false;
  if (digest === digestOfAuthor(command)) return isConclusive(step.result);
  const sameDigests = [
    // Without the ids, this would be the digest of a PC that has no command at all.
    command === noCommand ? undefined : digestOf({ ids: awaitedBy(waiting).toSorted((a, b) => a - b), isOnly: false }),
    // An older release does not say whose verdict moved work has.
    waiting.attempts.some(hasMovedWork) ? undefined : digestOfTester(waiting),
  ];
  // Tests that the change removes or skips have a warning of their own.
  const hasPassed =
    haveChecksPassed(classifyResult(step.result)) ||
    (isConclusive(step.result) && step.result.removedTests !== undefined);
  return hasPassed && sameDigests.includes(digest);
}

/** Adds the objections of the step's result. `before` are those that were open until that step. */
function raise(open: readonly Objection[], step: TaskJson, before: readonly Objection[]): readonly Objection[] {
  const type = classifyResult(step.result);
  if (type === 'waiting') {
    const commands = awaitedBy(step).filter((command) => !isAwaited(open, command));
    return [...open, ...commands.map((command) => ({ type: 'wait', command, step, vainTries: 0 }) as const)];
  }
  if (type !== 'failed') return open;
  const peer = testerOf(step);
  const isSamePc = (one: Objection): boolean => one.type === 'rejection' && one.peer === peer;
  const rejection = { type: 'rejection', peer, step, vainTries: 0, isRepeated: before.some(isSamePc) } as const;
  return [...open.filter((one) => !isSamePc(one)), rejection];
}

/** Whether the step is a recheck that was reserved for the objection's PC. */
const isAskedIn = (objection: Objection, step: TaskJson): boolean =>
  isRecheck(step) &&
  (objection.type === 'wait' ? step.author?.command === objection.command : step.author?.peer === objection.peer);

/** Whether a step that has answered nothing leaves the head's result as it is. A bug counts whichever PC has found it. */
function isInVain(step: TaskJson, { checkedBy }: HeadChecks): boolean {
  const { result, author, isRetest } = step;
  if (result === null) return true;
  if (checkedBy === null || (author ?? isRetest) === undefined || classifyResult(result) === 'failed') return false;
  // Another PC may have taken the task, as after the removal of the one that it was reserved for.
  const isWrongPc = !isRetest && author?.peer !== testerOf(step);
  return isWrongPc || !isConclusive(result);
}
