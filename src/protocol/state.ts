import { z } from 'zod';
import { causeSchema, testProblemSchema } from './causes.ts';
import { type Checkpoint, checkpointSchema } from './checkpoint.ts';
import { type Generation, generationSchema } from './generation.ts';
import type { TaskBody } from './record.ts';
import { type AttemptDetails, attemptDetailsShape, detailsOf } from './values/attempt-details.ts';
import { extensible } from './values/bounds.ts';
import {
  commitIdSchema,
  type PeerId,
  peerIdSchema,
  type TaskId,
  taskIdSchema,
  type WallMs,
  wallMs,
  wallMsSchema,
} from './values/ids.ts';
import { Limits } from './values/limits.ts';
import { addUsd, usdText } from './values/money.ts';
import { orNewer } from './values/newer.ts';
import { keptNotesSchema, type Note } from './values/notes.ts';
import { costSchema, nameSchema, sumSchema } from './values/schemas.ts';

/** What a task produced. `pullRequest` is null for a plain git remote. */
export const resultSchema = extensible({
  branch: z.string().max(300),
  commit: commitIdSchema.nullable(),
  pullRequest: extensible({
    number: z.int().positive(),
    url: z.string().max(1_000),
    state: z.enum(['open', 'closed', 'merged']),
  }).nullable(),
  /** Whether the repository's own test command passed. Absent or null if none was run. */
  verified: z.boolean().nullable().optional(),
  testProblem: testProblemSchema.optional(),
  /** Another agent's review before it was published. `remarks` null: it failed. Absent if nobody asked for one. */
  secondLook: extensible({
    by: z.string().min(1).max(50),
    remarks: z.int().min(0).max(99).nullable(),
  }).optional(),
});
export type TaskResult = z.infer<typeof resultSchema>;

const endedAs = 'newer: only later versions of issue-mesh know how it ended';

const outcomes = z.discriminatedUnion('type', [
  extensible({ type: z.literal('done'), result: resultSchema }),
  /** The agent failed. `final`: no other attempt could do better, for example because the branch is taken. */
  extensible({
    type: z.literal('failed'),
    reason: z.string().max(Limits.reason),
    final: z.boolean(),
    /** A folder on the worker's PC with work that could not be saved as a checkpoint. */
    keptIn: z.string().max(Limits.reason).optional(),
    /** The agent cannot go on without an answer from a person. */
    question: z.string().max(Limits.question).optional(),
    /** The PC on which a person has taken the work over. The agent has saved it, and has not failed. */
    takenBy: nameSchema.optional(),
  }),
  extensible({ type: z.literal('lapsed'), reason: z.string().max(Limits.reason) }),
  /** The worker could not do it, but the task is not at fault: no free slot, no access, no disk space. */
  extensible({ type: z.literal('refused'), why: causeSchema }),
  extensible({ type: z.literal('quota'), until: wallMsSchema.nullable(), why: causeSchema }),
  extensible({ type: z.literal('drained'), reason: z.string().max(Limits.reason) }),
  extensible({ type: z.literal('stopped'), reason: z.string().max(Limits.reason) }),
]);
export type Outcome = z.infer<typeof outcomes>;
/**
 * How an attempt ended. Only `failed` and `lapsed` count towards the limits. A newer outcome ends the task: nobody here
 * knows whether another attempt is wanted.
 */
export const outcomeSchema = orNewer<Outcome>(outcomes, 'type', { type: 'failed', reason: endedAs, final: true });

/** What a worker wants to push, and the branch tip that it may replace (null = the branch must not exist). */
export const publicationSchema = z.object({ commit: commitIdSchema, expectedTip: commitIdSchema.nullable() });
export type Publication = z.infer<typeof publicationSchema>;

export const attemptSchema = extensible({
  number: z.int().positive(),
  worker: peerIdSchema,
  startedAt: wallMsSchema,
  endedAt: wallMsSchema.nullable(),
  outcome: outcomeSchema.nullable(),
  /** The total cost, or the last reported one for an attempt that lapsed. Null if none was reported. */
  costUsd: costSchema.nullable(),
  /** What ran it: `codex`. Absent: the worker did not say, or was lost. */
  agent: nameSchema.optional(),
  ...attemptDetailsShape,
  checkpoints: z
    .array(
      extensible({
        commit: commitIdSchema,
        at: wallMsSchema,
        number: z.int().positive().optional(),
        finished: z.boolean().optional(),
      }),
    )
    .max(Limits.checkpointsKept)
    .default([]),
});
export type AttemptRecord = z.infer<typeof attemptSchema>;

