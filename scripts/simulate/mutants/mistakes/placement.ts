import type { Mutant } from '../mutant.ts';

/** Mistakes about which peer gets which task. */
export const placementMutants: readonly Mutant[] = [
  {
    id: 'beyond-capacity',
    mistake: 'Placement: a worker accepts an assignment although all its slots are in use',
    breaks: ['I7'],
    edits: [
      {
        file: 'src/peer/core/worker/worker.ts',
        find: '!mayStart || this.runningCount >= this.#config.capacity',
        replace: '!mayStart',
      },
    ],
  },
  {
    id: 'queue-jumped',
    mistake: 'Placement: a free peer bids for all waiting tasks at once, so chance decides which one starts',
    breaks: ['I19'],
    profile: 'calm',
    // Only here tasks wait for most of the time.
    size: { peers: 3, tasks: 40 },
    edits: [
      {
        file: 'src/peer/core/worker/bidder.ts',
        find: '1 / (1 + otherPeers.filter((other) => seemsCapable(other, body)).length)',
        replace: '1 / 1_000',
      },
    ],
  },
  {
    id: 'worker-leads',
    mistake: 'Placement: a leader that assigns a task to itself keeps leading it',
    breaks: ['I14'],
    edits: [
      {
        file: 'src/peer/core/leader/leadership.ts',
        find: '    if (!this.#proposer.isWriting && this.#shouldHandOverLease()) return this.#tenure.handOver(step);\n',
        replace: '',
      },
    ],
  },
  {
    id: 'assigned-again',
    mistake: 'Placement: a new leader assigns the attempt that it finds under way once more',
    breaks: ['I6'],
    edits: [
      {
        file: 'src/peer/core/leader/auctions.ts',
        find: 'worker === unsentAssignment?.worker && startedAt === unsentAssignment.startedAt',
        replace: 'worker !== "" && startedAt !== null',
      },
    ],
  },
  {
    id: 'twins-unresolved',
    mistake: 'Duplicates: if two tasks have one key, neither gives way',
    breaks: ['I3'],
    edits: [
      {
        file: 'src/peer/core/tasks/catalogue.ts',
        find: 'return bestRival !== undefined && byPrecedence(bestRival, entry) < 0 ? bestRival.task.id : null;',
        replace: 'return null;',
      },
    ],
  },
];
