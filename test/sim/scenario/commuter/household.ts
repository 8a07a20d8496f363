import { isTerminal } from '../../../../src/protocol/state.ts';
import { discardedUsdOf } from '../../../../src/protocol/task/discarded-costs.ts';
import { addUsd } from '../../../../src/protocol/values/money.ts';
import { flawless, VirtualChecks } from '../../forge/checks.ts';
import { VirtualClaimRefs } from '../../forge/claim-refs.ts';
import { FollowUps } from '../../forge/follow-ups.ts';
import { VirtualForge } from '../../forge/forge.ts';
import { Maintainers } from '../../forge/maintainers.ts';
import { Wire } from '../../forge/wire.ts';
import { type AgentTraits, Workers } from '../../forge/workers.ts';
import { Observers } from '../../observers/observers.ts';
import { Trace } from '../../observers/trace.ts';
import { ReportedCosts } from '../../oracles/claims/kept-work.ts';
import { EventQueue } from '../../queue.ts';
import { Random } from '../../random.ts';
import type { Pc, RunOptions, RunResult, Violation } from '../../result.ts';
import { World } from '../../world.ts';
import { Equipment } from '../nights/equipment.ts';
import { drawLongQueueLength } from '../pcs.ts';
import { traitsOf } from '../profile.ts';
import { maxBackoffMs, Vendors } from '../vendor/vendors.ts';
import { withVersions } from '../versions.ts';
import { CommuterRepository } from './repository.ts';

const metMs = 5_000;
const stretchMs = 60_000;
/** The time limit of I5 for each issue that is left after the week. */
const issueMs = 10 * 60_000;
const bugShare = 0.25;

const { calm } = traitsOf;
const agents: AgentTraits = {
  ...calm.agents,
  workMs: [60_000, 420_000],
  failures: 0.03,
  questions: 0.2,
  shareBeforeQuestion: 0.5,
};

export interface Household {
  readonly world: World;
  readonly random: (purpose: string) => Random;
  readonly observers: Observers;
  readonly repository: CommuterRepository;
  /** The laptop comes first. A retired PC is left out. */
  readonly names: readonly string[];
  /** The PCs that run today's version. */
  readonly currentPcs: readonly string[];
  setOnline(name: string, isOnline: boolean): void;
}

interface Habits {
  readonly pcRange: readonly [fewest: number, most: number];
  /** The share of runs with one more member, which never comes back. */
  readonly retiredShare: number;
  /** If set, the PCs have unequal agents, budgets and working hours, and the models have troubles for this many days. */
  readonly troubledDays?: number;
  /** The share of runs in which one PC has a test command that no other PC can run. */
  readonly authorShare?: number;
  /** Runs the days. At their end, all PCs are on and at home. */
  live(household: Household): void;
}

