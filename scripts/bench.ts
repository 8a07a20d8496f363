/**
 * Measures the mesh with five peers in five processes on this machine. `--json` prints one line, `--quick` makes fewer
 * runs, and `--only killed` measures only the parts with that word in their name. `--project Cargo` does the
 * same among the projects of `--only tested`. `--with etcd,redis,nats` also gives the
 * same tasks to those programs, if they are installed. Each run also measures the machine itself, for comparison.
 */
import { parseArgs } from 'node:util';
import { run } from '../test/sim/run.ts';
import { commandTimes, installedSize } from './bench/commands.ts';
import { baseline, type Figure, failover, formatFigure, idleTraffic, latencies, throughput } from './bench/figures.ts';
import { commentToAgent } from './bench/forge/comment.ts';
import { mergeBesideAgent, mergeMany } from './bench/forge/many-pulls.ts';
import { taskWithOtherRepository } from './bench/forge/other-repository.ts';
import { partsAtOnce } from './bench/forge/parts.ts';
import { keyToNextDiff } from './bench/forge/review.ts';
import { tenfold, tenfoldJobs } from './bench/forge/tenfold.ts';
import { peersIdle, screenIdle } from './bench/idle.ts';
import { placement } from './bench/placement.ts';
import { measureQueue, whyNotMeasured } from './bench/queues/measure.ts';
import { connectTime, startTime } from './bench/start.ts';
import { applicationTasks } from './bench/tasks/application.ts';
import {
  burstBesideRelease,
  failoverBesideRelease,
  firstTasksBesideRelease,
  idleBesideRelease,
  manyFilesBesideRelease,
  pauseBesideRelease,
  taskBesideRelease,
  tenfoldFiles,
} from './bench/tasks/beside-release.ts';
import { growthParts } from './bench/tasks/growth.ts';
import { realTask } from './bench/tasks/real-task.ts';
import { repeatedWork } from './bench/tasks/repeated-work.ts';
import { testedTasks } from './bench/tasks/tested-task.ts';
import { verdictCosts } from './bench/tasks/verdict-cost.ts';
import { seedRate } from './simulate/seeds.ts';

const { values } = parseArgs({
  options: {
    json: { type: 'boolean' },
    quick: { type: 'boolean' },
    only: { type: 'string' },
    project: { type: 'string' },
    with: { type: 'string', default: '' },
  },
});
const quick = values.quick === true;
const say = (text: string): void => void (values.json === true ? process.stderr : process.stdout).write(text);

const queues = values.with.split(',').filter((name) => {
  const reason = name === '' ? null : whyNotMeasured(name);
  if (reason !== null) console.error(reason);
  return name !== '' && reason === null;
});

const parts: readonly (readonly [string, () => Promise<readonly Figure[]>])[] = [
  ['the machine itself', baseline],
  ['one task at a time', () => latencies(quick ? 40 : 200)],
  ['all tasks at once', () => throughput(quick ? 200 : 1_000)],
  ['a real task', () => realTask(quick ? 3 : 10, quick ? null : { rounds: 3, commits: 10 })],
  ['beside the release: a task', () => taskBesideRelease(quick ? 5 : 15, 'command')],
  ['beside the release: after a pause', () => pauseBesideRelease(quick ? 3 : 9)],
  ['beside the release: 50,000 files', () => manyFilesBesideRelease(quick ? 3 : 7)],
  ['beside the release: the first tasks', () => firstTasksBesideRelease(quick ? 1 : 5)],
  ['beside the release: 20 at once', () => burstBesideRelease(quick ? 3 : 7)],
  ['beside the release: Claude Code', () => taskBesideRelease(quick ? 5 : 15, 'claude-code')],
  ['beside the release: three PCs', () => idleBesideRelease(quick ? 3 : 10, quick ? 15 : 60)],
  ['beside the release: failover', () => failoverBesideRelease(quick ? 2 : 7)],
  ['tenfold the files', () => tenfoldFiles(quick ? 1 : 3, quick ? 5_000 : 50_000)],
  ...growthParts,
  ['a tested task', () => testedTasks(quick ? 1 : 3, quick ? 0.1 : 1, values.project)],
  ['the cost of a verdict', () => verdictCosts(quick ? 0.1 : 1)],
  ['an application', () => applicationTasks(quick ? 2 : 5)],
  ['work that is not repeated', () => repeatedWork(quick ? 5 : 20)],
  ['a comment on Gitea', () => commentToAgent(quick ? 3 : 10)],
  ['another repository, on Gitea', () => taskWithOtherRepository(quick ? 3 : 9)],
  ['an issue in parts, on Gitea', () => partsAtOnce(quick ? 20 : 60)],
  ['many pull requests: a change log', () => mergeMany(quick ? 5 : 15, 'CHANGELOG.md')],
  ['many pull requests: code', () => mergeMany(quick ? 5 : 15, 'routes.txt')],
  ['merging beside an agent', () => mergeBesideAgent(quick ? 3 : 10)],
  ['reviewing', () => keyToNextDiff(quick ? 3 : 7)],
  ...tenfoldJobs.map((name) => [`tenfold the ${name}`, () => tenfold(name, quick)] as const),
  ...queues.map((name) => [`the same tasks given to ${name}`, () => measured(name)] as const),
  ['a worker killed', () => failover('SIGKILL', quick ? 2 : 30)],
  ['one of two killed', () => failover('SIGKILL', quick ? 1 : 5, 2)],
  ['a worker stopped', () => failover('SIGSTOP', quick ? 1 : 3)],
  ['nothing to do', () => peersIdle(quick ? 10 : 60)],
  ['nothing to say', () => idleTraffic(quick ? 10 : 30)],
  ['the live screen', () => screenIdle(quick ? 10 : 60)],
  ['the simulator', async () => [seedRate(run, quick ? 10 : 60)]],
  ['placement', async () => placement(quick ? 5 : 100)],
  ['commands', () => commandTimes(quick ? 10 : 40)],
  ['the installed package', installedSize],
  ['start to ready', () => startTime(quick ? 3 : 10)],
  ['ready to connected', () => connectTime(quick ? 2 : 5)],
];

/** An old version may not know all of its settings. */
const measured = (name: string): Promise<readonly Figure[]> =>
  measureQueue(name, quick ? 40 : 200, quick ? 200 : 1_000).catch((error: Error) => {
    console.error(`${name} is left out: ${error.message}`);
    return [];
  });

const figures: Figure[] = [];
for (const [name, measure] of parts.filter(([part]) => part.includes(values.only ?? ''))) {
  say(`${name} …\n`);
  for (const one of await measure()) {
    figures.push(one);
    say(`  ${formatFigure(one)}\n`);
  }
}
if (values.json === true) console.log(JSON.stringify({ node: process.version, figures }));
