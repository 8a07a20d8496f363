import type { Mutant } from '../mutant.ts';

/** Mistakes about how much a single PC may ask of the others. */
export const crowdMutants: readonly Mutant[] = [
  {
    id: 'open-tasks-unlimited',
    mistake: 'Open tasks: a peer submits another task, however many of its own are still open',
    breaks: ['I20'],
    // The oracle counts a PC's tasks since its last start, and hostile runs restart a PC too often.
    profile: 'rough',
    size: { peers: 3, tasks: 40 },
    edits: [
      {
        file: 'src/peer/core/tasks/open-tasks.ts',
        find: 'return this.#countOf(submitter) + pendingCount < this.#maxOpen;',
        replace: 'return pendingCount < this.#maxOpen;',
      },
    ],
  },
];
