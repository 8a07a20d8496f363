import type { Edit, Mutant } from '../mutant.ts';

const proposer = (find: string, replace: string): Edit => ({ file: 'src/election/proposer.ts', find, replace });
const registers = (find: string, replace: string): Edit => ({
  file: 'src/peer/core/electors/registers.ts',
  find,
  replace,
});

/** Mistakes in moving a task to its next electorate. */
export const generationMutants: readonly Mutant[] = [
  {
    id: 'lead-on-seal',
    mistake: 'M1: a peer that finds a sealed value starts to lead, instead of only committing it again',
    breaks: ['I1', 'I2'],
    edits: [proposer("value.moved === null ? 'accepting' : 'sealing'", "'accepting'")],
  },
  {
    // With its deadline, this mistake would do no harm: only the sealing leader itself (at the ack) or a later ballot
    // (after the deadline) can install the next generation. So here only the ack ends the lease.
    id: 'seal-until-ack',
    mistake: 'M1: the leader leads until its seal is acknowledged, instead of stopping before it sends the seal',
    breaks: ['I1', 'I9'],
    edits: [
      proposer("    this.#phase = 'sealing';\n    this.#leaseDeadline = null;\n", "    this.#phase = 'sealing';\n"),
      proposer(
        '  isLeader(now: Now): boolean {\n',
        "  isLeader(now: Now): boolean {\n    if (this.#phase === 'sealing') return this.#leaseDeadline !== null;\n",
      ),
    ],
  },
  {
    id: 'install-on-one-ack',
    mistake: 'M2: the next generation is installed after a single elector has acknowledged the seal',
    breaks: ['I1', 'I2'],
    edits: [
      proposer(
        'if (lastWrite.acks.size !== majorityOf(this.#register.electors.length)) return noEvent;',
        "if (lastWrite.acks.size !== (this.#phase === 'sealing' ? 1 : majorityOf(this.#register.electors.length))) return noEvent;",
      ),
    ],
  },
  {
    id: 'vote-uninstalled',
    mistake: 'M3: an elector votes before it has installed its generation, and the installation overwrites its vote',
    breaks: ['I1', 'I2'],
    edits: [
      registers(
        "      step.send(from, { type: 'need-install', task, generation });\n",
        '      const self = this as unknown as { early: Map<string, Register> | undefined };\n      self.early ??= new Map();\n      const early = self.early.get(generation) ?? {\n        task,\n        generation: { number: 1, id: generation, electorate: [], forced: false },\n        initial: initialState,\n        acceptor: initialAcceptorState,\n      };\n      self.early.set(generation, early);\n      return early;\n',
      ),
      registers(
        '    if (shouldPersist) step.persist(toDurableRecord(register));',
        '    if (shouldPersist && register.generation.electorate.length > 0) step.persist(toDurableRecord(register));',
      ),
    ],
  },
  {
    id: 'cut-taken-for-death',
    mistake: 'Two PCs: a peer that is only unreachable counts as ended, so both work on the task after a short cut',
    breaks: ['I22'],
    edits: [
      {
        file: 'src/peer/core/core.ts',
        find: 'membership.onPeerDown(input.peer, input.hasEnded, step);',
        replace: 'membership.onPeerDown(input.peer, true, step);',
      },
    ],
  },
];
