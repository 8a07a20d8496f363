/** Watching and reviewing at the usual size and at ten times that. CPU times, because a poll mostly waits. Linux only. */
import { setTimeout as delay } from 'node:timers/promises';
import { ControlClient } from '../../../src/peer/control/client.ts';
import { socketPath } from '../../../src/peer/home/socket.ts';
import { Scene, slug } from '../../../test/e2e/support.ts';
import { TerminalRun } from '../../../test/support/system/terminal.ts';
import { waitFor } from '../../../test/support/wait.ts';
import { type Figure, figure } from '../figures.ts';
import { ownCpuMs, threadCpuMs, treeCpuMs } from '../support/cpu.ts';

/** CPU times in ms, by what has caused them. */
type Costs = Record<string, number>;

const pollsMs = 60_000;
const oneFile = `cat > /dev/null; echo 1 > "$(grep -oE 'feature[0-9]+' "$PEER_TASK_FILE" | head -n 1).txt"; echo Done.`;

/** One peer, and the fake GitHub in this process. */
class Desk implements AsyncDisposable {
  readonly scene: Scene;
  readonly client: ControlClient;
  readonly #isClosed = new AbortController();
  readonly #probing: Promise<void>;
  /** The most CPU time that the peer's main thread has used while a request for its health was waiting. */
  longestHoldMs = 0;

  private constructor(scene: Scene) {
    this.scene = scene;
    this.client = new ControlClient(socketPath({ folder: scene.peer('alpha').home }));
    this.#probing = this.#probe();
  }

  static async start(issueCount: number, agent = oneFile, otherNames: readonly string[] = []): Promise<Desk> {
    const scene = await Scene.start([{ name: 'alpha' }], agent, {
      issues: numbersTo(issueCount).map((number) => ({ number, title: `Add feature${number}` })),
      requiredChecks: [],
      people: { 'mesh-bot': 'write', anna: 'write' },
      tokens: [{ token: 'token-of-anna', login: 'anna', rights: 'write' }],
      others: Object.fromEntries(otherNames.map((name) => [name, { 'a.txt': 'a\n' }])),
    });
    return new Desk(scene);
  }

  async #probe(): Promise<void> {
    const { pid } = this.scene.peer('alpha');
    while (!this.#isClosed.signal.aborted) {
      const before = threadCpuMs(pid, pid);
      await this.client.isPeerRunning();
      this.longestHoldMs = Math.max(this.longestHoldMs, threadCpuMs(pid, pid) - before);
      await delay(250);
    }
  }

  async peerCpuMs(job: () => Promise<unknown>): Promise<number> {
    const { pid } = this.scene.peer('alpha');
    const before = ownCpuMs(pid);
    await job();
    return ownCpuMs(pid) - before;
  }

  /** Lets an agent open a pull request for each issue. */
  async openPulls(): Promise<void> {
    const { github } = this.scene;
    const issues = github.issues().map(({ number }) => `${number}`);
    await this.scene.peer('alpha').cli(['submit', ...issues, '--repo', slug]);
    for (const count of numbersTo(issues.length))
      await waitFor('a pull request', () => delay(100).then(() => github.pulls().length >= count));
    await waitFor('the results', async () => (await this.client.tasks()).every(({ result }) => result !== null));
  }

  /** Watches the repository, and waits until the poller has judged each pull request. */
  async watch(): Promise<void> {
    await this.client.call('watch', { body: { repo: slug } });
    await waitFor('the first poll', async () => {
      await delay(2_000);
      return (await this.client.tasks()).every(({ result }) => result?.pullRequest?.mergeReason !== undefined);
    });
  }

  /** Runs `peer merge` up to its first question. The command's time includes that of git. */
  async review(): Promise<Costs> {
    const { env, pid } = this.scene.peer('alpha');
    const before = ownCpuMs(pid);
    await using terminal = new TerminalRun('merge 1', { ...env, GITHUB_TOKEN: 'token-of-anna', GIT_PAGER: 'cat' });
    await waitFor(
      'the question',
      () => terminal.output.includes('[q]uit'),
      () => terminal.lines,
    );
    return { '`peer merge`': treeCpuMs(terminal.pid), '`peer merge`, in the peer': ownCpuMs(pid) - before };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed.abort();
    await this.#probing;
    await this.scene[Symbol.asyncDispose]();
  }
}