const ends = z.discriminatedUnion('name', [
  extensible({ name: z.literal('done'), result: resultSchema }),
  extensible({
    name: z.literal('failed'),
    reason: z.string().max(Limits.reason),
    /** The agent's question. The next round continues with the answer. */
    question: z.string().max(Limits.question).optional(),
  }),
  extensible({
    name: z.literal('cancelled'),
    reason: z.string().max(Limits.reason),
    duplicateOf: taskIdSchema.nullable(),
  }),
]);
/** The phase of a task that has ended. */
export type End = z.infer<typeof ends>;
export const endSchema = orNewer<End>(ends, 'name', { name: 'failed', reason: endedAs });

const phases = z.discriminatedUnion('name', [
  extensible({ name: z.literal('open') }),
  extensible({ name: z.literal('assigned'), attempt: z.int().positive(), worker: peerIdSchema }),
  extensible({ name: z.literal('publishing'), attempt: z.int().positive(), worker: peerIdSchema }),
  ...ends.options,
  /** One that only newer programs know. `endedAt` says whether it is an end. If not, only they lead the task. */
  extensible({ name: z.literal('newer') }),
]);
export type Phase = z.infer<typeof phases>;
export const phaseSchema = orNewer<Phase>(phases, 'name', { name: 'newer' });

/**
 * The register's value: everything that the next leader needs, and nothing else. Only the task's leader writes it.
 *
 * `furthest` never decreases, although the phase goes back when an attempt lapses. Of two tasks with one key, the one
 * that got further wins. If this rank could drop, each could be cancelled in favour of the other.
 */
export const taskStateSchema = extensible({
  phase: phaseSchema,
  furthest: z.int().min(0).max(3),
  /** The number of attempts started so far. The next one gets this number plus one. */
  attemptsStarted: z.int().nonnegative(),
  attempts: z.array(attemptSchema).max(Limits.attemptsKept),
  failures: z.int().nonnegative(),
  /** Lapses since the last checkpoint. */
  lapses: z.int().nonnegative(),
  /** The total cost of all ended attempts, including those no longer listed. Never decreases. */
  spentUsd: sumSchema.default(0),
  /** When the task ended, by its leader's clock. Null for an open task. */
  endedAt: wallMsSchema.nullable().default(null),
  /** The last committed publication. The next attempt first asks the forge about it. */
  publication: publicationSchema.nullable(),
  /** The newest checkpoint, from which the next attempt continues. */
  checkpoint: checkpointSchema.nullable().default(null),
  /** What people have said since the task began, for every agent that works on it. Absent = nothing. */
  notes: keptNotesSchema.optional(),
  /** The generation in which this state was written. Null = the origin, which the task's record names. */
  generation: generationSchema.nullable().default(null),
  /** The seal: this register is closed, and the task continues in that generation (M1 to M3). */
  moved: generationSchema.nullable().default(null),
});
export type TaskState = z.infer<typeof taskStateSchema>;

export const Attempts = { maxFailures: 3, maxLapses: 5 } as const;

/** How far a task can get. */
export const Furthest = { open: 0, assigned: 1, publishing: 2, done: 3 } as const;

export const initialState: TaskState = {
  phase: { name: 'open' },
  furthest: Furthest.open,
  attemptsStarted: 0,
  attempts: [],
  failures: 0,
  lapses: 0,
  spentUsd: 0,
  endedAt: null,
  publication: null,
  checkpoint: null,
  generation: null,
  moved: null,
};

export type ActivePhase = Extract<Phase, { name: 'assigned' | 'publishing' }>;

export const isTerminal = (state: TaskState): boolean => endOf(state) !== null;

