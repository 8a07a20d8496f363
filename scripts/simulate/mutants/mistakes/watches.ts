import type { Mutant } from '../mutant.ts';

/** Mistakes about watched repositories. */
export const watchMutants: readonly Mutant[] = [
  {
    id: 'older-edit-wins',
    mistake: 'Watches: a peer replaces its entry with whatever it hears last, also with an older edit',
    breaks: ['I15'],
    edits: [
      {
        file: 'src/peer/core/watches/entries.ts',
        find: '  existing === undefined || compareEntries(entry, existing) > 0;',
        replace: '  existing === undefined || compareEntries(entry, existing) !== 0;',
      },
    ],
  },
  {
    id: 'edit-not-counted',
    mistake: 'Watches: an edit gets no higher number than the edits that its peer knows',
    breaks: ['I15'],
    edits: [
      {
        file: 'src/peer/core/watches/watches.ts',
        find: 'Math.max(0, ...counts) + 1',
        replace: 'Math.max(1, ...counts)',
      },
    ],
  },
  {
    id: 'grant-not-recorded',
    mistake: "Watches: a task does not record the watch's other repositories",
    breaks: ['I26'],
    edits: [
      {
        file: 'src/peer/core/requests/submissions.ts',
        find: 'isWatched ? (watch.with ?? (draft.with && [])) : draft.with',
        replace: 'draft.with',
      },
    ],
  },
  {
    id: 'poller-cannot-read',
    mistake: 'Watches: the first peer polls a repository, whether or not it can read it',
    breaks: ['I15'],
    edits: [
      {
        file: 'src/peer/core/watches/pollers.ts',
        find: 'polls.has(pollId) ? [peer] : []',
        replace: '[peer]',
      },
    ],
  },
  {
    id: 'silent-poller-kept',
    mistake: 'Watches: a suspended peer stays the poller, because its connections are open',
    breaks: ['I15'],
    edits: [{ file: 'src/peer/core/mesh/membership.ts', find: ', ...this.#silentSince.keys()]', replace: ']' }],
  },
  {
    id: 'silence-never-ends',
    mistake: 'Watches: a peer that was suspended still counts as absent after it has continued',
    breaks: ['I15'],
    edits: [{ file: 'src/peer/core/mesh/membership.ts', find: 'else this.#silentSince.delete(peer);', replace: '' }],
  },
  {
    id: 'newer-ignored',
    mistake: 'Watches: a peer polls although a peer with a newer program, which it cannot talk to, does so too',
    breaks: ['I15'],
    edits: [
      {
        file: 'src/peer/core/watches/incompatible-peers.ts',
        find: 'tracked.pollableIds.has(pollId) || isNew(tracked)',
        replace: 'false',
      },
    ],
  },
  {
    id: 'newer-not-told',
    mistake: 'Watches: a peer that meets one with a newer program, which it cannot talk to, tells no other peer',
    breaks: ['I15'],
    edits: [
      {
        file: 'src/peer/core/watches/incompatible-peers.ts',
        find: 'step.sendAll(this.#membership.neighbours(), introduction);',
        replace: '',
      },
    ],
  },
  {
    id: 'followed-once',
    mistake:
      'Events: a key names no comment or commit, so only the first review and the first failed checks are answered',
    breaks: ['I15'],
    edits: [
      {
        file: 'src/watch/follow-up/pull-to-task.ts',
        find: 'newestRequest.id}`), threads, reviews };',
        replace: 'pull.number}`), threads, reviews };',
      },
      {
        file: 'src/watch/follow-up/pull-to-task.ts',
        find: "'checks', pull.head), failedChecks",
        replace: "'checks', 'any'), failedChecks",
      },
    ],
  },
];
