import type { TaskId } from '../../src/protocol/values/ids.ts';
import type { Observation, Observer } from './observation.ts';
import { TrueAccounts } from './oracles/accounts.ts';
import { TakenOverAlone } from './oracles/alone.ts';
import { LeadersApart } from './oracles/apart.ts';
import { QuorateAttempts, WithinCapacity } from './oracles/attempts.ts';
import { NewestCheckpoint } from './oracles/checkpoints.ts';
import { FewOpenTasks } from './oracles/crowds.ts';
import { DuplicatesEnd } from './oracles/duplicates.ts';
import { EndsAreFinal } from './oracles/ends.ts';
import { ForgeFence } from './oracles/forge.ts';
import { WithinFunds } from './oracles/funds.ts';
import { OneGrant } from './oracles/grants.ts';
import { OneLeader } from './oracles/lease.ts';
import { ShutOut } from './oracles/members.ts';
import { HeardNotes } from './oracles/notes.ts';
import { Electorates, type Finding, type IdOf } from './oracles/oracle.ts';
import { StartsInOrder } from './oracles/order.ts';
import { Progress } from './oracles/progress.ts';
import { PromptStarts } from './oracles/prompt.ts';
import { AnsweredQuestions } from './oracles/questions.ts';
import { GrowingRegisters } from './oracles/registers.ts';
import { KeptForRetries } from './oracles/retries.ts';
import { RoundsGoOn } from './oracles/rounds.ts';
import { OneOfTwins } from './oracles/twins.ts';
import { AgreedWatches } from './oracles/watches.ts';
import type { Violation } from './result.ts';
import { peerIdOf, type World } from './world.ts';

/** After the first violation many others follow, but the first ones show the cause. */
const mostFindings = 20;

/** All oracles together, I1 to I22. I18 and I19 need a run without faults. */
export class Judge implements Observer {
  readonly findings: Finding[] = [];
  readonly registers: GrowingRegisters;
  readonly #electorates = new Electorates();
  readonly #exempt: readonly string[];
  readonly #progress: Progress;
  readonly #oracles: readonly Observer[];

  constructor(idOf: IdOf = peerIdOf, isPeaceful = false, exempt: readonly string[] = []) {
    this.#exempt = exempt;
    const report = (finding: Finding): void => this.#note(finding);
    this.registers = new GrowingRegisters(report, this.#electorates);
    this.#progress = new Progress(report);
    this.#oracles = [
      this.#electorates,
      new OneLeader(report),
      this.registers,
      new ForgeFence(report),
      new OneOfTwins(report, idOf),
      this.#progress,
      new DuplicatesEnd(report),
      new QuorateAttempts(report, this.registers, idOf),
      new WithinCapacity(report),
      new EndsAreFinal(report, this.#electorates),
      new RoundsGoOn(report),
      new OneGrant(report),
      new NewestCheckpoint(report, this.registers, this.#electorates),
      new KeptForRetries(report, this.#electorates, idOf),
      new AnsweredQuestions(report, idOf),
      new HeardNotes(report, idOf),
      new WithinFunds(report),
      new LeadersApart(report, idOf, this.#electorates),
      new AgreedWatches(report, idOf),
      new FewOpenTasks(report, idOf),
      new ShutOut(report),
      new TakenOverAlone(report, idOf),
      new TrueAccounts(report, this.registers, this.#electorates),
      ...(isPeaceful ? [new PromptStarts(report), new StartsInOrder(report)] : []),
    ];
  }

  see(observation: Observation): void {
    for (const oracle of this.#oracles) oracle.see(observation);
  }

  get violations(): readonly Violation[] {
    return this.findings.map(({ invariant, at, task, text }) => ({
      invariant,
      atMs: Math.round(at),
      text: task === null ? text : `task ${task.slice(0, 8)}: ${text}`,
    }));
  }

  get acknowledged(): ReadonlySet<TaskId> {
    return this.#progress.acknowledged;
  }

  /** The task of the first finding. */
  get suspect(): TaskId | null {
    return this.findings[0]?.task ?? null;
  }

  #note(finding: Finding): void {
    if (this.#exempt.includes(finding.invariant)) return;
    if (this.#electorates.isExempt(finding.invariant, finding.task) || this.findings.length >= mostFindings) return;
    this.findings.push(finding);
  }
}

/** The violations in a recorded run of the world so far. Empty if every invariant held. */
export function violations(world: World): readonly string[] {
  const judge = new Judge();
  for (const observation of world.observed) judge.see(observation);
  return judge.violations.map(({ invariant, atMs, text }) => `${invariant} at ${atMs}: ${text}`);
}