export function endOf({ phase, endedAt }: TaskState): End | null {
  if (phase.name === 'done' || phase.name === 'failed' || phase.name === 'cancelled') return phase;
  // The spread keeps what the phase stands for.
  return phase.name === 'newer' && endedAt !== null ? { ...phase, name: 'failed', reason: endedAs } : null;
}

/** Whether a newer program is working on the task in a way that this one does not know. */
export const isWithNewer = (state: TaskState): boolean => state.phase.name === 'newer' && !isTerminal(state);

/** When a task ended, or null if it has not. A leader's wrong clock cannot date that before the task itself. */
export const endTimeOf = ({ createdAt }: Pick<TaskBody, 'createdAt'>, state: TaskState): WallMs | null =>
  isTerminal(state) ? wallMs(Math.max(createdAt, state.endedAt ?? 0)) : null;

/** The attempt under way, if any. */
export const activePhase = (state: TaskState): ActivePhase | null =>
  state.phase.name === 'assigned' || state.phase.name === 'publishing' ? state.phase : null;

/** open → assigned when the leader has chosen a bid. */
export function assign(state: TaskState, worker: PeerId, at: WallMs): TaskState {
  expectPhase(state, 'open');
  const attempt = state.attemptsStarted + 1;
  const record: AttemptRecord = {
    number: attempt,
    worker,
    startedAt: at,
    endedAt: null,
    outcome: null,
    costUsd: null,
    checkpoints: [],
  };
  return {
    ...state,
    phase: { name: 'assigned', attempt, worker },
    furthest: Math.max(state.furthest, Furthest.assigned),
    attemptsStarted: attempt,
    attempts: [...state.attempts, record].slice(-Limits.attemptsKept),
  };
}

/** assigned → assigned, publishing → publishing when a majority of the electors has the worker's saved progress. */
export function saveCheckpoint(state: TaskState, checkpoint: Checkpoint): TaskState {
  const { attempt } = expectActive(state);
  if (checkpoint.attempt !== attempt) throw new Error(`bug: a checkpoint of attempt ${checkpoint.attempt}`);
  const { commit, at, number, finished } = checkpoint;
  return {
    ...state,
    checkpoint,
    lapses: 0,
    attempts: state.attempts.map((one) =>
      one.number === attempt
        ? { ...one, checkpoints: [...one.checkpoints, { commit, at, number, finished }].slice(-Limits.checkpointsKept) }
        : one,
    ),
  };
}

/** assigned | publishing → publishing when the worker asked for a grant to push `publication`. */
export function startPublishing(state: TaskState, publication: Publication): TaskState {
  const { attempt, worker } = expectActive(state);
  return {
    ...state,
    phase: { name: 'publishing', attempt, worker },
    furthest: Math.max(state.furthest, Furthest.publishing),
    publication,
  };
}

/**
 * assigned | publishing → open, done or failed when the attempt has ended.
 * Failed after the agent's third failure, after the fifth lapse without a checkpoint, or if the outcome is final.
 */
export function endAttempt(
  state: TaskState,
  outcome: Outcome,
  at: WallMs,
  costUsd: number | null = null,
  agent?: string,
  details: AttemptDetails = {},
): TaskState {
  const { attempt } = expectActive(state);
  const failures = state.failures + (outcome.type === 'failed' ? 1 : 0);
  const lapses = state.lapses + (outcome.type === 'lapsed' ? 1 : 0);
  const ended: TaskState = {
    ...state,
    failures,
    lapses,
    spentUsd: addUsd(state.spentUsd, costUsd ?? 0),
    attempts: state.attempts.map((one) =>
      one.number === attempt
        ? { ...one, endedAt: at, outcome, costUsd, ...(agent !== undefined && { agent }), ...detailsOf(details) }
        : one,
    ),
  };
  if (outcome.type === 'done') {
    return { ...ended, phase: { name: 'done', result: outcome.result }, furthest: Furthest.done, endedAt: at };
  }
  if (outcome.type === 'failed' && (outcome.final || failures >= Attempts.maxFailures)) {
    const { reason, question } = outcome;
    return { ...ended, phase: { name: 'failed', reason, ...(question !== undefined && { question }) }, endedAt: at };
  }
  if (lapses >= Attempts.maxLapses) {
    // A state with a longer reason could not be sent, so the task would never end.
    const reason = `${lapses} attempts lapsed: ${outcome.reason}`.slice(0, Limits.reason);
    return { ...ended, phase: { name: 'failed', reason }, endedAt: at };
  }
  return { ...ended, phase: { name: 'open' } };
}

