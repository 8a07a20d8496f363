import type { Edit, Mutant } from '../mutant.ts';

const leadership = (find: string, replace: string): Edit => ({
  file: 'src/peer/core/leader/leadership.ts',
  find,
  replace,
});
const supervision = (find: string, replace: string): Edit => ({
  file: 'src/peer/core/leader/supervision.ts',
  find,
  replace,
});
const leaders = (find: string, replace: string): Edit => ({ file: 'src/peer/core/leader/leaders.ts', find, replace });
/** The simulator's own version of the publisher. */
const publisher = (find: string, replace: string): Edit => ({ file: 'test/sim/forge/publishing.ts', find, replace });

const tip = (find: string, replace: string): Edit => ({ file: 'src/agents/publish/judge-tip.ts', find, replace });

/** Mistakes between the commit and the pull request. */
export const publishingMutants: readonly Mutant[] = [
  {
    // Without its lease the leader cannot commit anything, so only the worker knows about the grant.
    id: 'late-grant',
    mistake: 'P4: a leader gives grants for a minute after its deadline, because it does not check the deadline first',
    breaks: ['I6', 'I9'],
    edits: [
      leaders(
        'const leadership = this.#activeLeadership(message.task, step);',
        'const leadership = this.#candidacies.get(message.task)?.leadership ?? null;',
      ),
      leaders(
        '    if (!candidacy.proposer.isLeader(step.now)) return this.#onBallotLost(task, candidacy, step);\n',
        "    if (!candidacy.proposer.isLeader(step.now)) {\n      const late = candidacy as { ballotStartedAt?: number | undefined };\n      late.ballotStartedAt ??= step.monoMs;\n      const isOver = step.monoMs - late.ballotStartedAt > 60_000;\n      if (!isOver) return step.setTimer({ type: 'renew', task, ballot }, this.#deps.config.timing.renewIntervalMs);\n      late.ballotStartedAt = undefined;\n      return this.#onBallotLost(task, candidacy, step);\n    }\n",
      ),
      leadership(
        '    if (!this.#proposer.isLeader(step.now) || this.#proposer.isWriting || this.#proposer.committed === null) return;\n    const state = this.#proposer.committed.value;\n',
        '    if (this.#proposer.isWriting || this.#proposer.committed === null) return;\n    const state = this.#proposer.committed.value;\n    if (!this.#proposer.isLeader(step.now)) return this.#supervision.grantLate(state, activePhase(state), step);\n',
      ),
      supervision(
        '  #scheduleLapseCheck(step: Step): void {\n',
        "  grantLate(state: TaskState, runningAttempt: ActivePhase | null, step: Step): void {\n    const publishRequest = this.#publishRequest;\n    if (publishRequest === null || runningAttempt?.attempt !== publishRequest.attempt) return;\n    this.#handlePublishRequest(publishRequest, { ...state, publication: publishRequest }, { ...runningAttempt, name: 'publishing' }, step);\n  }\n\n  #scheduleLapseCheck(step: Step): void {\n",
      ),
    ],
  },
  {
    id: 'grant-from-answer',
    mistake: 'Grants: a worker counts a grant from the answer, not from its request',
    breaks: ['I9'],
    edits: [
      {
        file: 'src/peer/core/worker/reporter.ts',
        find: 'this.#config.timing.usableGrantFraction - elapsedMs(sentAt, step.now);',
        replace: 'this.#config.timing.usableGrantFraction;',
      },
    ],
  },
  {
    id: 'lapse-before-grant',
    mistake: 'Grants: a publishing attempt lapses before its grant has expired',
    breaks: ['I9'],
    edits: [
      supervision(
        "if (activePhase.name === 'publishing' && this.#grantExpiresAt !== null && step.monoMs < this.#grantExpiresAt) {",
        'if (this.#grantExpiresAt !== null && step.monoMs < 0) {',
      ),
    ],
  },
  {
    id: 'grant-not-inherited',
    mistake: 'Grants: a new leader does not wait for the grant that the last one may have given',
    breaks: ['I9'],
    edits: [supervision("    if (activePhase.name === 'publishing') this.#awaitGrantExpiry(expiresAt);\n", '')],
  },
  {
    id: 'grant-wait-restarted',
    mistake: 'Grants: a leader that wins its own lease again waits for a whole grant again',
    breaks: ['I35'],
    profile: 'nights',
    firstSeed: 258,
    edits: [supervision('this.#tenure.inheritedGrantExpiry ?? ', '')],
  },
  {
    id: 'push-without-lease',
    mistake: 'Fence: the branch is pushed without compare-and-swap, and overwrites what is there',
    breaks: ['I3'],
    edits: [
      publisher(
        'forge.push({ place: this.#place, commit, expectedTip, by: job.run }),',
        'forge.push({ place: this.#place, commit, expectedTip: forge.tip(this.#place)?.commit ?? null, by: job.run }),',
      ),
    ],
  },
  {
    id: 'closed-pulls-ignored',
    mistake: 'Fence: closed and merged pull requests are ignored before a new one is opened',
    breaks: ['I3'],
    edits: [publisher("(['open', 'merged', 'closed'] as const)", "(['open'] as const)")],
  },
  {
    id: 'old-pull-adopted',
    mistake: 'Fence: an old pull request counts as the result, because its branch had the same name',
    breaks: ['I3'],
    edits: [publisher('.filter((pull) => forge.hasWorkOf(pull, job.task.id, this.#event))', '')],
  },
  {
    // Two checks find the work of a duplicate, so this mutant drops both: on the branch and among the pull requests.
    id: 'duplicate-unrecognized',
    mistake: 'Fence: the work of a duplicate counts as that of another mesh, so a second branch is used beside it',
    breaks: ['I3'],
    firstSeed: 289,
    edits: [
      tip("blockingCommit.event === work.event ? 'duplicate' : 'others'", "'others'"),
      { file: 'test/sim/forge/forge.ts', find: ' || at?.event === event', replace: '' },
    ],
  },
  {
    // Two checks protect the same commits, so this mutant drops both: the look at the branch's tip and the
    // compare-and-swap.
    id: 'follow-up-overwrites',
    mistake: 'Fence: a follow-up replaces what others have pushed to the pull request since it started',
    breaks: ['I3'],
    firstSeed: 357,
    edits: [
      tip(
        "return tip.commit === work.start ? { type: 'push', expectedTip: work.start } : { type: 'moved' };",
        "return { type: 'push', expectedTip: tip.commit };",
      ),
      publisher(
        'forge.push({ place: this.#place, commit, expectedTip: start, by: job.run }),',
        'forge.push({ place: this.#place, commit, expectedTip: found.expectedTip, by: job.run }),',
      ),
    ],
  },
  {
    id: 'event-answered-twice',
    mistake: 'Fence: a follow-up does not look whether a commit of the pull request already answers its event',
    breaks: ['I3'],
    edits: [
      tip(' || (tip.event !== null && tip.event === work.event)', ''),
      publisher('tip.event === this.#event :', 'false :'),
      publisher('if (answer !== null)', 'if (false)'),
    ],
  },
];
