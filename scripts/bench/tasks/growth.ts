/** Does a job at its usual size and at ten times that, on two peers. Linux only. */
import { randomBytes, randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Scene, slug } from '../../../test/e2e/support.ts';
import type { FakeRepository } from '../../../test/support/fake-github/given.ts';
import { git } from '../../../test/support/git/repository.ts';
import { type Figure, figure } from '../figures.ts';
import { reapedCpuMs, treeCpuMs } from '../support/cpu.ts';

interface SizedJob {
  /** Describes the usual size. */
  readonly name: string;
  /** The files of the default branch. `scale` is 1 or 10. */
  readonly files?: (scale: number) => Files;
  readonly forge?: (scale: number) => Partial<FakeRepository>;
  readonly agent: (scale: number) => string;
  /** Returns the arguments of `peer submit`, which runs in `clone`. Without it, the task is the issue 7. */
  readonly request?: (scale: number, clone: string, scene: Scene) => readonly string[];
}

type Files = Readonly<Record<string, string>>;

const times = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
/** Lines of words that hardly compress. */
const textOf = (bytes: number): string =>
  randomBytes(bytes / 2)
    .toString('hex')
    .replaceAll(/(.{8})(.{8})(.{8})/g, '$1 $2 $3\n');

/** The peer accepts an image only if it can read its size, here 800 × 600. */
const pngHeader = Buffer.from('89504e470d0a1a0a0000000d494844520000032000000258', 'hex');
const imageIds = [randomUUID(), randomUUID()];
const logNames = ['1/crash.log', '2/crash.log'];

const sizedJobs: readonly SizedJob[] = [
  {
    name: 'a change that edits 200 test files',
    files: (scale) => ({
      'package.json': JSON.stringify({ scripts: { test: 'sh run.sh' } }),
      'run.sh': `echo 'TAP version 13'; ls test | awk '{ print "ok " NR " - " $0 } END { print "1.." NR }'`,
      ...Object.fromEntries(times(200 * scale, (at) => [`test/${at}.test.js`, `test('case ${at}', () => old());\n`])),
    }),
    agent: () => 'sed -i s/old/young/ test/*; echo young > index.js',
  },
  {
    name: 'tests that print 20,000 lines',
    files: () => ({
      'package.json': JSON.stringify({ scripts: { test: 'sh run.sh' } }),
      'run.sh': `seq -f 'query %.0f took no time' $(cat lines); printf 'TAP version 13\\nok 1\\n1..1\\n'`,
      lines: '1',
    }),
    agent: (scale) => `echo ${20_000 * scale} > lines`,
  },
  {
    name: 'an issue with 2 images of 0.5 MB and 2 files of 2.5 MB',
    forge: (scale) => {
      const png = Buffer.concat([pngHeader, randomBytes(500_000 * scale)]);
      return {
        pictures: Object.fromEntries(imageIds.map((id) => [id, png])),
        files: Object.fromEntries(logNames.map((name) => [name, textOf(2_200_000 * scale)])),
      };
    },
    request: (_, __, { github }) => {
      const url = `${github.serverUrl}/user-attachments`;
      const links = [
        ...imageIds.map((id) => `![a screenshot](${url}/assets/${id})`),
        ...logNames.map((name) => `[crash.log](${url}/files/${name})`),
      ];
      github.addIssue({ number: 9, title: 'It crashes', body: links.join('\n') });
      return ['9'];
    },
    // Without the files, the agent changes nothing, and the task fails.
    agent: () => `cksum $(grep -o '/[^ )]*\\(crash.log\\|png\\)') > sums && [ $(wc -l < sums) = 4 ] || rm sums`,
  },
  {
    name: 'a checkpoint of 200 files and 4 MB',
    files: (scale) => Object.fromEntries(times(200 * scale, (at) => [`src/${at}.txt`, 'old\n'])),
    agent: () => 'for file in src/*; do od -An -N6000 -tx1 /dev/urandom > $file; done',
  },
  {
    name: '`--here` with 10 commits, and 200 files of 4 MB together',
    request: (scale, clone) => {
      for (const at of times(10 * scale, (index) => index)) {
        writeFiles(clone, { [`notes/${at}.txt`]: textOf(1_000) });
        commitAll(clone);
      }
      writeFiles(clone, Object.fromEntries(times(200 * scale, (at) => [`src/${at % 50}/${at}.txt`, textOf(18_000)])));
      return ['--here', '--prompt', 'Finish it'];
    },
    agent: () => 'echo hello > greeting.txt',
  },
];

function writeFiles(folder: string, files: Files): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
}

function commitAll(clone: string): void {
  git(clone, 'add', '--all');
  git(clone, 'commit', '--quiet', '--allow-empty', '--message', 'More');
}

const program = fileURLToPath(new URL('../support/timed-peer.ts', import.meta.url));

/** The CPU time is that of the command, and of both peers with their children. */
async function measure(job: SizedJob, scale: number) {
  const starts = ['alpha', 'beta'].map((name) => ({ name, program, args: ['--no-notify'] }));
  await using scene = await Scene.start(starts, job.agent(scale), job.forge?.(scale));
  const { peers, folder } = scene.mesh;
  const clone = join(folder, 'clone');
  git(folder, 'clone', '--quiet', scene.bare, clone);
  writeFiles(clone, job.files?.(scale) ?? {});
  commitAll(clone);
  git(clone, 'push', '--quiet');
  git(clone, 'remote', 'set-url', 'origin', `${scene.github.serverUrl}/${slug}.git`);
  const request = job.request?.(scale, clone, scene) ?? ['7'];

  const cpuNow = (): number => peers.reduce((sum, { pid }) => sum + treeCpuMs(pid), reapedCpuMs(process.pid));
  const [cpuBefore, logLengths] = [cpuNow(), peers.map(({ log }) => log.length)];
  const { code, stdout, stderr } = await scene.peer('alpha').cli(['submit', ...request, '--follow'], { cwd: clone });
  if (code !== 0) throw new Error(`${job.name}: exit ${code}\n${stdout}${stderr}`);
  const holds = peers.flatMap(({ log }, at) => log.slice(logLengths[at]).match(/(?<="heldMs":)\d+/g) ?? []);
  return { cpuMs: cpuNow() - cpuBefore, heldMs: Math.max(0, ...holds.map(Number)) };
}

async function measureGrowth(job: SizedJob): Promise<readonly Figure[]> {
  const [usual, tenfold] = [await measure(job, 1), await measure(job, 10)];
  return [
    figure('CPU', usual.cpuMs, 'ms'),
    figure('CPU at ten times the size', tenfold.cpuMs, 'ms'),
    figure('CPU at ten times the size, compared', tenfold.cpuMs / usual.cpuMs, '×', 10),
    figure('the longest hold of an event loop', usual.heldMs, 'ms', 1_000),
    figure('the longest hold at ten times the size', tenfold.heldMs, 'ms', 1_000),
  ];
}

export const growthParts = sizedJobs.map((job) => [`growth: ${job.name}`, () => measureGrowth(job)] as const);
