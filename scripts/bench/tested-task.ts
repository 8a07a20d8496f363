import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Mesh } from '../../test/support/mesh.ts';
import { type Figure, figure, quantile } from './figures.ts';
import { type BenchProject, type GeneratedProject, generateProjects } from './support/projects.ts';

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

/**
 * Measures tasks whose agent changes one file and ends at once, in turn with a clean build and test by hand.
 * Before each round, somebody pushes one commit. The first round, which installs and builds, is not counted. `flags` go
 * to `peer submit`: with `--verify`, a repository that has a CI runs the same test command as by hand.
 */
export async function compareWithHand(
  project: BenchProject,
  source: string,
  rounds: number,
  flags: readonly string[] = [],
) {
  const { name, install, test, movedFile, editedFile } = project;
  const args = ['--no-mdns', '--no-notify', '--command', `${edit(editedFile)}; date +%s%3N`];
  await using mesh = await Mesh.start([{ name: 'solo', args }]);
  const peer = mesh.peer('solo');
  const bare = join(mesh.folder, 'project.git');
  await shell(mesh.folder, `git clone --quiet --bare '${source}' project.git`);
  await shell(mesh.folder, `git clone --quiet project.git other && git clone --quiet project.git mine`);
  await shell(join(mesh.folder, 'mine'), install);
  const times: Readonly<Record<'byMesh' | 'verdict' | 'meshCpu' | 'afterwards' | 'byHand' | 'handCpu', number>>[] = [];
  const readCpu = (): number => cpuSecondsOf(peer.pid) + cpuSecondsOf(process.pid, true);
  for (let round = 0; round <= rounds; round += 1) {
    await shell(join(mesh.folder, 'other'), `${edit(movedFile)} && ${commit} && git push --quiet`);
    let verdict = NaN;
    const [byMesh, meshCpu] = await measure(readCpu, async () => {
      const { id } = await peer.json<{ id: string }>(['submit', '--prompt', `Note ${round}`, '--repo', bare, ...flags]);
      const { result, summary, attempts } = await peer.done(id);
      // The agent's last message is the time of its end.
      verdict = (Date.parse(attempts.at(-1)?.endedAt ?? '') - Number(summary)) / 1_000;
      if (result?.verified !== true) throw new Error(`the task is not verified: ${JSON.stringify(result)}`);
    });
    const afterwards = await cpuSecondsUntilIdle(peer.pid);
    const pull = `git fetch --quiet && git switch --quiet --create hand-${round} origin/HEAD`;
    const steps = `${pull} && ${edit(editedFile)} && (${test}) && ${commit} && git push --quiet origin HEAD`;
    const [byHand, handCpu] = await measure(readCpu, () => shell(join(mesh.folder, 'mine'), steps));
    times.push({ byMesh, verdict, meshCpu, afterwards, byHand, handCpu });
  }
  // At its end, the mesh would search half a million files for credentials.
  await peer.end();
  await shell(mesh.folder, 'rm -rf mine solo/downloads');
  const median = (what: keyof (typeof times)[number]): number =>
    quantile(
      times.slice(1).map((one) => one[what]),
      0.5,
    );
  const aimWith = (seconds: number): number => Math.round((1.2 * median('byHand') + seconds) * 10) / 10;
  return [
    figure(`${name}: by hand`, median('byHand'), 's'),
    figure(`${name}: submit to done`, median('byMesh'), 's', project.hasServices ? undefined : aimWith(3)),
    figure(`${name}: agent's end to done`, median('verdict'), 's', project.hasServices ? aimWith(3) : undefined),
    figure(`${name}: CPU by hand`, median('handCpu'), 's'),
    figure(`${name}: CPU outside the sandbox`, median('meshCpu'), 's'),
    figure(`${name}: CPU afterwards`, median('afterwards'), 's', 3),
  ];
}

/** Returns the seconds that passed, and those of CPU, which depend less on what else the machine does. */
async function measure(readCpu: () => number, work: () => Promise<unknown>): Promise<readonly [number, number]> {
  const [begun, cpu] = [performance.now(), readCpu()];
  await work();
  return [(performance.now() - begun) / 1_000, readCpu() - cpu];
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