/** Runs one person's PCs, which watch one repository. */
export function runHousehold(options: RunOptions, habits: Habits): RunResult {
  const { pcRange, retiredShare, troubledDays, authorShare = 0, live } = habits;
  const { seed, profile, durationMs: dayMs } = options;
  const root = new Random(seed).fork(profile);
  const random = (purpose: string): Random => root.fork(purpose);
  const equalPcs = drawPcs(options, pcRange, random('pcs'));
  const hasAuthor = random('has author').chance(authorShare);
  const pcs = hasAuthor ? withAuthor(equalPcs, random('roles')) : equalPcs;
  const author = pcs.find(({ commandRole }) => commandRole === 'author')?.name ?? null;
  const names = pcs.map(({ name }) => name);
  const retired = random('retired').chance(retiredShare) ? ['retired'] : [];

  const [queue, trace, observers] = [new EventQueue(), new Trace(), new Observers()];
  const forge = new VirtualForge(() => queue.nowMs, observers);
  const offlinePcs = new Set<string>();
  const connect = (purpose: string) => Object.assign(new Wire(queue, random(purpose), calm.wire), { offlinePcs });
  const wire = connect('wire');
  const checks = new VirtualChecks(pcs, random('checks'), { ...flawless, ...(hasAuthor && { bugs: bugShare }) });
  const workers = new Workers(
    forge,
    wire,
    random('agents'),
    { ...agents, workMs: options.workMs ?? agents.workMs },
    checks,
  );
  const maintainers = new Maintainers(queue, random('maintainers'), forge, { ...calm.maintainers, comments: 0.35 });
  const longQueueLength = drawLongQueueLength(random('long queues'));
  const plainSpecs = pcs.map((pc) => ({ ...pc, longQueueLength }));
  const versionedSpecs = withVersions(plainSpecs, options.beside, random('versions'));
  const times = troubledDays && {
    startsWithinMs: (troubledDays - 0.5) * dayMs,
    shortestMs: dayMs / 10,
    longestMs: dayMs,
  };
  const vendors = times ? new Vendors(random('vendors'), () => queue.nowMs, times) : null;
  const equipment = vendors && new Equipment(versionedSpecs, vendors, random('equipment'), dayMs);
  workers.api = vendors;
  const specs = [...(equipment?.specs ?? versionedSpecs), ...retired.map((name) => ({ name }))];
  const world = new World(specs, {
    queue,
    random,
    agents: workers,
    claimRefs: new VirtualClaimRefs(connect('claims')),
    conditions: calm.conditions,
    timing: { budgetDayMs: dayMs },
    observer: observers,
    trace,
    recording: false,
  });
  const followUps = new FollowUps(world, forge, author);
  const repository = new CommuterRepository(world, random('repository'), followUps, offlinePcs);
  const costs = new ReportedCosts();
  for (const observer of [maintainers, followUps, repository, costs]) observers.add(observer);
  observers.judge.watchClaims({ members: world.names, abilities: equipment, author });
  observers.judge.watchOutages({ badTasks: new Set(), doAgentsFail: true });
  equipment?.attach(world);
  if (equipment !== null) observers.add(equipment);
  const setOnline = (peer: string, isOnline: boolean): void => {
    if (isOnline) offlinePcs.delete(peer);
    else offlinePcs.add(peer);
    observers.see({ at: world.nowMs, peer, type: 'internet', isOnline });
  };

  world.runFor(metMs);
  for (const name of retired) world.kill(name);
  repository.watch(names);
  const currentPcs = versionedSpecs.flatMap((spec) => ('program' in spec ? [] : spec.name));
  live({ world, random, observers, repository, names, currentPcs, setOnline });

  workers.calmDown();
  maintainers.calmDown();
  equipment?.calmDown(world.nowMs);
  // A spent budget lasts until the next day, and a backoff may follow the last outage.
  const unsolved = finishWork({ world, repository, names, observers }, equipment === null ? 0 : dayMs + maxBackoffMs);
  const { judge, history, failovers, named, log } = observers;
  return {
    seed,
    profile,
    peers: world.names,
    pcs,
    virtualMs: world.nowMs,
    events: trace.events,
    violations: [...judge.violations, ...unsolved, ...names.flatMap((name) => checkCosts(world, name, costs))],
    exceptions: judge.exceptions,
    notes: judge.notes,
    occurred: named.counts,
    trace: trace.hash,
    lastEvents: judge.findings.length === 0 ? [] : log.about(judge.suspect),
    tasks: history.histories(
      (task) => world.phase('desktop', task) ?? 'lost',
      (task) => workers.durationsOf(task),
    ),
    faults: history.faults,
    failoversMs: failovers.ms,
    headlessFailoversMs: failovers.headlessMs,
    agentTime: workers.agentTime.totals,
    traffic: null,
  };
}

function drawPcs({ peers }: RunOptions, pcRange: Habits['pcRange'], random: Random): readonly Pc[] {
  return Array.from({ length: Math.max(2, peers || random.whole(...pcRange)) }, (_, index) => ({
    name: ['laptop', 'desktop'][index] ?? `server${index - 1}`,
    specialties: ['general'],
    capacity: random.whole(1, 2),
    speed: 1,
  }));
}

/** Makes one PC the author of a test command. Some borrowers cannot judge one of their own checks either. */
function withAuthor(pcs: readonly Pc[], random: Random): readonly Pc[] {
  const author = random.pick(pcs);
  return pcs.map((pc) => {
    if (pc === author) return { ...pc, commandRole: 'author' };
    const lacks = random.weighted({ nothing: 2, tests: 1, job: 1 });
    return { ...pc, commandRole: 'borrower', ...(lacks !== 'nothing' && { lacks }) };
  });
}

/** With all PCs at home, every task must end, and every issue must get a result. */
function finishWork(
  { world, repository, names, observers }: Pick<Household, 'world' | 'repository' | 'names' | 'observers'>,
  longestWaitMs: number,
): readonly Violation[] {
  const isBusy = (name: string): boolean =>
    repository.listUnsolved(name).length > 0 || world.tasks(name).some(({ state }) => !isTerminal(state));
  const untilMs = world.nowMs + longestWaitMs + (repository.listUnsolved('desktop').length + 3) * issueMs;
  do world.runFor(stretchMs);
  while ((names.some(isBusy) || observers.judge.isAuthorAwaited) && world.nowMs < untilMs);
  const at = world.nowMs;
  for (const task of observers.judge.acknowledged)
    for (const peer of names) observers.see({ at, peer, type: 'shows', task, phase: world.phase(peer, task) });
  for (const peer of names)
    for (const view of world.tasks(peer))
      if (view.state.phase.name === 'done') observers.see({ at, peer, type: 'shows-result', view });
  return names.flatMap((name) =>
    repository
      .listUnsolved(name)
      .map((key) => ({ invariant: 'I5', atMs: at, text: `${name} has no result for ${key}` })),
  );
}

function checkCosts(world: World, name: string, { totalUsd }: ReportedCosts): readonly Violation[] {
  const shownUsd = world
    .tasks(name)
    .flatMap((task) => [task.state.spentUsd, discardedUsdOf(task)])
    .reduce(addUsd, 0);
  const text = `${name} shows $${shownUsd}, and the agents have reported $${totalUsd}`;
  return shownUsd === totalUsd ? [] : [{ invariant: 'I33', atMs: world.nowMs, text }];
}