const numbersTo = (count: number): readonly number[] => Array.from({ length: count }, (_, index) => index + 1);

async function watchRepositories(count: number): Promise<Costs> {
  const names = numbersTo(count).map((number) => `tool-${number}`);
  await using desk = await Desk.start(0, oneFile, names);
  const watchAll = async (): Promise<void> => {
    for (const name of names) await desk.client.call('watch', { body: { repo: `acme/${name}` } });
    // The first polls cost more than later ones.
    await delay(pollsMs / 2);
  };
  return {
    'watching them': await desk.peerCpuMs(watchAll),
    'a minute of polls': await desk.peerCpuMs(() => delay(pollsMs)),
    'the status': await desk.peerCpuMs(() => desk.client.status()),
    'the list of watches': await desk.peerCpuMs(() => desk.client.call('watches')),
    [holdName]: desk.longestHoldMs,
  };
}

async function followPulls(count: number): Promise<Costs> {
  await using desk = await Desk.start(count);
  return {
    'opening them': await desk.peerCpuMs(() => desk.openPulls()),
    'the first poll': await desk.peerCpuMs(() => desk.watch()),
    'a minute of polls': await desk.peerCpuMs(() => delay(pollsMs)),
    'the status': await desk.peerCpuMs(() => desk.client.status()),
    ...(await desk.review()),
    [holdName]: desk.longestHoldMs,
  };
}

/** Every fifth comment quotes the one before it. */
async function readThread(count: number): Promise<Costs> {
  await using desk = await Desk.start(1);
  await desk.openPulls();
  const textOf = (number: number): string => `Remark ${number}: ${'the total should be rounded later. '.repeat(12)}`;
  for (const number of numbersTo(count))
    desk.scene.github.comment(2, 'anna', `${number % 5 === 0 ? `> ${textOf(number - 1)}\n\n` : ''}${textOf(number)}`);
  return {
    'the first poll': await desk.peerCpuMs(() => desk.watch()),
    ...(await desk.review()),
    [holdName]: desk.longestHoldMs,
  };
}

/** Each file has 100 lines. */
async function reviewDiff(fileCount: number): Promise<Costs> {
  const agent = `cat > /dev/null; for n in $(seq ${fileCount}); do seq -f "line %g of the file $n" 100 > $n.js; done; echo Done.`;
  await using desk = await Desk.start(1, agent);
  await desk.openPulls();
  await desk.watch();
  return { ...(await desk.review()), [holdName]: desk.longestHoldMs };
}

const holdName = 'longest hold of the event loop';

const jobs = {
  'watched repositories': [20, watchRepositories],
  'open pull requests': [10, followPulls],
  'comments in a thread': [100, readThread],
  'files in a diff': [100, reviewDiff],
} as const;

export const tenfoldJobs = Object.keys(jobs) as readonly (keyof typeof jobs)[];

/** With `isQuick`, both sizes are a fifth as large. */
export async function tenfold(name: keyof typeof jobs, isQuick: boolean): Promise<readonly Figure[]> {
  const [usual, measure] = jobs[name];
  const size = isQuick ? usual / 5 : usual;
  const [small, large] = [await measure(size), await measure(10 * size)];
  return Object.entries(small).flatMap(([what, ms]) => [
    figure(`${size} ${name}: ${what}`, ms, 'ms of CPU'),
    what === holdName
      ? figure(`${10 * size} ${name}: ${what}`, large[what] ?? Number.NaN, 'ms of CPU', 1_000)
      : figure(`${10 * size} ${name}: ${what}`, (large[what] ?? Number.NaN) / ms, 'times that', 10),
  ]);
}
