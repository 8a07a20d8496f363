import type { Mutant } from '../mutant.ts';

/** Mistakes about what failed tasks leave for the next round: their saved work and their questions. */
export const savedWorkMutants: readonly Mutant[] = [
  {
    id: 'failed-work-removed',
    mistake: 'Saved work: a peer removes the checkpoints of a task as soon as it hears that it has failed',
    breaks: ['I13'],
    edits: [
      {
        file: 'src/peer/core/tasks/catalogue.ts',
        find: "state.phase.name === 'failed' || ",
        replace: '',
      },
    ],
  },
  {
    id: 'stopped-work-removed',
    mistake: 'Saved work: a peer removes the checkpoints of a task that a person has cancelled',
    breaks: ['I13'],
    edits: [
      {
        file: 'src/peer/core/tasks/saved-work.ts',
        find: 'return mayHaveWork && [entry, ...retries].some(isCurrent);',
        replace: 'return false;',
      },
    ],
  },
  {
    id: 'last-edits-forgotten',
    mistake: 'Saved work: a worker tells nobody of the checkpoint that it makes after a cancel',
    breaks: ['I13'],
    firstSeed: 83,
    edits: [
      {
        file: 'src/peer/core/claims/cancelled-work.ts',
        find: 'this.#awaitingEnd.set(task.id, checkpoint);',
        replace: '',
      },
    ],
  },
  {
    id: 'withdrawal-cancels',
    mistake:
      'Saved work: the leader cancels a round whose request was deleted, so that no retry continues the work of earlier rounds',
    breaks: ['I13'],
    edits: [
      { file: 'src/peer/core/leader/leadership.ts', find: 'cancelRequest?.keepsWork === true', replace: 'false' },
    ],
  },
  {
    // The leader tells its worker, and the worker sees the end by itself, so this mutant drops both.
    id: 'withdrawal-runs-on',
    mistake: 'Saved work: a leader that is its own worker lets the agent of a withdrawn round go on',
    breaks: ['I8'],
    firstSeed: 81,
    edits: [
      { file: 'src/peer/core/leader/leadership.ts', find: " || outcome?.type === 'stopped'", replace: '' },
      {
        file: 'src/peer/core/worker/worker.ts',
        find: 'if (isTerminal(state)) this.onTaskUpdate(task.id, step);',
        replace: '',
      },
    ],
  },
  {
    id: 'session-removed',
    mistake: 'Saved work: a peer removes the session of published work, so that nobody can go on with it',
    breaks: ['I13'],
    edits: [{ file: 'src/peer/core/pruning.ts', find: 'if (!tasksWithSessions.has(entry)) ', replace: '' }],
  },
  {
    id: 'retry-afresh',
    mistake:
      'Saved work: the record of a retry does not name the saved work of the failed round, so the retry starts from scratch',
    breaks: ['I13'],
    edits: [
      {
        file: 'src/peer/core/requests/submissions.ts',
        find: 'const [savedWork] = endedEntries.flatMap((entry) => newestWorkOf(entry) ?? []);',
        replace: 'const savedWork = undefined;',
      },
    ],
  },
  {
    id: 'cancelled-retry-afresh',
    mistake: 'Saved work: the retry of a cancelled task starts from scratch',
    breaks: ['I13'],
    firstSeed: 44,
    edits: [
      {
        file: 'src/peer/core/requests/submissions.ts',
        find: 'hasFailed(state) || isStop(terminalPhaseOf(state))',
        replace: 'hasFailed(state)',
      },
    ],
  },
  {
    id: 'saved-work-ignored',
    mistake: 'Saved work: the first attempt of a retry ignores the saved work that its record names',
    breaks: ['I13'],
    edits: [
      {
        file: 'src/peer/core/tasks/saved-work.ts',
        find: 'if (checkpoint === null) return task.body.savedWork ?? handedOverWork({ task, state });',
        replace: 'if (checkpoint === null) return null;',
      },
    ],
  },
  {
    id: 'question-not-shown',
    mistake: "Questions: a task ends without its agent's question, so nobody can answer it",
    breaks: ['I16'],
    edits: [
      {
        file: 'src/protocol/state.ts',
        find: "phase: { name: 'failed', reason, ...(question !== undefined && { question }) }",
        replace: "phase: { name: 'failed', reason }",
      },
    ],
  },
  {
    id: 'answered-again',
    mistake: 'Questions: a peer accepts an answer although it knows a later round, and starts another one',
    breaks: ['I16'],
    firstSeed: 87,
    edits: [
      {
        file: 'src/peer/core/requests/submissions.ts',
        find: 'const isLatestWithoutResult = latestEntry?.task.body.round === body.round && endedWithoutResult(latestEntry.state);',
        replace: 'const isLatestWithoutResult = latestEntry !== undefined;',
      },
    ],
  },
  {
    id: 'answers-merged',
    mistake: 'Questions: of two answers at the same moment, a peer accepts both, but the record has only the first',
    breaks: ['I16'],
    edits: [
      {
        file: 'src/peer/core/requests/submissions.ts',
        find: 'const hasNoRetryYet = isLatestWithoutResult && this.#findPreflight(body.key) === undefined;',
        replace: 'const hasNoRetryYet = isLatestWithoutResult;',
      },
    ],
  },
];
