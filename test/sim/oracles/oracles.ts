import type { TaskId } from '../../../src/protocol/values/ids.ts';
import type { Observation, Observer } from '../observers/observation.ts';
import type { ExceptionCounts, NoteCounts, Violation } from '../result.ts';
import { peerIdOf, type World } from '../world.ts';
import { type ClaimFacts, RunningAgents } from './claims/agents.ts';
import { AnswersFindWork } from './claims/answers.ts';
import { HealthyHolders, SalvagedWork } from './claims/kept-work.ts';
import { EndsAreWritten, OneFinisher, SharedEnds, ShortOverlaps } from './claims/one-agent.ts';
import { NoTaskIsLeft, StalePcsAsk, TakeoversSpareHolders } from './claims/orphans.ts';
import { RequestsOutlast } from './claims/requests.ts';
import { TypedRequestsReach } from './claims/typed-requests.ts';
import { TakenOverAlone } from './election/alone.ts';
import { LeadersApart } from './election/apart.ts';
import { OneLeader } from './election/lease.ts';
import { GrowingRegisters } from './election/registers.ts';
import { covers, type Exception } from './exceptions.ts';
import { ShutOut } from './members/members.ts';
import { TrueAccounts } from './money/accounts.ts';
import { WithinFunds } from './money/funds.ts';
import {
  CorrectedDeclines,
  findWorkingPc,
  type ModelFacts,
  NoIdleModels,
  NoNeedlessSubstitute,
  type OutageFacts,
  RespectedLimits,
  SurvivedOutages,
} from './money/models.ts';
import { FreeRechecks } from './money/rechecks.ts';
import { Electorates, type Finding, type IdOf } from './oracle.ts';
import { DuplicatesEnd } from './results/duplicates.ts';
import { EndsAreFinal } from './results/ends.ts';
import { ForgeFence } from './results/forge.ts';
import { OneGrant } from './results/grants.ts';
import { KnownResolutions } from './results/resolutions.ts';
import { RoundsGoOn } from './results/rounds.ts';
import { EndsStopAgents } from './results/stopped-agents.ts';
import { OneOfTwins } from './results/twins.ts';
import { QuorateAttempts, WithinCapacity } from './scheduling/attempts.ts';
import { FewOpenTasks } from './scheduling/crowds.ts';
import { StartsInOrder } from './scheduling/order.ts';
import { Progress } from './scheduling/progress.ts';
import { PromptStarts } from './scheduling/prompt.ts';
import { AgreedWatches } from './watches.ts';
import { AuthorsAnswer } from './work/authors.ts';
import { LastEditsKept } from './work/cancelled-work.ts';
import { NewestCheckpoint } from './work/checkpoints.ts';
import { BoundedMoves, NoVerdictShopping, TestedElsewhere } from './work/moves.ts';
import { HeardNotes } from './work/notes.ts';
import { RecordedGrants } from './work/other-repositories.ts';
import { AnsweredQuestions } from './work/questions.ts';
import { KeptForRetries } from './work/retries.ts';

/** After the first violation many others follow, but the first ones show the cause. */
const mostFindings = 20;
/** The invariants that hold only within one history of a task. */
const withinOneHistory: readonly string[] = ['I1', 'I6', 'I9', 'I17'];

/** By then, two PCs that have just met know each other's tasks, and have answered for them. */
const settledMs = 120_000;

/** All oracles together, I1 to I22 and I24 to I29. I18, I19 and I27 need a run without faults. */
export class Judge implements Observer {
  readonly findings: Finding[] = [];
  readonly registers: GrowingRegisters;
  readonly #electorates: Electorates;
  readonly #idOf: IdOf;
  readonly #progress: Progress;
  readonly #oracles: Observer[];
  readonly #requests = new RequestsOutlast((finding) => this.#note(finding));
  /** By invariant and exception. */
  readonly #excusedTasks = new Map<string, Set<TaskId | null>>();
  #awaitedAuthor: AuthorsAnswer | null = null;

