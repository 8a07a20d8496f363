import type { Edit, Mutant } from '../mutant.ts';

const edit = (file: string, find: string, replace: string): readonly Edit[] => [{ file, find, replace }];
const folder = 'src/peer/core/claims';

const mistakes: readonly Mutant[] = [
  {
    id: 'running-agent-unclaimed',
    mistake: 'C1: only a new attempt claims its work, and not one that is running when a member goes missing',
    breaks: ['I30'],
    edits: edit(
      `${folder}/claim-keeper.ts`,
      'if (claims.needsClaim(run.task, step.monoMs)) {',
      'if (run.isWaiting && claims.needsClaim(run.task, step.monoMs)) {',
    ),
  },
  {
    id: 'healthy-claim-taken',
    mistake: 'C3: a PC takes a claim at once, although the holder does not name it',
    breaks: ['I31'],
    edits: edit('src/election/claims.ts', '!holder.sees.includes(contender.peer) || ', ''),
  },
  {
    id: 'question-not-carried',
    mistake: 'C5: a claim carries only results, and no question or failure',
    breaks: ['I32', 'I43'],
    edits: edit(
      `${folder}/claimed-ends.ts`,
      'end === null || isOutdated',
      "entry.state.phase.name !== 'done' || end === null || isOutdated",
    ),
  },
  {
    id: 'work-not-salvaged',
    mistake: 'C7: the surviving task continues from its own checkpoint',
    breaks: ['I33'],
    edits: edit('src/peer/core/worker/jobs.ts', 'salvaged?.saved ?? ', ''),
  },
  {
    id: 'moved-work-unclaimed',
    mistake: 'C9: finished work loses its claim while it waits for the PC that will test it',
    breaks: ['I33'],
    profile: 'nights',
    edits: edit(`${folder}/reservations.ts`, 'this.#reserveMovedWork(entry, step) ??', ''),
  },
  {
    id: 'salvaged-work-unclaimed',
    mistake: 'C9: work that was offered at a reconnect loses its claim while no PC on its side can start',
    breaks: ['I33'],
    profile: 'nights',
    firstSeed: 481200139,
    edits: edit(`${folder}/reservations.ts`, 'this.#reserveSalvage(entry, step) ??', ''),
  },
  {
    id: 'claim-renewed-by-others',
    mistake: "C3: another PC's write into a dead holder's claim restarts its expiry",
    breaks: ['I35'],
    profile: 'nights',
    firstSeed: 592310251,
    edits: edit(`${folder}/claim-cache.ts`, 'isUnrenewed ? cached.seenAt : monoMs', 'monoMs'),
  },
  {
    id: 'discarded-cost-trimmed',
    mistake: 'C7: the summary of a long history leaves out what the losing history has cost',
    breaks: ['I33'],
    profile: 'nights',
    firstSeed: 481200150,
    edits: edit('src/peer/core/tasks/trim-history.ts', 'mustReachAll(event) ? 2 : 1', '1'),
  },
  {
    id: 'discarded-number-reused',
    mistake: 'C7: after a restart, a PC runs an attempt with a number that it has used in the losing history',
    breaks: ['I33'],
    profile: 'nights',
    firstSeed: 370104404,
    edits: edit('src/peer/core/worker/worker.ts', 'isDiscardedAttempt(event) && ', 'false && '),
  },
  {
    id: 'cost-discarded',
    mistake: 'C7: a PC that comes back does not learn what the losing history has cost',
    breaks: ['I33'],
    edits: edit(`${folder}/claim-keeper.ts`, 'salvage.onPeerReturned(peer, step);', ''),
  },
  {
    id: 'saved-work-not-awaited',
    mistake: 'C9: a PC without the saved work starts an answer at once',
    breaks: ['I34'],
    edits: edit(`${folder}/work-locator.ts`, 'since + timing.savedWorkWaitMs', 'since'),
  },
];

/** Mistakes of PCs that cannot reach each other. */
export const claimMutants: readonly Mutant[] = mistakes.map((mutant) => ({ profile: 'commuter', ...mutant }));
