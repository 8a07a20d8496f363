import type { Mutant } from '../mutant.ts';

/** Mistakes about what people say while a task is worked on. */
export const noteMutants: readonly Mutant[] = [
  {
    id: 'note-accepted-unheard',
    mistake: 'Notes: the leader accepts a note before the worker has reported that its agent gets it',
    breaks: ['I17'],
    edits: [
      {
        file: 'src/peer/core/leader/notes.ts',
        find: 'if (notesInTransit.some(({ key }) => key === note.key)) continue;',
        replace: '',
      },
    ],
  },
  {
    id: 'note-told-again',
    mistake: 'Notes: the worker tells its agent a note with every message of the leader, until it is heard',
    breaks: ['I17'],
    edits: [
      {
        file: 'src/peer/core/worker/worker.ts',
        find: 'run.notes.some(({ key }) => key === note.key) || ',
        replace: '',
      },
    ],
  },
];