  constructor(idOf: IdOf = peerIdOf, isPeaceful = false) {
    this.#idOf = idOf;
    this.#electorates = new Electorates(idOf);
    const report = (finding: Finding): void => this.#note(finding);
    this.registers = new GrowingRegisters(report, this.#electorates);
    this.#progress = new Progress(report);
    this.#oracles = [
      this.#electorates,
      new OneLeader(report),
      this.registers,
      new ForgeFence(report, this.#electorates),
      new OneOfTwins(report, idOf),
      this.#progress,
      new DuplicatesEnd(report),
      new QuorateAttempts(report, this.registers, idOf),
      new WithinCapacity(report),
      new EndsAreFinal(report, this.#electorates),
      new EndsStopAgents(report, this.#electorates),
      new RoundsGoOn(report),
      new OneGrant(report),
      new KnownResolutions(report),
      new RecordedGrants(report),
      new NewestCheckpoint(report, this.registers, this.#electorates),
      new KeptForRetries(report, this.#electorates, idOf),
      new LastEditsKept(report, this.#electorates, idOf),
      new AnsweredQuestions(report, idOf),
      new HeardNotes(report, idOf),
      new WithinFunds(report),
      new FreeRechecks(report),
      new LeadersApart(report, idOf, this.#electorates),
      new AgreedWatches(report, idOf),
      new FewOpenTasks(report, idOf),
      new ShutOut(report),
      new TakenOverAlone(report, idOf),
      new TrueAccounts(report, this.registers, this.#electorates),
      new NoVerdictShopping(report),
      new BoundedMoves(report),
      ...(isPeaceful ? [new PromptStarts(report), new StartsInOrder(report), new TestedElsewhere(report)] : []),
    ];
  }

  /** Adds I30 to I39, I43 and I44, which hold only while every PC uses claims and the git server answers. */
  watchClaims(facts: ClaimFacts): void {
    const report = (finding: Finding): void => this.#note(finding);
    const agents = new RunningAgents(facts);
    const oracles = [
      ShortOverlaps,
      HealthyHolders,
      SalvagedWork,
      AnswersFindWork,
      NoTaskIsLeft,
      TakeoversSpareHolders,
      StalePcsAsk,
    ].map((Oracle) => new Oracle(report, agents, this.#electorates));
    const sharedEnds = new SharedEnds(facts.members.length);
    const ends = [new OneFinisher(report, sharedEnds, this.#idOf), new EndsAreWritten(report, agents, sharedEnds)];
    // I43 looks at the time first, so it must see an observation before `sharedEnds` does.
    this.#oracles.push(agents, ...ends, sharedEnds, this.#requests, new TypedRequestsReach(report), ...oracles);
    if (facts.author) {
      this.#awaitedAuthor = new AuthorsAnswer(report, agents, facts.author);
      this.#oracles.push(this.#awaitedAuthor);
    }
    if (facts.abilities === null) return;
    this.#oracles.push(
      new NoNeedlessSubstitute(report, (peer, task, at) => agents.findPcWithModel(peer, task, at - settledMs)),
    );
  }

  /** Adds I40, and I11 for the limits of model families. */
  watchOutages(facts: OutageFacts): void {
    const report = (finding: Finding): void => this.#note(finding);
    this.#oracles.push(new SurvivedOutages(report, facts), new RespectedLimits(report));
  }

  /** Adds I41 and I42 for PCs that are always on and in reach. */
  watchModels(facts: ModelFacts): void {
    const report = (finding: Finding): void => this.#note(finding);
    this.#oracles.push(
      new NoIdleModels(report, facts),
      new CorrectedDeclines(report),
      new NoNeedlessSubstitute(report, (_, task) => findWorkingPc(facts, task)),
    );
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

  get exceptions(): ExceptionCounts {
    return Object.fromEntries([...this.#excusedTasks].map(([name, tasks]) => [name, tasks.size]));
  }

  get notes(): NoteCounts {
    return this.#requests.noteCounts;
  }

  get acknowledged(): ReadonlySet<TaskId> {
    return this.#progress.acknowledged;
  }

  /** Whether an open pull request waits for an author's result. */
  get isAuthorAwaited(): boolean {
    return this.#awaitedAuthor?.isAwaited === true;
  }

  /** The task of the first finding. */
  get suspect(): TaskId | null {
    return this.findings[0]?.task ?? null;
  }

  #note(finding: Finding): void {
    const exception = this.#findException(finding);
    if (exception !== null && covers(exception, finding.invariant)) {
      const name = `${finding.invariant} ${exception}`;
      this.#excusedTasks.set(name, (this.#excusedTasks.get(name) ?? new Set<TaskId | null>()).add(finding.task));
    } else if (this.findings.length < mostFindings) this.findings.push(finding);
  }

  #findException({ invariant, task, exception = null }: Finding): Exception | null {
    return task !== null && withinOneHistory.includes(invariant) ? this.#electorates.exceptionFor(task) : exception;
  }
}

/** The violations in a recorded run of the world so far. Empty if every invariant held. */
export function violations(world: World): readonly string[] {
  const judge = new Judge();
  for (const observation of world.observed) judge.see(observation);
  return judge.violations.map(({ invariant, atMs, text }) => `${invariant} at ${atMs}: ${text}`);
}
