import type { Edit, Mutant } from '../mutant.ts';

const pruning = (find: string, replace: string): Edit => ({ file: 'src/peer/core/pruning.ts', find, replace });
const resolutions = (find: string, replace: string): Edit => ({
  file: 'src/peer/core/watches/resolutions.ts',
  find,
  replace,
});

/** Mistakes about what is kept of tasks that ended long ago. */
export const pruningMutants: readonly Mutant[] = [
  {
    id: 'pruned-without-trace',
    mistake: 'Pruning: a task is forgotten together with its result',
    breaks: ['I4', 'I8'],
    edits: [pruning('    if (tombstone !== null) this.#deps.catalogue.tombstones.add(tombstone, step);\n', '')],
  },
  {
    id: 'merge-not-asked-for',
    mistake: 'Pruning: new neighbours neither tell each other of merged pull requests, nor ask about open ones',
    breaks: ['I25'],
    edits: [
      resolutions('inBatches(this.#pullRequests.all())', 'inBatches([])'),
      resolutions('inBatches(queries)', 'inBatches([])'),
    ],
  },
  {
    id: 'dismissal-not-passed-on',
    mistake: 'Resolutions: a peer keeps to itself a dismissal that a new neighbour has told it of',
    breaks: ['I25'],
    edits: [resolutions("step.broadcast({ type: 'resolution', task, resolution }, [from]);", ';')],
  },
  {
    id: 'continuable-pruned',
    mistake: 'Pruning: of many ended tasks, those that somebody may retry are pruned like all others',
    breaks: ['I13'],
    edits: [
      {
        file: 'src/peer/core/tasks/surplus.ts',
        find: 'olderTasks.filter(isContinuable).slice(0, Limits.endedTasks)',
        replace: 'olderTasks.filter(isContinuable).slice(0, 0)',
      },
    ],
  },
  {
    id: 'round-forgotten',
    mistake: 'Pruning: once its tasks are pruned, a key is submitted as if it were new',
    breaks: ['I8'],
    edits: [
      {
        file: 'src/peer/core/requests/submissions.ts',
        find: 'const tombstone = this.#catalogue.tombstones.latest(draft.key);',
        replace: 'const tombstone = this.#catalogue.tombstones.latest("");',
      },
    ],
  },
  {
    id: 'tombstone-ignored',
    mistake: 'Pruning: a peer that knows a task as open continues it despite a tombstone',
    breaks: ['I5'],
    firstSeed: 67,
    edits: [
      pruning(
        '    if (entry !== undefined) this.#deleteTask(entry, step);\n',
        '    if (entry !== undefined) return;\n',
      ),
    ],
  },
];
