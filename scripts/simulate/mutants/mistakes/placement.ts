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
        find: '!mayStart || !hasSlot',
        replace: '!mayStart',
      },
    ],
  },
  {
    id: 'many-extra-slots',
    mistake: 'Placement: a full peer accepts any number of rechecks',
    breaks: ['I7'],
    profile: 'rechecks',
    // Only here several rechecks wait for a full peer.
    size: { peers: 2, tasks: 60 },
    edits: [
      {
        file: 'src/peer/core/worker/worker.ts',
        find: ' && !this.#unendedRuns.some((run) => run.isInExtraSlot)',
        replace: '',
      },
    ],
  },
  {
    id: 'extra-slot-for-any-task',
    mistake: 'Placement: a full peer gives its extra slot to a task that needs an agent',
    breaks: ['I7'],
    profile: 'calm',
    size: { peers: 1, tasks: 20 },
    edits: [
      {
        file: 'src/peer/core/worker/bidder.ts',
        find: 'fitsExtraSlot(entry) && worker.offersExtraSlot',
        replace: 'worker.offersExtraSlot',
      },
      { file: 'src/peer/core/worker/worker.ts', find: '{ ...terms, agent: null }', replace: 'terms' },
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
        file: 'src/election/placement/queue.ts',
        find: '1 / (1 + others.filter((other) => competesFor(task, other)).length)',
        replace: '1 / 1_000',
      },
    ],
  },
  {
    id: 'own-specialty-waits',
    mistake: 'Placement: a free peer takes the oldest task, although a task of its own specialty waits',
    breaks: ['I19'],
    profile: 'calm',
    size: { peers: 0, tasks: 60 },
    edits: [
      {
        file: 'src/election/placement/queue.ts',
        find: 'specialistHeadStartMs = 3_600_000',
        replace: 'specialistHeadStartMs = 0',
      },
    ],
  },
  {
    id: 'new-priority-ignored',
    mistake: "Placement: bidders order the queue by a task's first priority",
    breaks: ['I19'],
    profile: 'calm',
    size: { peers: 0, tasks: 60 },
    edits: [
      {
        file: 'src/peer/core/worker/waiting-tasks.ts',
        find: 'priorityOf(task.body, state)',
        replace: 'task.body.priority',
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
        find: 'if (bestRival !== undefined && byPrecedence(bestRival, entry) < 0) return bestRival.task.id;',
        replace: 'return null;',
      },
    ],
  },
];