/** The notes with their words. */
export const notesIn = ({ notes = [] }: Pick<TaskState, 'notes'>): readonly Note[] =>
  notes.filter((note): note is Note => 'text' in note);

export const hasNote = ({ notes = [] }: Pick<TaskState, 'notes'>, key: string): boolean =>
  notes.some((note) => note.key === key);

/** Whether the work is finished, so that no agent would read another note. */
export const isPastNotes = ({ phase, publication, checkpoint }: TaskState): boolean =>
  phase.name === 'publishing' || publication !== null || checkpoint?.finished === true;

/** open → open, assigned → assigned when a person has said something about the task. */
export const takeNote = (state: TaskState, note: Note): TaskState => ({
  ...state,
  notes: [...(state.notes ?? []), note],
});

/** The work is finished. Drops the notes that its agent did not get, so that they can start other work. */
export function keepHeard(state: TaskState, heard: readonly string[]): TaskState {
  const late = new Set(lateNotes(state, heard).map(({ key }) => key));
  return late.size === 0 ? state : { ...state, notes: state.notes?.filter(({ key }) => !late.has(key)) };
}

export const lateNotes = (state: TaskState, heard: readonly string[]): readonly Note[] =>
  notesIn(state).filter(({ key }) => !heard.includes(key));

/** For peers without notes: see `keptNotesSchema`. */
export const withoutWords = (state: TaskState): TaskState =>
  notesIn(state).length === 0 ? state : { ...state, notes: state.notes?.map(({ key }) => ({ key })) };

/**
 * Why no agent may work on the task any more: its budget is spent. Null if money is left or no agent is needed.
 * Publishing costs nothing, so finished work is still published.
 */
export function outOfBudgetReason(
  { spentUsd, checkpoint, publication }: TaskState,
  { limits }: TaskBody,
): string | null {
  const { budgetUsd } = limits;
  const isFinished = checkpoint?.finished === true || publication !== null;
  if (budgetUsd === null || spentUsd < budgetUsd || isFinished) return null;
  return `its budget of ${usdText(budgetUsd)} is spent: ${usdText(spentUsd)} so far`;
}

/** open → failed when no further attempt may start. */
export function giveUp(state: TaskState, reason: string, at: WallMs): TaskState {
  expectPhase(state, 'open');
  return { ...state, phase: { name: 'failed', reason }, endedAt: at };
}

/**
 * open | assigned → cancelled because a person asked for it or because another task has the same key. Publishing cannot
 * be cancelled.
 */
export function cancel(
  state: TaskState,
  reason: string,
  duplicateOf: TaskId | null,
  at: WallMs,
  costUsd: number | null = null,
): TaskState {
  const active = activePhase(state);
  if (active?.name === 'publishing' || isTerminal(state) || isWithNewer(state)) {
    throw new Error(`bug: cancel in phase ${state.phase.name}`);
  }
  const ended = active === null ? state : endAttempt(state, { type: 'stopped', reason }, at, costUsd);
  return { ...ended, phase: { name: 'cancelled', reason, duplicateOf }, endedAt: at };
}

/** Adds the seal, the last value of this generation's register. The phase stays. An ended task cannot be moved. */
export function seal(state: TaskState, next: Generation): TaskState {
  if (isTerminal(state) || state.moved !== null) throw new Error(`bug: seal in phase ${state.phase.name}`);
  return { ...state, moved: next };
}

/** The initial value of `next`'s register (M3): everything that the last generation had committed. */
export const succeed = (state: TaskState, next: Generation): TaskState => ({
  ...state,
  generation: next,
  moved: null,
});

function expectPhase(state: TaskState, name: Phase['name']): void {
  if (state.phase.name !== name) throw new Error(`bug: expected phase ${name}, found ${state.phase.name}`);
}

function expectActive(state: TaskState): ActivePhase {
  const active = activePhase(state);
  if (active === null) throw new Error(`bug: no attempt under way in phase ${state.phase.name}`);
  return active;
}
