import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { messageOf } from '../../src/base/exit.ts';
import type { Environment } from '../../src/base/process-context.ts';
import { killGroup, type RunResult, run } from '../../src/base/processes/run.ts';
import { secrets } from '../../src/base/secrets/secrets.ts';
import { slugOf } from '../../src/forge/names.ts';
import { ControlClient } from '../../src/peer/control/client.ts';
import { socketPath } from '../../src/peer/home/socket.ts';
import type { TaskJson } from '../../src/view/task-json.ts';
import type { LiveOptions } from './options.ts';
import { scriptedAgent } from './project.ts';
import type { Attachment } from './report.ts';
import { StepFailure } from './step-runner.ts';

/** The peer neither finds nor is found by the user's own peers, and leaves their port and their desktop alone. */
const isolationFlags = ['--no-mdns', '--listen', '127.0.0.1:0', '--no-notify'];
/** A peer promises to end within 10 s. */
const stopTimeoutMs = 15_000;
const diagnosisTimeoutMs = 20_000;

/** The real `peer` program, in a mesh of its own with a temporary state folder. */
export class LivePeer {
  /** The issues and pull requests that the mesh should work on. The report shows its view of each. */
  readonly subjects: number[] = [];
  readonly #options: LiveOptions;
  readonly #folder: string;
  readonly #env: Environment & { readonly PEER_HOME: string };
  #child: ChildProcess | null = null;
  /** How the process has ended. */
  #ending: string | null = null;
  #log = '';

  constructor(options: LiveOptions, env: Environment, folder: string) {
    this.#options = options;
    this.#folder = folder;
    const meshKey = randomBytes(32);
    secrets.register('the key of the mesh', meshKey);
    // npm's variables describe this clone, and not the user's settings.
    const inherited = Object.entries(env).filter(([name]) => !/^(?:PEER_|npm_|GITEA_BOT_TOKEN$)/.test(name));
    const own = { PEER_HOME: join(folder, 'state'), PEER_MESH_KEY: meshKey.toString('hex') };
    this.#env = { ...Object.fromEntries(inherited), ...own };
  }

  start(): void {
    const { program, agent } = this.#options;
    const agentFlags =
      agent === null
        ? ['--executor', 'command', '--command', scriptedAgent]
        : ['--executor', agent.executor, '--daily-budget-usd', `${agent.budgetUsd}`];
    // In a process group of its own, the peer outlives Ctrl-C until the report has its state.
    const child = spawn(program, ['start', '--name', 'live-test', ...isolationFlags, ...agentFlags], {
      cwd: this.#folder,
      env: this.#env,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#child = child;
    for (const output of [child.stdout, child.stderr])
      output.setEncoding('utf8').on('data', (text) => {
        this.#log += text;
      });
    child.once('error', (error) => {
      this.#ending ??= messageOf(error);
    });
    child.once('close', (code, signal) => {
      this.#ending ??= signal ?? `exit code ${code}`;
    });
    process.once('exit', () => this.#signal('SIGTERM'));
  }

  /** @throws StepFailure if the peer has ended. */
  get client(): ControlClient {
    if (this.#ending === null) return new ControlClient(socketPath({ folder: this.#env.PEER_HOME }));
    const lastLines = this.#log.trim().split('\n').slice(-3).join(' ');
    throw new StepFailure('a running peer', `it has ended (${this.#ending}) ${lastLines}`);
  }

  /** Oldest first. */
  async listTasks(): Promise<readonly TaskJson[]> {
    return (await this.client.tasks()).toSorted((a, b) => a.createdAt.localeCompare(b.createdAt));
  }

  /** Runs a command such as `peer watch`. @throws StepFailure unless it succeeds. */
  async command(args: readonly string[], signal: AbortSignal): Promise<void> {
    const { failed, reason, stderr } = await this.#run(args, this.#options.timeoutMs, signal);
    if (failed) throw new StepFailure(`\`peer ${args.join(' ')}\` succeeds`, `${reason}: ${stderr}`);
  }

  /** Collects what the peer knows, and then ends it. Never throws. */
  async stop(): Promise<readonly Attachment[]> {
    const child = this.#child;
    if (child === null) return [];
    const attachments = this.#ending === null ? await this.#diagnose() : [];
    if (this.#ending === null) {
      const killTimer = setTimeout(() => this.#signal('SIGKILL'), stopTimeoutMs);
      child.kill('SIGTERM');
      await once(child, 'close');
      clearTimeout(killTimer);
    }
    return [...attachments, { title: 'The log of the peer', text: this.#log }];
  }

  async #diagnose(): Promise<readonly Attachment[]> {
    const tasks = await this.listTasks().catch(() => []);
    const commands = [
      ['status'],
      ['watch', '--json'],
      ...this.subjects.map((number) => ['task', `${number}`, '--repo', slugOf(this.#options.repository)]),
      ...tasks.map(({ id }) => ['logs', id]),
    ];
    const outputs = commands.map(async (args) => {
      const { stdout, stderr, failed, reason } = await this.#run(args, diagnosisTimeoutMs);
      return { title: `\`peer ${args.join(' ')}\``, text: [stdout, stderr, failed ? reason : ''].join('\n') };
    });
    return [...(await Promise.all(outputs)), { title: 'The tasks', text: JSON.stringify(tasks, null, 1) }];
  }

  #run(args: readonly string[], timeoutMs: number, signal?: AbortSignal): Promise<RunResult> {
    return run(this.#options.program, args, { cwd: this.#folder, env: this.#env, timeoutMs, signal });
  }

  #signal(signal: 'SIGTERM' | 'SIGKILL'): void {
    if (this.#ending === null) killGroup(this.#child?.pid, signal);
  }
}
