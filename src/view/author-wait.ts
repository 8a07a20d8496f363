/**
 * Follows a commit's wait for the PCs that must run their own test commands (rule W6 in docs/internals/protocol.md). The
 * draft's state, its words, the recheck and the retry all come from here.
 */

import { digestOf, digestOfAuthor } from '../protocol/task/commands-digest.ts';
import type { AuthorRun } from '../protocol/task/test-commands.ts';
import type { PeerId } from '../protocol/values/ids.ts';
import { findHoldCause } from '../protocol/watching/merging.ts';
import type { TaskJson } from './task-json.ts';

export interface AuthorWait {
  /** The ids of the commands that have no result yet. Empty if an older PC has dropped them from the result. */
  readonly commands: readonly number[];
  /** The steps in which other authors have run their commands meanwhile. */
  readonly answers: readonly TaskJson[];
}

export interface CommitChecks {
  /** The step whose result counts for the commit. Null if the mesh has run no checks on it. */
  readonly checkedBy: TaskJson | null;
  readonly wait?: AuthorWait;
  /** The last step that has ended a wait although no author has confirmed the change. Earlier approvals end with it. */
  readonly unconfirmedBy?: TaskJson;
}

const holdCauseOf = ({ result }: TaskJson) => findHoldCause(result ?? {});

/** `steps` are those that have run the checks on one commit, oldest first. */
export const traceChecks = (steps: readonly TaskJson[]): CommitChecks =>
  steps.reduce<CommitChecks>(withStep, { checkedBy: null });

function withStep(before: CommitChecks, step: TaskJson): CommitChecks {
  const { wait, ...settled } = before;
  const cause = holdCauseOf(step);
  const commands = step.result?.awaitedCommands ?? [];
  const after = { ...settled, checkedBy: step, ...(cause === 'author' && { wait: { commands, answers: [] } }) };
  // A bug counts whichever PC has found it.
  if (wait === undefined || cause === 'change') return after;
  const answered = wait.commands.find((id) => step.result?.commandsDigest === digestOfAuthor(id));
  if (answered !== undefined) return withAnswer(before, wait, answered, step);
  // Under an older leader, an older PC may take a task that is reserved for an author.
  if (step.author !== undefined) return before;
  const isStillWaiting = cause === 'author' && wait.commands.every((id) => commands.includes(id));
  return isStillWaiting ? after : { ...after, unconfirmedBy: step };
}

function withAnswer(before: CommitChecks, wait: AuthorWait, command: number, step: TaskJson): CommitChecks {
  const commands = wait.commands.filter((id) => id !== command);
  const answers = [...wait.answers, step];
  if (commands.length > 0) return { ...before, wait: { commands, answers } };
  const { wait: _, ...settled } = before;
  const objection = answers.find(holdCauseOf) ?? answers.find(({ result }) => !result?.verified);
  // The first pass has the oldest base commit, so it is the first to become outdated.
  return objection ? { checkedBy: objection, unconfirmedBy: step } : { ...settled, checkedBy: answers[0] ?? step };
}

/** Like `unconfirmedBy`, for the steps of all commits. An approval outlasts a repair, so the wait must do so too. */
export function findLastUnconfirmed(steps: readonly TaskJson[]): TaskJson | undefined {
  let awaited: readonly number[] = [];
  let last: TaskJson | undefined;
  // A bug ends the wait of its commit, but the repair still needs the awaited commands, even if it changes nothing.
  for (const run of [...Map.groupBy(steps, ({ result }) => result?.commit).values()].flatMap(splitAtBugs)) {
    const [first] = run;
    if (first === undefined) continue;
    if (awaited.length > 0 && !passesOrAwaits(first, awaited)) last = first;
    const { unconfirmedBy, wait } = traceChecks(run);
    last = unconfirmedBy ?? last;
    awaited = wait?.commands ?? [];
  }
  return last;
}

/** Returns the steps before, between and after those that have found a bug. */
function splitAtBugs(steps: readonly TaskJson[]): readonly (readonly TaskJson[])[] {
  const index = steps.findIndex((step) => holdCauseOf(step) === 'change');
  return index < 0 ? [steps] : [steps.slice(0, index), ...splitAtBugs(steps.slice(index + 1))];
}

function passesOrAwaits({ result }: TaskJson, commands: readonly number[]): boolean {
  if (!result?.verified) return commands.every((id) => result?.awaitedCommands?.includes(id));
  const ids = commands.toSorted((a, b) => a - b);
  return [true, false].some((isOnly) => result.commandsDigest === digestOf({ ids, isOnly }));
}

/** A member that has a test command for the repository. `command` is the id of that command. */
export interface Author {
  readonly peer: PeerId;
  readonly name: string;
  readonly command: number;
  /** Whether the PC is on, and takes work. */
  readonly isAvailable: boolean;
}

export type WaitStep =
  | { readonly type: 'ask'; readonly run: AuthorRun }
  | { readonly type: 'away'; readonly names: readonly string[] }
  /** No member has one of the commands any longer, so any PC tests the commit again. */
  | { readonly type: 'gone' };

export function chooseWaitStep({ commands, answers }: AuthorWait, authors: readonly Author[]): WaitStep {
  const awaited = authors.filter(({ command }) => commands.includes(command));
  const isGone = (id: number): boolean => awaited.every(({ command }) => command !== id);
  if (commands.length === 0 || commands.some(isGone)) return { type: 'gone' };
  const author = awaited.find(({ isAvailable }) => isAvailable);
  if (author === undefined) return { type: 'away', names: awaited.map(({ name }) => name) };
  const isPartial = commands.length > 1 || answers.some(({ result }) => !result?.verified);
  return { type: 'ask', run: { peer: author.peer, command: author.command, ...(isPartial && { isPartial }) } };
}
