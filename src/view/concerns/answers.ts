/** Says how the open objections of a piece of work get their answer (rule W7 in docs/internals/protocol.md). */
import { maxNamedObjections, type OpenObjections } from '../../protocol/task/source.ts';
import type { AuthorRun } from '../../protocol/task/test-commands.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import type { Work } from '../work.ts';
import { hasConcern } from './concerns.ts';
import type { Head } from './head.ts';
import { removedTestsOf } from './holds.ts';
import { maxVainTries, noCommand, type Objection } from './objections.ts';

/** A member of the mesh, as far as the tests of one repository are concerned. */
export interface Tester {
  readonly peer: PeerId;
  /** The id of its setting `verify`, or `noCommand`. */
  readonly command: number;
  /** Whether the PC is on, and takes work. */
  readonly isAvailable: boolean;
}

export type NextAnswer =
  /** The mesh asks that PC now, without an agent. */
  | { readonly type: 'ask'; readonly run: AuthorRun }
  /** The head waits for an author that takes no work now. */
  | { readonly type: 'away' }
  /** The head waits for a command that no member has any longer, so any PC tests the commit again. */
  | { readonly type: 'any-pc' }
  /** No PC can be asked, and the other PCs would let the head merge. */
  | { readonly type: 'person' }
  /** The head fails, or has no result yet. `run` is set if its next test can answer an objection. */
  | { readonly type: 'later'; readonly run?: AuthorRun | undefined };

type WorkFacts = Pick<Work, 'head' | 'concerns'>;

const mayAnswer = (objection: Objection, { peer, command }: Tester): boolean =>
  objection.type === 'rejection' ? peer === objection.peer : command === objection.command && command !== noCommand;

/** Returns the reservation for the first of `objections` whose PC takes work. */
function findRun(head: Head, objections: readonly Objection[], testers: readonly Tester[]): AuthorRun | undefined {
  const available = testers.filter(({ isAvailable }) => isAvailable);
  const [tester] = objections.flatMap((objection) => available.filter((one) => mayAnswer(objection, one)));
  if (tester === undefined) return undefined;
  const isPartial =
    head.objections.some((objection) => !mayAnswer(objection, tester)) ||
    head.wait?.answers.some(({ result }) => !result?.verified) ||
    removedTestsOf(head.checkedBy) > 0;
  return { peer: tester.peer, command: tester.command, ...(isPartial && { isPartial }) };
}

/** Returns the reservation of a retry, which a person may ask for after any number of tries. Undefined means any PC. */
export const findRetryRun = ({ head }: WorkFacts, testers: readonly Tester[]): AuthorRun | undefined =>
  head === null ? undefined : findRun(head, head.objections, testers);

/** Returns null if no objection is open. */
export function chooseNextAnswer(work: WorkFacts | null, testers: readonly Tester[]): NextAnswer | null {
  if (!work?.head || work.head.objections.length === 0) return null;
  const { head, concerns } = work;
  const isLastObstacle = hasConcern(concerns, 'open-objection');
  const hasFailure = hasConcern(concerns, 'tests-failed');
  // An author is asked at once. A PC that has found a bug is asked once the other PCs see none.
  const due = head.objections.filter(
    ({ type, vainTries }) => vainTries < maxVainTries && (isLastObstacle || (type === 'wait' && !hasFailure)),
  );
  const run = findRun(head, due, testers);
  if (run !== undefined) return { type: 'ask', run };
  if (isLastObstacle) return { type: 'person' };
  if (head.wait === undefined) {
    const untried = head.objections.filter(({ vainTries }) => vainTries === 0);
    return { type: 'later', run: findRun(head, untried, testers) };
  }
  const hasAuthor = (id: number): boolean => id !== noCommand && testers.some(({ command }) => command === id);
  return { type: head.wait.commands.every(hasAuthor) ? 'away' : 'any-pc' };
}

/** A task that adds a commit must know the open objections, so that it does not say "Verified". */
export function toOpenObjections(work: WorkFacts | null): OpenObjections | undefined {
  const objections = work?.head?.objections ?? [];
  if (objections.length === 0) return undefined;
  return {
    rejectedBy: objections.flatMap((one) => (one.type === 'rejection' && one.peer) || []).slice(-maxNamedObjections),
    awaited: objections.flatMap((one) => (one.type === 'wait' ? one.command : [])).slice(-maxNamedObjections),
  };
}

/** Whether the PC of the newest rejection has rejected the work before. */
export const isRejectedAgain = (work: WorkFacts | null): boolean =>
  work?.head?.objections.findLast((one) => one.type === 'rejection')?.isRepeated === true;
