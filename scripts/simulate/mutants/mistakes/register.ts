import type { Edit, Mutant } from '../mutant.ts';

const proposer = (find: string, replace: string): Edit => ({ file: 'src/election/proposer.ts', find, replace });
const acceptor = (find: string, replace: string): Edit => ({ file: 'src/election/acceptor.ts', find, replace });
const leaders = (find: string, replace: string): Edit => ({ file: 'src/peer/core/leader/leaders.ts', find, replace });
const registers = (find: string, replace: string): Edit => ({
  file: 'src/peer/core/electors/registers.ts',
  find,
  replace,
});

/**
 * Two things prevent a restarted peer from using a ballot again (P1): the ballot contains the incarnation, and a
 * proposer, which is also an elector, continues from the highest number on its own disk. Either one is enough, so a
 * mistake in one shows only if the other is missing too. These edits therefore keep the numbers only in memory.
 *
 * Replies are matched by the whole ballot, so they also lack the incarnation. That alone would do no harm, since no
 * link survives the end of a process.
 */
const numbersInMemory: readonly Edit[] = [
  leaders(
    '    candidacy.proposer.observeBallotNumber(Math.max(promised?.number ?? 0, lease?.ballot.number ?? 0));\n',
    '    const memory = this as unknown as { numbers: Map<string, number> | undefined };\n    memory.numbers ??= new Map();\n    const name = task + register.generation.id;\n    candidacy.proposer.observeBallotNumber(memory.numbers.get(name) ?? 0);\n',
  ),
  leaders(
    '    const { ballot } = candidacy.proposer;\n    const seat',
    `    const { ballot } = candidacy.proposer;
    memory.numbers.set(name, ballot?.number ?? 0);
    const seat`,
  ),
];

/** Mistakes about what is counted, stored and written. */
export const registerMutants: readonly Mutant[] = [
  {
    id: 'promises-by-message',
    mistake: 'P2: promises are counted, not the electors that made them',
    breaks: ['I1', 'I2', 'I9'],
    firstSeed: 197,
    edits: [
      proposer(
        'this.#promises.set(from, message.accepted);',
        'this.#promises.set((from + this.#promises.size) as PeerId, message.accepted);',
      ),
    ],
  },
  {
    id: 'acks-by-message',
    mistake: 'P4: acks are counted, not the electors that sent them',
    breaks: ['I1', 'I2', 'I6', 'I9'],
    firstSeed: 147,
    edits: [proposer('lastWrite.acks.add(from);', 'lastWrite.acks.add((from + lastWrite.acks.size) as PeerId);')],
  },
  {
    id: 'value-dropped',
    mistake: 'P2, P3: the value is forgotten with its lease, so the next leader starts from scratch',
    breaks: ['I2'],
    edits: [
      acceptor(
        'ballot, accepted: state.accepted, lease: holder',
        'ballot, accepted: holder === null ? null : state.accepted, lease: holder',
      ),
    ],
  },
  {
    id: 'promise-lost',
    mistake: 'A4: a restarted elector has forgotten its promise',
    breaks: ['I1', 'I2'],
    firstSeed: 71,
    edits: [acceptor('return { promised, accepted, lease };', 'return { promised: null, accepted, lease };')],
  },
  {
    id: 'not-rearmed',
    mistake: 'A4: a restarted elector does not treat the lease that it had accepted as live',
    breaks: ['I1', 'I2', 'I9'],
    edits: [acceptor('return { promised, accepted, lease };', 'return { promised, accepted, lease: null };')],
  },
  {
    id: 'vote-before-disk',
    mistake: 'A1, A2: an elector answers before its vote is on disk, where a later write puts it',
    breaks: ['I1', 'I2', 'I6'],
    edits: [
      registers(
        '    if (shouldPersist) step.persist(toDurableRecord(register));',
        '    if (shouldPersist) step.persistLazily(toDurableRecord(register));',
      ),
    ],
  },
  {
    id: 'write-as-renewal',
    mistake: 'A2: an elector writes no value of a ballot to its disk but the first, as if all others were renewals',
    breaks: ['I1', 'I2', 'I6'],
    edits: [
      acceptor('    isSameVersion(state.accepted.valueVersion, valueVersion);\n', '    valueVersion !== null;\n'),
    ],
  },
  {
    id: 'committed-unchecked',
    mistake: 'News: an elector takes the state that it has accepted for the committed one, whatever its version',
    breaks: ['I2'],
    edits: [
      {
        file: 'src/peer/core/task-updates.ts',
        find: 'if (acceptedWrite === null || !isSameVersion(acceptedWrite.valueVersion, version))',
        replace: 'if (acceptedWrite === null)',
      },
    ],
  },
  {
    id: 'write-from-committed',
    mistake:
      'P5: a write, or the renewal that repeats it, starts from the last committed value although a later write is unanswered',
    breaks: ['I2'],
    edits: [
      proposer('value: change(value),\n      acks', 'value: change(this.#committed?.value ?? value), acks'),
      proposer(
        'const { version, valueVersion, value, acks } = this.#expectLeading(now);',
        'const { version, acks } = this.#expectLeading(now);\n    const { valueVersion, value } = this.#committed as CommittedWrite;',
      ),
    ],
  },
  {
    id: 'write-after-release',
    mistake: 'P6: a leader that has released its ballot keeps writing with it',
    breaks: ['I1', 'I2'],
    edits: [proposer('const { ballot } = this;\n    this.stepDown();', 'const { ballot } = this;')],
  },
  {
    id: 'no-incarnation',
    mistake:
      'P1, P2: ballots and the matching of replies lack the incarnation, so a restarted peer uses a ballot again',
    breaks: ['I1', 'I2'],
    edits: [...numbersInMemory, leaders('{ peer: self, incarnation }', '{ peer: self, incarnation: 0 * incarnation }')],
  },
];
