import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Mesh, type PeerProcess } from '../../../test/support/mesh.ts';
import { type Figure, figure, quantile } from '../figures.ts';
import { type BenchProject, type GeneratedProject, generateProjects } from '../support/projects.ts';

const person = '-c user.name=Somebody -c user.email=somebody@example.test';
const commit = `git add --all && git ${person} -c gc.auto=0 commit --quiet --message Change`;
const edit = (file: string): string => `echo "// $(date +%s%N)" >> ${file}`;
const shell = (cwd: string, line: string) =>
  promisify(execFile)('/bin/sh', ['-c', line], { cwd, maxBuffer: 1024 ** 3 });

/** Tasks in the four generated projects, or in those whose name contains `only`. `scale` is 1 for the full size. */
export async function testedTasks(rounds: number, scale: number, only = ''): Promise<readonly Figure[]> {
  const figures: Figure[] = [];
  for (const project of generateProjects(scale).filter(({ name }) => name.includes(only)))
    figures.push(...(await measureProject(project, rounds)));
  return figures;
}

export async function measureProject(project: GeneratedProject, rounds: number): Promise<readonly Figure[]> {
  const source = mkdtempSync(join(tmpdir(), 'project-'));
  try {
    for (const [path, text] of Object.entries(project.files)) {
      mkdirSync(dirname(join(source, path)), { recursive: true });
      writeFileSync(join(source, path), text);
    }
    if (project.pack !== undefined) await shell(source, project.pack);
    await shell(source, `git init --quiet --initial-branch=main && ${commit} && git gc --quiet`);
    return await compareWithHand(project, source, rounds);
  } finally {
    rmSync(source, { recursive: true, force: true });
  }
}

/** A slow agent outlasts the baseline run. `edit` is a slow one that also edits a test. */
type Agent = 'instant' | 'slow' | 'edit';

interface Cost {
  readonly seconds: number;
  readonly cpu: number;
}

interface TaskCost extends Cost {
  readonly sinceAgentsEnd: number;
  readonly cpuAfterwards: number;
}

interface Round {
  readonly agent: Agent;
  readonly task: TaskCost;
  readonly byHand: Cost;
}

/**
 * Gives each task to a peer, and then does it by hand. Before that, somebody pushes one commit. The first round, which
 * installs and builds, is not counted.
 */
async function compareWithHand(project: BenchProject, source: string, rounds: number): Promise<readonly Figure[]> {
  const args = ['--no-mdns', '--no-notify', '--command', toAgentCommand(project)];
  await using mesh = await Mesh.start([{ name: 'solo', args }]);
  const peer = mesh.peer('solo');
  const [bare, mine] = [join(mesh.folder, 'project.git'), join(mesh.folder, 'mine')];
  await shell(mesh.folder, `git clone --quiet --bare '${source}' project.git`);
  await shell(mesh.folder, `git clone --quiet project.git other && git clone --quiet project.git mine`);
  await shell(mine, project.install);
  const agents: readonly Agent[] = project.testEdit ? ['instant', 'slow', 'edit'] : ['instant'];
  const measured: Round[] = [];
  for (const agent of ['instant' as const, ...Array.from({ length: rounds }, () => agents).flat()]) {
    await shell(join(mesh.folder, 'other'), `${edit(project.movedFile)} && ${commit} && git push --quiet`);
    // A whole task with an instant agent takes longer than its baseline run.
    const instant = measured.findLast((round) => round.agent === 'instant');
    const waitSeconds = agent === 'instant' ? 0 : Math.ceil(instant?.task.seconds ?? 0);
    const task = await runTask(peer, bare, agent, waitSeconds);
    const steps = toStepsByHand(project, agent, `hand-${measured.length}`);
    const byHand = await measure(peer, () => shell(mine, steps));
    measured.push({ agent, task, byHand });
  }
  // At its end, a mesh would search half a million files for credentials.
  await peer.end();
  await shell(mesh.folder, 'rm -rf mine solo/downloads');
  return agents.flatMap((agent) => toFigures(project, agent, measured.slice(1)));
}

/** The agent's last message is the time of its end. */
const toAgentCommand = ({ editedFile, testEdit }: BenchProject): string =>
  [
    `set -- $(sed -n 's/.*As the agent \\([a-z]*\\), wait \\([0-9]*\\) s.*/\\1 \\2/p')`,
    'sleep "$2"',
    edit(editedFile),
    ...(testEdit ? [`if [ "$1" = edit ]; then ${testEdit.line}; fi`] : []),
    'date +%s%3N',
  ].join('; ');

