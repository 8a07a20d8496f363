/**
 * Compares the CPU time of a task with that of the work by hand: a clone, an install and CI's commands, once. The made-up
 * projects compute a fixed number of hashes. Their CPU time still varies with the machine, so the builds and suites are counted too.
 */
import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { type Figure, figure } from '../figures.ts';

const program = join(import.meta.dirname, '../../../dist/cli.js');

/** The names that a build and one test file give their processes. Only a whole suite has that file. */
const titles = { builds: 'counted-build', suites: 'counted-suite' };

/** The most CPU time of a task: `times` that of the work by hand, plus `plusSeconds`. */
interface Aim {
  readonly times: number;
  readonly plusSeconds: number;
}

interface Shape {
  readonly name: string;
  /** How many hashes one build computes, and one run of all test files together. */
  readonly buildHashes: number;
  readonly testHashes: number;
  readonly testFileCount: number;
  /** The old tests and the proof then run too, and each builds the project. */
  readonly editsTest: boolean;
  readonly firstAim: Aim;
  readonly laterAim?: Aim;
}

const slowBuild = { buildHashes: 40e6, testHashes: 8e6, testFileCount: 8, firstAim: { times: 4, plusSeconds: 15 } };

const shapes: readonly Shape[] = [
  {
    name: 'the suite dominates',
    buildHashes: 0,
    testHashes: 100e6,
    testFileCount: 40,
    editsTest: true,
    firstAim: { times: 2.3, plusSeconds: 0 },
    laterAim: { times: 1.2, plusSeconds: 5 },
  },
  { ...slowBuild, name: 'the build dominates', editsTest: true },
  { ...slowBuild, name: 'the same without a test edit', editsTest: false },
];

