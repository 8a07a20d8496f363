import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type FakeGitHub, startFakeGitHub } from '../../../test/support/fake-github/server.ts';
import { git, makeBareRepository } from '../../../test/support/git/repository.ts';
import { PeerProcess } from '../../../test/support/mesh.ts';
import { type Figure, figure, quantile } from '../figures.ts';
import { byHand } from '../support/by-hand.ts';
import { makeLargeRepository } from './large-repository.ts';

const token = 'token-of-the-bench';

/** It writes down when it worked, in nanoseconds since 1970. A person would have to wait for the rest of the time. */
const agent = 'began=$(date +%s%N); echo hello >> greeting.txt; echo "$began $(date +%s%N)" > times.txt';

/** What one task took, in milliseconds. */
interface Times {
  /** From the start of `peer submit` to the start of the agent. */
  readonly untilAgent: number;
  /** From the agent's end until the pull request is open. */
  readonly untilPull: number;
  /** The same job by hand, without the agent. */
  readonly byHand: number;
}

/**
 * What a person waits for besides the agent's work, compared with the same job by hand in the same minute. Each round
 * has a repository of its own, which is cloned for its first task and fetched for the second.
 */
export async function realTask(rounds: number, large: { readonly rounds: number; readonly commits: number } | null) {
  const folder = mkdtempSync(join(tmpdir(), 'real-task-'));
  try {
    const small = makeBareRepository(join(folder, 'small.git'), { 'greeting.txt': 'hello\n' });
    const figures = await measure('small', join(folder, 'small'), small, rounds);
    if (large === null) return figures;
    const gitDir = join(folder, 'large.git');
    makeLargeRepository(gitDir, large.commits);
    const kib = Number(/^size-pack: (\d+)$/m.exec(git(gitDir, 'count-objects', '-v'))?.[1]);
    const name = `${((kib * 1024) / 1e9).toFixed(1)} GB`;
    return [...figures, ...(await measure(name, join(folder, 'large'), gitDir, large.rounds))];
  } finally {
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function measure(name: string, folder: string, gitDir: string, rounds: number): Promise<readonly Figure[]> {
  await using scene = await Scene.start(folder, gitDir, rounds);
  const [cold, warm]: [Times[], Times[]] = [[], []];
  for (let round = 0; round < rounds; round += 1) {
    cold.push(await scene.both(round, false));
    warm.push(await scene.both(round, true));
    scene.clean(round);
  }
  return [...figuresOf(`${name}: first task`, cold), ...figuresOf(`${name}: next task`, warm)];
}

function figuresOf(name: string, times: readonly Times[]): readonly Figure[] {
  const median = (what: string, of: (one: Times) => number): Figure => {
    const seconds = times.map((one) => of(one) / 1_000);
    return figure(`${name}, ${what}`, quantile(seconds, 0.5), 's');
  };
  return [
    median('submit → agent', (one) => one.untilAgent),
    median('agent → pull request', (one) => one.untilPull),
    median('by hand', (one) => one.byHand),
    median('more than by hand', (one) => one.untilAgent + one.untilPull - one.byHand),
  ];
}

/** One peer beside a GitHub with several names for the same repository. */
class Scene implements AsyncDisposable {
  readonly #folder: string;
  readonly #gitDir: string;
  readonly #github: FakeGitHub;
  readonly #peer: PeerProcess;
  #issue = 0;

  private constructor(folder: string, gitDir: string, github: FakeGitHub) {
    this.#folder = folder;
    this.#gitDir = gitDir;
    this.#github = github;
    const args = ['--no-mdns', '--no-notify', '--executor', 'command', '--command', agent];
    this.#peer = new PeerProcess({ name: 'solo', args }, join(folder, 'peer'), {
      PEER_MESH_KEY: randomBytes(32).toString('hex'),
      GITHUB_API_URL: github.apiUrl,
      GITHUB_SERVER_URL: github.serverUrl,
      GITHUB_TOKEN: token,
    });
  }

  static async start(folder: string, gitDir: string, rounds: number): Promise<Scene> {
    mkdirSync(folder);
    // Two tasks a round. Their numbers differ, because all names have the same branches.
    const repositories = Array.from({ length: rounds }, (_, round) => ({
      id: round + 1,
      owner: 'acme',
      name: `widgets-${round}`,
      gitDir,
      people: { 'mesh-bot': 'write' as const },
      issues: [1, 2].map((task) => ({ number: 2 * round + task, title: 'Greet', body: 'It greets nobody.' })),
    }));
    const github = await startFakeGitHub({ repositories, tokens: [token] });
    const scene = new Scene(folder, gitDir, github);
    try {
      await scene.#peer.start();
      return scene;
    } catch (error) {
      await scene[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The same job by the mesh and by hand. */
  async both(round: number, isCloned: boolean): Promise<Times> {
    this.#issue += 1;
    const mesh = await this.#byMesh(`acme/widgets-${round}`, this.#issue);
    const branch = `by-hand-${this.#issue}`;
    const slug = `acme/widgets-${round}`;
    const hands = {
      url: `${this.#github.serverUrl}/${slug}.git`,
      pulls: `${this.#github.apiUrl}/repos/${slug}/pulls`,
      token,
      agent,
      clone: this.#cloneOf(round),
    };
    const took = await byHand(hands, branch, isCloned);
    const { began, ended } = this.#worked(branch);
    return { ...mesh, byHand: took - (ended - began) };
  }

  async #byMesh(slug: string, issue: number): Promise<Omit<Times, 'byHand'>> {
    const { promise: opened, resolve } = Promise.withResolvers<number>();
    this.#github.plan('pulls/create', { type: 'first', run: () => async () => resolve(Date.now()) });
    const submitted = Date.now();
    const { id } = await this.#peer.json<{ id: string }>(['submit', `${slug}#${issue}`]);
    const task = await this.#peer.taskWhere(id, 'the task has ended', ({ state }) =>
      ['done', 'failed'].includes(state),
    );
    if (task.state === 'failed') throw new Error(`the task has failed: ${JSON.stringify(task)}`);
    const { began, ended } = this.#worked(`peer/issue-${issue}`);
    return { untilAgent: began - submitted, untilPull: (await opened) - ended };
  }

  /** When the agent worked on this branch, in milliseconds. */
  #worked(branch: string): { readonly began: number; readonly ended: number } {
    const [began = 0, ended = 0] = git(this.#gitDir, 'show', `${branch}:times.txt`).split(' ').map(Number);
    return { began: began / 1e6, ended: ended / 1e6 };
  }

  #cloneOf(round: number): string {
    return join(this.#folder, `clone-${round}`);
  }

  /** Frees the disk for the next round. */
  clean(round: number): void {
    rmSync(this.#cloneOf(round), { recursive: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#peer.end('SIGTERM');
    await this.#github.stop();
  }
}
