import type { Edit, Mutant } from '../mutant.ts';

const edit = (file: string, find: string, replace: string): Edit => ({ file: `src/peer/core/${file}`, find, replace });
const orphans = 'claims/orphans.ts';

const mistakes: readonly Mutant[] = [
  {
    id: 'orphan-not-started',
    mistake: 'O1: a PC with a free slot does not take over a task whose majority is away',
    breaks: ['I35'],
    edits: [edit(orphans, 'next.includes(entry.task.id) || ', '')],
  },
  {
    id: 'clock-step-is-sleep',
    mistake:
      "Sleep: every jump of the wall clock starts the orphans' minute again, so a PC with a stepped clock takes over nothing",
    breaks: ['I35'],
    edits: [edit('core.ts', 'jumpMs >= config.timing.silenceTimeoutMs', 'jumpMs !== 0')],
  },
  {
    id: 'orphan-needs-model',
    mistake: 'O1: a PC does not take over a task whose model it lacks',
    breaks: ['I35'],
    edits: [edit('worker/bidder.ts', '(entry, step, needsTakeover)', '(entry, step)')],
  },
  {
    id: 'end-written-late',
    mistake: 'C5: a PC writes an end only with its next claim for that work, or with the release of its claim',
    breaks: ['I43'],
    edits: [edit('claims/claim-keeper.ts', '...claimedEnds.listUnwritten(step), ', '')],
  },
  {
    id: 'finished-task-forgotten',
    mistake: 'Ending: after a night, a PC has forgotten the tasks that had ended, unless it finds them in a claim',
    breaks: ['I32'],
    edits: [
      edit(
        'tasks/catalogue.ts',
        'for (const task of tasks) this.#insert(task);',
        `const ended = stored.knowledge.filter(({ knowledge }) => isTerminal(knowledge.state)).map(({ task }) => task);
        for (const task of tasks) if (!ended.includes(task.id)) this.#insert(task);`,
      ),
    ],
  },
  {
    id: 'pending-cancel-waits',
    mistake: 'O1: a PC does not take over a task to cancel it',
    breaks: ['I35'],
    edits: [edit(orphans, 'if (hasPendingCancel(entry)) return claims.isEffective(body.repository, now);', '')],
  },
  {
    id: 'every-orphan-taken',
    mistake: 'O1: a PC takes over every task whose majority is away, also one that another side has claimed',
    breaks: ['I36'],
    edits: [edit(orphans, 'next.includes(entry.task.id) || ', 'true || ')],
  },
  {
    id: 'first-poll-skipped',
    mistake: 'O2: a PC takes over the task of a watched repository before its side has polled',
    breaks: ['I37'],
    edits: [edit(orphans, "? 'first-poll' : 'free-slot'", "? 'free-slot' : 'free-slot'")],
  },
  {
    id: 'pending-request-forgotten',
    mistake: 'O3: a pending cancel or note is not on disk',
    breaks: ['I38'],
    edits: [edit('tasks/catalogue.ts', '...(pendingRequests && { pendingRequests }),', '')],
  },
  {
    id: 'takeover-withdraws-cancel',
    mistake: 'O3: an automatic takeover withdraws a pending cancel, like `peer adopt`',
    breaks: ['I38'],
    edits: [
      edit(
        'electors/adoption.ts',
        'const absentNames =',
        'this.#cancelRequests.withdrawCancel(task.id, step); const absentNames =',
      ),
    ],
  },
  {
    id: 'overruled-in-silence',
    mistake: 'O3: a result that ignores a cancel or a note has no warning',
    breaks: ['I38'],
    edits: [edit('requests/overruling.ts', 'if (!isOverruled || ', 'if (true || ')],
  },
  {
    id: 'known-checkpoint-salvaged',
    mistake: 'C7: a holder that has saved nothing offers the checkpoint that it began with, and replaces a newer one',
    breaks: ['I10'],
    firstSeed: 85,
    edits: [edit('claims/salvage.ts', ' && !isKnown)', ')')],
  },
  {
    id: 'released-claim-salvaged',
    mistake: "C7: a PC that wakes takes a released claim for its own, and offers its old work in place of another PC's",
    breaks: ['I10'],
    firstSeed: 79,
    edits: [edit('claims/salvage.ts', "lastWorker === 'this-pc' || ", 'true || ')],
  },
  {
    id: 'request-not-carried',
    mistake: 'C10: a PC ignores a request on a pull request that it finds in a claim',
    breaks: ['I39'],
    edits: [edit('claims/claimed-requests.ts', 'known === undefined && ', 'false && ')],
  },
  {
    id: 'note-not-carried',
    mistake: 'C10: a PC ignores the notes that it finds in a claim',
    breaks: ['I39'],
    edits: [edit('claims/claimed-requests.ts', 'note of this.#listNotesToKeep(written)', 'note of []')],
  },
];

/** Mistakes with tasks whose majority is away, and with the forks that their takeover makes. */
export const orphanMutants: readonly Mutant[] = mistakes.map((mutant) => ({ ...mutant, profile: 'nights' }));
