import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ControlClient, ControlError } from '../../src/peer/control/client.ts';
import { errorJsonSchema, type StatusJson } from '../../src/peer/control/schemas/peer.ts';
import { socketPath } from '../../src/peer/home/socket.ts';
import { withStatus } from '../../src/view/task/status.ts';
import type { TaskJson } from '../../src/view/task-json.ts';
import { type CliOptions, type CliResult, CliRun, type Env, runCli } from './cli.ts';
import { findLeaks, secretsOf } from './secrets/leaks.ts';
import { OwnProcesses } from './system/own-processes.ts';
import { waitFor } from './wait.ts';

export interface PeerStart {
  readonly name: string;
  readonly args?: readonly string[];
  readonly env?: Env;
  /** Its config.json. */
  readonly config?: object;
  /** The path of another `peer` program to run instead of the built one. */
  readonly program?: string;
  /** Runs the built program itself. Otherwise end-to-end tests run a copy with shorter pauses. */
  readonly isAsBuilt?: true;
}

export type { StatusJson, TaskJson };

/** One `peer start` process with its own state folder. */
export class PeerProcess {
  readonly name: string;
  readonly home: string;
  readonly env: Env;
  #args: readonly string[];
  readonly #defaultProgram: string | undefined;
  #program: string | undefined;
  /** One for each start. */
  readonly #runs: CliRun[] = [];
  id = '';
  addresses: readonly string[] = [];

  constructor(start: PeerStart, home: string, env: Env) {
    this.#defaultProgram = start.isAsBuilt ? undefined : process.env.QUICK_PEER;
    this.#program = start.program;
    this.name = start.name;
    this.home = home;
    this.env = { ...env, ...start.env, PEER_HOME: home };
    this.#args = start.args ?? [];
    if (start.config === undefined) return;
    mkdirSync(home, { recursive: true, mode: 0o700 });
    writeFileSync(join(home, 'config.json'), JSON.stringify(start.config));
  }

