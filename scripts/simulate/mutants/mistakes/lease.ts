import type { Edit, Mutant } from '../mutant.ts';

const proposer = (find: string, replace: string): Edit => ({ file: 'src/election/proposer.ts', find, replace });
const timing = (find: string, replace: string): Edit => ({ file: 'src/protocol/timing.ts', find, replace });

/** P4 without its second half: only the monotonic clock ends a lease. */
const monotonicOnly = proposer(
  'return now.monoMs < expiresAtMonoMs && Math.abs(now.wallMs - sentAtWallMs) < this.#leaseMs;',
  'return now.monoMs < expiresAtMonoMs;',
);

/** Mistakes about how long a peer may consider itself the leader. */
export const leaseMutants: readonly Mutant[] = [
  {
    id: 'deadline-at-ack',
    mistake: 'P1, P4: the deadline is counted from the majority of acks, not from before the messages were sent',
    breaks: ['I1', 'I2', 'I9'],
    edits: [
      proposer(
        '    if (!this.#isBeforeInFlightDeadline(now)) return noEvent;\n\n    const isNewLeader',
        '    const isNewLeader',
      ),
      proposer(
        '    this.#leaseDeadline = this.#inFlightDeadline;\n',
        '    this.#leaseDeadline = this.#newDeadline(now);\n',
      ),
    ],
  },
  {
    id: 'one-deadline',
    mistake:
      'P4, P5: one variable holds the deadlines of the lease and of the write in flight, so an unanswered write extends the lease',
    breaks: ['I1', 'I2', 'I9'],
    edits: [
      proposer(
        'seq: version.seq + 1 };\n    this.#inFlightDeadline = this.#newDeadline(now);',
        'seq: version.seq + 1 };\n    this.#inFlightDeadline = this.#newDeadline(now);\n    this.#leaseDeadline = this.#inFlightDeadline;',
      ),
      proposer(
        'this.#register.electors.length);\n    this.#inFlightDeadline = this.#newDeadline(now);',
        'this.#register.electors.length);\n    this.#inFlightDeadline = this.#newDeadline(now);\n    this.#leaseDeadline = this.#inFlightDeadline;',
      ),
    ],
  },
  {
    id: 'resend-extends',
    mistake:
      'P5: a renewal sends the same version again with a new deadline, and electors acknowledge it without extending the lease',
    breaks: ['I1', 'I2', 'I9'],
    edits: [proposer('version: { ballot: version.ballot, seq: version.seq + 1 },', 'version,')],
  },
  {
    id: 'belief-by-timer',
    mistake: 'P4: a timer ends the lease, and no handler checks the deadline',
    breaks: ['I1', 'I2', 'I9'],
    edits: [
      proposer(
        "return (\n      this.#phase === 'leading' && this.#leaseDeadline !== null && this.#isBeforeDeadline(this.#leaseDeadline, now)\n    );",
        "return this.#phase === 'leading';",
      ),
    ],
  },
  {
    id: 'lease-too-long',
    mistake: 'Timing: D_P is longer than D_A',
    breaks: ['I1', 'I2', 'I9'],
    edits: [timing('leaseMs: 4_000', 'leaseMs: 6_000')],
  },
  {
    id: 'no-drift-margin',
    mistake: 'Timing: D_A is D_P, without the margin for a slow clock',
    breaks: ['I1', 'I2', 'I9'],
    firstSeed: 147,
    edits: [timing('electorLeaseMs: 4_400', 'electorLeaseMs: 4_000')],
  },
  {
    id: 'sleep-undetected',
    mistake: 'P4: only the monotonic clock ends a lease, and the core is not told about one sleep',
    breaks: ['I1', 'I2', 'I9'],
    edits: [monotonicOnly],
  },
  {
    // Breaking only the driver would have no effect: the second half of P4 would still end each lease in time.
    id: 'wake-up-unnoticed',
    mistake: 'Sleep, P4: neither the driver nor the wall clock detects a sleep, so leases from before it stay valid',
    breaks: ['I1', 'I2', 'I9'],
    edits: [
      monotonicOnly,
      {
        file: 'src/peer/sleep-detector.ts',
        find: 'return Math.abs(jumpMs) < minJumpMs ? 0 : jumpMs;',
        replace: 'return 0 * jumpMs;',
      },
    ],
  },
  {
    id: 'ballot-not-released',
    mistake: 'P6: a candidate that gives up leaves its lease with the electors, so all wait until it ends',
    breaks: ['I18'],
    profile: 'distant',
    edits: [
      {
        file: 'src/peer/core/leader/leaders.ts',
        find: 'for (const { to, message } of candidacy.proposer.release()) step.send(to, message);',
        replace: 'candidacy.proposer.stepDown();',
      },
    ],
  },
];
