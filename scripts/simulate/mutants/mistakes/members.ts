import type { Edit, Mutant } from '../mutant.ts';

const list = 'src/peer/core/mesh/member-list.ts';

const withoutHearsay: readonly Edit[] = [
  { file: 'src/peer/core/mesh/members.ts', find: '...authors, ...heardOf, ', replace: '' },
  { file: 'src/peer/core/mesh/known-peers.ts', find: 'this.#peers.has(peer) ||', replace: 'true ||' },
];

/** Mistakes about who belongs to the mesh. */
export const memberMutants: readonly Mutant[] = [
  {
    id: 'removed-let-in',
    mistake: 'Members: a removed PC that shows its old key at the door gets the new one',
    breaks: ['I21'],
    edits: [
      {
        file: 'src/peer/core/mesh/members.ts',
        find: "return entry.isMember ? 'member' : 'removed';",
        replace: "return 'member';",
      },
    ],
  },
  {
    id: 'key-kept-to-itself',
    mistake: 'Members: a peer that changes the key or the list tells no other one, and does not compare it later',
    breaks: ['I21'],
    edits: [
      {
        file: 'src/peer/core/mesh/members.ts',
        find: "      step.send(peer, { type: 'members', ...this.payloadFor(peer), reply: false });",
        replace: '      void peer;',
      },
      {
        file: 'src/peer/core/mesh/members.ts',
        find: 'if (digest === this.digest ||',
        replace: 'if (digest !== null ||',
      },
    ],
  },
  {
    id: 'later-word-wins',
    mistake: 'R1: an admission with a higher number overrides a removal that its author did not know',
    breaks: ['I21'],
    profile: 'members',
    firstSeed: 210,
    edits: [{ file: list, find: 'body.overrides?.includes(shortHashOf(removal)) ?? ', replace: '' }],
  },
  {
    id: 'any-author-trusted',
    mistake: 'R2: a peer accepts whom a removed or unknown PC has admitted',
    breaks: ['I21'],
    profile: 'members',
    edits: [
      {
        file: list,
        find: 'if (!isTrusted(entry.body.edit.by) && !exemptAdmissions.includes(entry)) continue;',
        replace: '',
      },
    ],
  },
  {
    id: 'late-removal-voids',
    mistake: 'R3: a removal is void if its author is removed at any time, even later',
    breaks: ['I21'],
    profile: 'members',
    edits: [
      {
        file: list,
        find: 'if (removedAuthors.get(list)?.has(edit.by)) {',
        replace: 'if (otherList.entryByPeer.get(edit.by)?.body.isMember === false) {',
      },
    ],
  },
  {
    id: 'members-forgotten',
    mistake: 'Members: whom an idle peer has met is on its disk only after its next vote, so a crash can shut them out',
    breaks: ['I21'],
    profile: 'members',
    edits: [
      {
        file: 'src/peer/core/mesh/known-peers.ts',
        find: 'step.persist(record);',
        replace: 'step.persistLazily(record);',
      },
      ...withoutHearsay,
    ],
  },
  {
    id: 'hearsay-ignored',
    mistake: 'Members: the PC that closes the mesh admits only the PCs that it has met itself',
    breaks: ['I23'],
    profile: 'members',
    edits: withoutHearsay,
  },
];