async function runTask(peer: PeerProcess, repo: string, agent: Agent, waitSeconds: number): Promise<TaskCost> {
  let sinceAgentsEnd = NaN;
  const cost = await measure(peer, async () => {
    const prompt = `As the agent ${agent}, wait ${waitSeconds} s. ${randomUUID()}`;
    const { id } = await peer.json<{ id: string }>(['submit', '--prompt', prompt, '--repo', repo]);
    const { result, summary, attempts } = await peer.done(id);
    sinceAgentsEnd = (Date.parse(attempts.at(-1)?.endedAt ?? '') - Number(summary)) / 1_000;
    const hasAll = agent !== 'edit' || (result?.proof === 'fails-without' && result.oldTests === 'pass');
    if (result?.verified !== true || !hasAll) throw new Error(`the checks are incomplete: ${JSON.stringify(result)}`);
  });
  return { ...cost, sinceAgentsEnd, cpuAfterwards: await cpuSecondsUntilIdle(peer.pid) };
}

/** After the edit of a test, the old tests run on the new code, and the new tests on the old code. */
function toStepsByHand({ test, editedFile, testEdit }: BenchProject, agent: Agent, branch: string): string {
  const without = (file: string, line: string): string =>
    `git ${person} stash push --quiet -- ${file} && ${line} && git stash pop --quiet`;
  const checks =
    agent === 'edit' && testEdit
      ? [testEdit.line, `(${test})`, without(testEdit.file, `(${test})`), without(editedFile, `! (${test})`)]
      : [`(${test})`];
  const pull = `git fetch --quiet && git switch --quiet --create ${branch} origin/HEAD`;
  return [pull, edit(editedFile), ...checks, commit, 'git push --quiet origin HEAD'].join(' && ');
}

const agentNames = { instant: 'instant agent', slow: 'slow agent', edit: 'edited test' } as const;

function toFigures({ name, aims }: BenchProject, agent: Agent, all: readonly Round[]): readonly Figure[] {
  const rounds = all.filter((round) => round.agent === agent);
  const prefix = `${name}, ${agentNames[agent]}`;
  const median = (read: (round: Round) => number): number => quantile(rounds.map(read), 0.5);
  const byHand = median((round) => round.byHand.seconds);
  const secondsOf = (field: keyof TaskCost): number => median(({ task }) => task[field]);
  const toFigure = (what: string, field: keyof TaskCost) => figure(`${prefix}: ${what}`, secondsOf(field), 's');
  const compare = (what: string, field: keyof TaskCost, aim: number | null = null) => [
    toFigure(what, field),
    figure(`${prefix}: compared with by hand`, secondsOf(field) / byHand, '×', aim),
  ];
  const handFigure = figure(`${prefix}: by hand`, byHand, 's');
  if (agent !== 'instant') return [handFigure, ...compare("agent's end to done", 'sinceAgentsEnd', aims?.slow)];
  return [
    handFigure,
    ...compare('submit to done', 'seconds', aims?.instant),
    toFigure("agent's end to done", 'sinceAgentsEnd'),
    figure(
      `${prefix}: CPU by hand`,
      median((round) => round.byHand.cpu),
      's',
    ),
    toFigure('CPU outside the sandbox', 'cpu'),
    toFigure('CPU afterwards', 'cpuAfterwards'),
  ];
}

/** The seconds of CPU depend less on what else the machine does. */
async function measure(peer: PeerProcess, work: () => Promise<unknown>): Promise<Cost> {
  const readCpu = (): number => cpuSecondsOf(peer.pid) + cpuSecondsOf(process.pid, true);
  const [begun, cpu] = [performance.now(), readCpu()];
  await work();
  return { seconds: (performance.now() - begun) / 1_000, cpu: readCpu() - cpu };
}

/** The CPU time of a process and its finished children. Linux only. */
function cpuSecondsOf(pid: number, onlyChildren = false): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  return fields.slice(onlyChildren ? 13 : 11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

/** Waits until the process uses almost no CPU for two seconds. */
async function cpuSecondsUntilIdle(pid: number): Promise<number> {
  const read = (): number => cpuSecondsOf(pid);
  const begun = read();
  for (let last = begun; ; last = read()) {
    await delay(2_000);
    if (read() - last < 0.05) return last - begun;
  }
}