  get #run(): CliRun | undefined {
    return this.#runs.at(-1);
  }

  get pid(): number {
    return this.#run?.child.pid ?? 0;
  }

  get isAlive(): boolean {
    return this.#run?.isOver === false;
  }

  /** What it has printed on stderr since its last start. */
  get log(): string {
    return this.#run?.stderr ?? '';
  }

  /** The end of its log, if it has ended and no test has ended it. */
  get ownEnd(): string | null {
    const how = this.#run?.ownEnd ?? null;
    return how === null ? null : `${this.name} has ${how}:\n${this.log.slice(-3_000)}`;
  }

  /** Everything that it has printed since its first start. */
  get printed(): string {
    return this.#runs.map(({ stdout, stderr }) => stdout + stderr).join('\n');
  }

  /** Resolves when the process has printed `ready`. */
  async start(): Promise<void> {
    const args = ['start', '--name', this.name, '--log-format', 'json', ...this.#args];
    const run = new CliRun(args, this.env, { bin: this.#program ?? this.#defaultProgram });
    this.#runs.push(run);
    const ready = await run.ready();
    this.id = String(ready.peer);
    this.addresses = ready.addresses as readonly string[];
  }

  /** Adds options for its next starts. */
  addArgs(...args: readonly string[]): void {
    this.#args = [...this.#args, ...args];
  }

  /** The JSON log lines so far. */
  events(): readonly Record<string, unknown>[] {
    return this.#run?.events() ?? [];
  }

  /** Ends the program, and starts another one with the same state folder: the built one, unless a path is given. */
  async update(program?: string): Promise<void> {
    await this.end('SIGTERM');
    this.#program = program;
    await this.start();
  }

  signal(signal: NodeJS.Signals): void {
    this.#run?.signal(signal);
  }

  /** Ends the process, waits until it is gone, and returns its exit code. */
  async end(signal?: NodeJS.Signals): Promise<number | null> {
    return this.#run?.end(signal) ?? null;
  }

  /** From now on, its end is not reported as a death. */
  allowEnd(): void {
    void this.#run?.ended();
  }

  /** Waits until it ends by itself. Call it before the next wait, which would report the end as a death. */
  async ended(): Promise<void> {
    this.allowEnd();
    await waitFor(
      `${this.name} to end`,
      () => !this.isAlive,
      () => this.log.slice(-3_000),
    );
  }

  /** Runs outside of any clone by default, because a clone's remotes decide what a bare issue number means. */
  cli(args: readonly string[], { cwd = tmpdir() }: Pick<CliOptions, 'cwd'> = {}): Promise<CliResult> {
    return runCli(args, this.env, { cwd, bin: this.#program });
  }

  async json<T>(args: readonly string[]): Promise<T> {
    const { code, stdout, stderr } = await this.cli([...args, '--json']);
    if (code !== 0) throw new Error(`peer ${args.join(' ')} on ${this.name}: exit ${code}\n${stderr}${stdout}`);
    return JSON.parse(stdout) as T;
  }

  /** What `peer status --json` prints, but without starting a process, because tests ask often. */
  status(): Promise<StatusJson> {
    return this.#program === undefined ? this.#control().status() : this.#ask('/api/cluster/status');
  }

  task(id: string): Promise<TaskJson> {
    return this.#program === undefined ? this.#control().task(id) : this.#ask(`/api/tasks/${id}`);
  }

  /** Takes the answer as it is: that of another version may lack new fields. */
  #ask<T>(path: string): Promise<T> {
    return this.#control()
      .requestRaw(path)
      .then((reply) => {
        const { error } = errorJsonSchema.safeParse(reply).data ?? {};
        if (error !== undefined) throw new ControlError(error.code, error.message);
        return backfillStatuses(reply) as T;
      });
  }

  /** The task as this peer sees it, as soon as the condition is true. */
  taskWhere(id: string, what: string, is: (task: TaskJson) => boolean): Promise<TaskJson> {
    let last: TaskJson | null = null;
    return waitFor(
      what,
      async () => {
        last = await this.task(id);
        return is(last) && last;
      },
      () => last,
    );
  }

  /** @throws at once if the task fails. */
  async done(id: string): Promise<TaskJson> {
    const task = await this.taskWhere(id, 'the task is done', ({ state }) => state === 'done' || state === 'failed');
    if (task.state === 'done') return task;
    throw new Error(`the task has failed: ${JSON.stringify(task, null, 1)}`);
  }

  async cancel(id: string): Promise<void> {
    await this.#control().call('cancel', { id });
  }

  #control(): ControlClient {
    return new ControlClient(socketPath({ folder: this.home }));
  }
}

/**
 * Several peers of one mesh, in a temporary folder that is removed at the end. If their credentials are then found anywhere,
 * the test fails.
 */
export class Mesh implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), 'mesh-'));
  readonly peers: PeerProcess[] = [];
  readonly processes = new OwnProcesses();
  readonly #key: string;
  #hasEnded = false;

  private constructor(key: string) {
    this.#key = key;
  }

  /** Starts the peers in parallel and waits until they all see each other. */
  static async start(starts: readonly PeerStart[], env: Env = {}): Promise<Mesh> {
    const mesh = Mesh.empty();
    for (const start of starts) mesh.add(start, env);
    try {
      await mesh.makeWhole();
      return mesh;
    } catch (error) {
      await mesh[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** A mesh without peers. */
  static empty(): Mesh {
    return new Mesh(randomKey());
  }

  add(start: PeerStart, env: Env = {}): PeerProcess {
    const peer = new PeerProcess(start, join(this.folder, start.name), { PEER_MESH_KEY: this.#key, ...env });
    this.peers.push(peer);
    return peer;
  }

  peer(nameOrId: string): PeerProcess {
    const peer = this.peers.find(({ name, id }) => name === nameOrId || id === nameOrId);
    if (peer === undefined) throw new Error(`no peer ${nameOrId} in this mesh`);
    return peer;
  }

  /** Resolves once every peer has a link to every other. */
  async connected(): Promise<void> {
    let seen: readonly (readonly string[])[] = [];
    await waitFor(
      'every peer is linked to every other',
      async () => {
        const all = await Promise.all(this.peers.map((peer) => peer.status()));
        const linked = all.map(({ peers }) => peers.filter(({ lastSeenMs }) => lastSeenMs === 0));
        seen = linked.map((some) => some.map(({ name }) => name));
        return seen.every((some) => some.length === this.peers.length);
      },
      () => seen,
    );
  }

  /** Starts all peers that are not running, and waits until they all see each other. */
  async makeWhole(): Promise<void> {
    await Promise.all(this.peers.filter(({ isAlive }) => !isAlive).map((peer) => peer.start()));
    await this.connected();
  }

  /** Ends all peers. Returns where their credentials are found then, for tests that expect some. */
  async end(): Promise<readonly string[]> {
    this.#hasEnded = true;
    // If the test has failed, these may be the cause.
    for (const { name, log, ownEnd } of this.peers) {
      const troubles = log.split('\n').filter((line) => line.startsWith('peer: '));
      for (const trouble of troubles) console.error(`${name} has said: ${trouble}`);
      if (ownEnd !== null) console.error(ownEnd);
    }
    await Promise.all(this.peers.map((peer) => peer.end()));
    const printed = this.peers.map((peer) => [`what ${peer.name} has printed`, peer.printed]);
    const texts = { 'a command line': this.processes.stop(), ...Object.fromEntries(printed) };
    return findLeaks(this.folder, secretsOf(this.peers), texts);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      const leaks = this.#hasEnded ? [] : await this.end();
      if (leaks.length > 0) throw new Error(`credentials were found:\n${leaks.join('\n')}`);
    } finally {
      rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
    }
  }
}

/** How the attempts ended, except for lapsed leases and full slots: a busy machine adds those at any time. */
export const outcomesOf = ({ attempts }: Pick<TaskJson, 'attempts'>): readonly (string | null)[] =>
  attempts.map(({ outcome }) => outcome).filter((outcome) => outcome !== 'lapsed' && outcome !== 'refused');

const randomKey = (): string => Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString('hex');

/** The earliest releases, which tests start to write state folders, send tasks without `status`. */
function backfillStatuses(reply: unknown): unknown {
  if (Array.isArray(reply)) return reply.map(backfillStatuses);
  if (typeof reply !== 'object' || reply === null) return reply;
  if ('cancelPending' in reply) return 'status' in reply ? reply : withStatus(reply as Omit<TaskJson, 'status'>);
  return Object.fromEntries(Object.entries(reply).map(([name, value]) => [name, backfillStatuses(value)]));
}