/** `scale` is 1 for the full size. */
export async function verdictCosts(scale: number): Promise<readonly Figure[]> {
  if (spawnSync('perf', ['stat', '-e', 'task-clock', 'true']).status !== 0) {
    console.error('left out: `perf stat` is not installed, or not allowed');
    return [];
  }
  const figures: Figure[] = [];
  for (const shape of shapes) {
    const folder = mkdtempSync(join(tmpdir(), 'verdict-'));
    try {
      figures.push(...(await measureShape(shape, scale, folder)));
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }
  return figures;
}

function generateFiles(
  { buildHashes, testHashes, testFileCount }: Shape,
  scale: number,
): Readonly<Record<string, string>> {
  const compute = (count: number): string =>
    count === 0 ? '' : `require('node:crypto').pbkdf2Sync('a', 'b', ${Math.round(count * scale)}, 32, 'sha256');\n`;
  const test = `${compute(testHashes / testFileCount)}${toTestCase('total')}\n`;
  const steps = [
    { uses: 'actions/checkout@v4' },
    { run: 'npm install' },
    { run: 'npm run build' },
    { run: 'npm test' },
  ];
  return {
    '.gitignore': 'dist\nnode_modules\npackage-lock.json\n',
    '.npmrc': 'offline=true\naudit=false\nfund=false\nupdate-notifier=false\n',
    '.github/workflows/ci.yml': JSON.stringify({
      on: ['push', 'pull_request'],
      jobs: { test: { 'runs-on': 'ubuntu-latest', steps } },
    }),
    'package.json': JSON.stringify({ scripts: { build: 'node build.js', test: 'node --test test/*.test.js' } }),
    'build.js': `process.title = '${titles.builds}';\n${compute(buildHashes)}require('node:fs').cpSync('src', 'dist', { recursive: true });\n`,
    'src/index.js': 'exports.total = () => 1;\n',
    ...Object.fromEntries(Array.from({ length: testFileCount }, (_, index) => [`test/part${index}.test.js`, test])),
    'test/part1.test.js': `process.title = '${titles.suites}';\n${test}`,
  };
}

const toTestCase = (name: string): string =>
  `require('node:test')('${name}', () => require('node:assert').equal(require('../dist/index.js').${name}(), 1));`;

/** Adds a function, and its test to an existing file. */
function toEdit({ editsTest }: Shape, name: string): string {
  const line = `echo 'exports.${name} = () => 1;' >> src/index.js`;
  return editsTest ? `${line} && echo "${toTestCase(name)}" >> test/part0.test.js` : line;
}

async function measureShape(shape: Shape, scale: number, folder: string): Promise<readonly Figure[]> {
  const files = { ...generateFiles(shape, scale), '../.gitconfig': '[user]\nname = A\nemail = a@example.test\n' };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, 'source', path)), { recursive: true });
    writeFileSync(join(folder, 'source', path), text);
  }
  const run = (line: string) => measure(line, folder);
  await run(
    'cd source && git init -qb main && git add --all && git commit -qm Start && git clone -q --bare . ../r.git',
  );
  const { seconds: byHand } = await run(
    `git clone -q r.git mine && cd mine && ${toEdit(shape, 'first')} && npm install && npm run build && npm test`,
  );
  const runTask = async (name: string, { times, plusSeconds }: Aim): Promise<readonly Figure[]> => {
    writeFileSync(join(folder, 'agent.sh'), toEdit(shape, name));
    const options = `--sandbox require --repo "$PWD/r.git" --prompt 'Add ${name}' --command "$(cat agent.sh)"`;
    const { seconds, builds, suites } = await run(`'${process.execPath}' '${program}' run ${options}`);
    // The merge of a verified change leaves the next task a base commit whose count the peer remembers.
    await run(`cd r.git && branch=$(git for-each-ref --format='%(refname)' refs/heads/peer) &&
      git log --format=%B main..$branch | grep -qx 'Mesh-Verify: passed' &&
      git update-ref refs/heads/main $branch && git update-ref -d $branch`);
    const aim = Math.round((times + plusSeconds / byHand) * 100) / 100;
    const subject = `${shape.name}, a ${name} task`;
    return [
      figure(`${subject}: CPU`, seconds, 's'),
      figure(`${subject}: CPU compared with by hand`, seconds / byHand, '×', aim),
      figure(`${subject}: builds`, builds, ''),
      figure(`${subject}: whole suites`, suites, ''),
    ];
  };
  return [
    figure(`${shape.name}: CPU by hand`, byHand, 's'),
    ...(await runTask('first', shape.firstAim)),
    ...(shape.laterAim ? await runTask('later', shape.laterAim) : []),
  ];
}

/** No parent waits for the processes of a sandbox, so `time` and `/proc` would miss them. `perf` follows every child. */
async function measure(line: string, folder: string) {
  const [report, events] = [join(folder, 'perf.csv'), join(folder, 'perf.data')];
  const env = { PATH: process.env.PATH, HOME: folder, PEER_HOME: join(folder, '.issue-mesh') };
  const perf = (...args: readonly string[]) =>
    promisify(execFile)('perf', args, { cwd: folder, env, maxBuffer: Infinity });
  const stat = ['perf', 'stat', '-x,', '-e', 'task-clock', '-o', report, '--', '/bin/sh', '-c', line];
  // The event `dummy` takes no samples, and records only what processes start and how they are named.
  await perf('record', '-q', '-e', 'dummy', '--no-buildid', '-o', events, '--', ...stat);
  const [, count, unit] = /^([\d.]+),(\w*),task-clock/m.exec(readFileSync(report, 'utf8')) ?? [];
  const { stdout } = await perf('script', '--show-task-events', '-i', events);
  const countNamed = (title: string): number => stdout.split(`PERF_RECORD_COMM: ${title}:`).length - 1;
  return {
    seconds: Number(count) / (unit === 'msec' ? 1e3 : 1e9),
    builds: countNamed(titles.builds),
    suites: countNamed(titles.suites),
  };
}
