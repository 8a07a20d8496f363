import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { supportedProtocols } from '../../../src/protocol/mesh/hello.ts';
import { commits, isBefore, type Release } from './releases.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
/** Below the project, so that the program finds the packages that are installed there. */
const cache = join(root, '.cache');
const sources = ['src', 'scripts', 'package.json', 'tsconfig.json'];
const peerIn = (folder: string): string => join(folder, 'dist', 'cli.js');

const missing = Object.values(commits).find((commit) => !hasCommit(commit));

/** Why the released programs cannot be built, or null. */
export const whyNotReleased: string | null =
  missing === undefined
    ? null
    : `a released program is missing: this folder's git history does not contain the commit ${missing}`;

function hasCommit(commit: string): boolean {
  try {
    execFileSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root, stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

/** Returns the path of the released `peer`. It is built only once, which takes seconds. */
export const releasedProgram = (release: Release): string => peerIn(extract(release, 'released', build));

/** Returns a folder with the release's sources in `src`. They use the present packages. */
export const releasedFolder = (release: Release): string => extract(release, 'sources', () => {});

function extract(release: Release, kind: string, prepare: (folder: string) => void): string {
  const commit = commits[release];
  const built = join(cache, `${kind}-${commit}`);
  if (!existsSync(built)) {
    mkdirSync(cache, { recursive: true });
    const folder = mkdtempSync(join(cache, 'building-'));
    try {
      const files = [...sources, 'package-lock.json'];
      const archive = execFileSync('git', ['archive', commit, ...files], { cwd: root, maxBuffer: 100 * 1024 ** 2 });
      execFileSync('tar', ['-x'], { cwd: folder, input: archive });
      // Up to 0.12.0, the program calls `on()`, which today's p-queue lacks.
      if (isBefore(release, '0.13.0')) {
        mkdirSync(join(folder, 'node_modules'));
        symlinkSync(join(root, 'node_modules/p-queue-of-releases'), join(folder, 'node_modules/p-queue'));
      }
      prepare(folder);
      renameSync(folder, built);
    } catch (error) {
      // Another test may have built it in the meantime.
      if (!existsSync(built)) throw error;
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }
  return built;
}

/** Returns the path of a `peer` that has only the protocol changed: it speaks the next one, and no other. */
export function nextProgram(): string {
  const next = supportedProtocols.highest + 1;
  const edit = [/(?<=const supportedProtocols: ProtocolRange = ).*/, `{ lowest: ${next}, highest: ${next} };`] as const;
  return changedProgram('next-protocol', [['src/protocol/mesh/hello.ts', ...edit]]);
}

/** Returns the path of a `peer` whose attempts end in a way that this program does not know. */
export function laterProgram(): string {
  const outcome = "{ ...message.outcome, type: 'postponed' }";
  const sent = `encodeCbor(message.type === 'outcome' ? { ...message, outcome: ${outcome} } : message);`;
  return changedProgram('later-outcome', [['src/protocol/codec.ts', /(?<=const encodeMessage = .*=> ).*/, sent]]);
}

/**
 * Returns the path of a `peer` that writes a line into `turns` in its state folder whenever members that send too much have
 * to share a batch: how many turns they get, and how many all others do.
 */
export function countingProgram(): string {
  const counted = `
    const greedy = batch.filter(([source]) => this.#isGreedy(source)).length;
    const line = greedy + ' ' + (batch.length - greedy) + '\\n';
    if (greedy > 0 && greedy < batch.length)
      process.getBuiltinModule('node:fs').appendFileSync(process.env.PEER_HOME + '/turns', line);
    return batch;`;
  return changedProgram('counting', [
    ['src/peer/fair-queue.ts', /return batch;/, counted],
    // A busy machine cannot send and read messages faster than the real limit allows.
    ['src/peer/rate-limiter.ts', /(?<=unitsPerSecond: )2_000/, '100'],
    ['src/peer/rate-limiter.ts', /(?<=burstUnits: )200_000/, '40_000'],
  ]);
}

/**
 * Pauses that a test would only wait out. Leases and heartbeats stay as they are: shorter ones would lapse on a busy
 * machine.
 */
const shorterPauses: readonly Edit[] = [
  ['src/protocol/timing.ts', /(?<=initialPollDelayMs: )5_000/, '2_000'],
  ['src/protocol/timing.ts', /(?<=stallThresholdMs: )5_000/, '2_000'],
  ['src/protocol/timing.ts', /(?<=progressIntervalMs: )5_000/, '1_000'],
  ['src/watch/intake/watcher.ts', /(?<=const pollIntervalMs = )30_000/, '4_000'],
  ['src/watch/intake/watcher.ts', /(?<=const activePollIntervalMs = )5_000/, '2_000'],
  ['src/watch/report/progress-comments.ts', /(?<=const minWriteIntervalMs = )5_000/, '1_000'],
  ['src/daemon/watching/start-watching.ts', /(?<=const branchPollIntervalMs = )30_000/, '4_000'],
  ['src/daemon/progress-reporter.ts', /(?<=const checkIntervalMs = )30_000/, '4_000'],
  ['src/base/retry.ts', /\[500, 2_000, 5_000, 15_000\]/, '[100, 200, 500, 1_000]'],
];

/** Returns the path of the `peer` that end-to-end tests start, unless they are about time or about the program's files. */
export const buildQuickProgram = (): string => changedProgram('quick', shorterPauses);

type Edit = readonly [path: string, find: RegExp, replacement: string];

function changedProgram(name: string, edits: readonly Edit[]): string {
  const folder = join(cache, name);
  rmSync(folder, { recursive: true, force: true });
  for (const source of sources) cpSync(join(root, source), join(folder, source), { recursive: true });
  for (const [path, find, replacement] of edits) {
    const file = join(folder, path);
    const text = readFileSync(file, 'utf8');
    const changed = text.replace(find, replacement);
    if (changed === text) throw new Error(`${file} does not have ${find}`);
    writeFileSync(file, changed);
  }
  build(folder);
  return peerIn(folder);
}

/** With the present packages if they still fit, else with its own. */
function build(folder: string): void {
  const run = () => execFileSync(process.execPath, ['scripts/build.ts'], { cwd: folder, stdio: 'pipe' });
  try {
    run();
  } catch {
    execFileSync('npm', ['ci', '--no-audit', '--no-fund', '--prefer-offline'], { cwd: folder, stdio: 'pipe' });
    run();
  }
}
