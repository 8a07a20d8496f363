import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach } from 'vitest';
import { Runner } from '../../src/agents/attempt/runner.ts';
import type { AgentRunnerOptions } from '../../src/agents/context/runner-options.ts';
import type { NoExecutor } from '../../src/agents/executors/choose.ts';
import { CommandExecutor } from '../../src/agents/executors/command.ts';
import type { Executor } from '../../src/agents/executors/executor.ts';
import { noSpecialists } from '../../src/agents/specialists/specialist.ts';
import { claudeCodeProfile } from '../../src/base/agents/profiles.ts';
import type { Job } from '../../src/protocol/agent.ts';
import type { Checkpoint } from '../../src/protocol/checkpoint.ts';
import type { Task, TaskBody } from '../../src/protocol/record.ts';
import type { TaskResult } from '../../src/protocol/state.ts';
import { resultBranchOf } from '../../src/protocol/task/branch-names.ts';
import { waitFor } from '../support/wait.ts';
import { PathForge } from './path-forge.ts';
import {
  CheckpointFolderFiles,
  type Files,
  jobFor,
  makeRepository,
  person,
  personPushes,
  Reports,
  taskFor,
  thisHost,
  useFolder,
} from './support.ts';

/** Long enough for any step under a grant. */
export const validMs = 30_000;

/** An agent that changes something and says so. */
export const writes = 'echo b > b.txt; echo working';

/** A command that the peer treats like a model. */
export function asModel(command: string): Executor {
  const executor = new CommandExecutor(command);
  return {
    name: 'claude-code',
    sessionFormat: 'claude-code',
    coAuthor: claudeCodeProfile.coAuthor,
    checkUsability: () => executor.checkUsability(),
    run: (context, onEvent) => executor.run(context, onEvent),
  };
}

/** What works on a task: a command, another executor, or none. */
export type Worker = string | Executor | NoExecutor;

/** A job that was given to a runner of its own. */
export interface Attempt {
  readonly agents: Runner;
  readonly reports: Reports;
  readonly job: Job;
  /** Grants every step of publishing, and resolves with the result. */
  published(): Promise<TaskResult>;
  /** The same for a follow-up, whose steps depend on what its agent does. */
  answered(): Promise<TaskResult>;
  /** Stops it as a peer does that shuts down, and resolves with its last checkpoint. */
  handedOver(): Promise<Checkpoint | null>;
  log(): Promise<string>;
  /** Resolves once the agent has said this line. */
  said(line: string): Promise<void>;
}

/** A PC where attempts are made at tasks of one repository: each test has one of its own, and its runners end with it. */
export function usePc(): Pc {
  const pc = new Pc(useFolder());
  beforeEach(() => pc.setUp());
  afterEach(() => pc.close());
  return pc;
}

class Pc {
  /** Where results go: at first a plain repository. */
  forge = new PathForge('');
  /** The options of its runners unless a test sets others: no specialists, and no periodic checkpoints. */
  readonly #defaults = {
    specialists: noSpecialists,
    checkpointIntervalMs: 600_000,
    backoffMs: [1, 1],
  };
  readonly #folder: { readonly path: string };
  #runners: Runner[] = [];

  constructor(folder: { readonly path: string }) {
    this.#folder = folder;
  }

  setUp(): void {
    this.forge = new PathForge(makeRepository(this.folder));
    this.#runners = [];
  }

  async close(): Promise<void> {
    await Promise.all(this.#runners.map((runner) => runner.close()));
  }

  get folder(): string {
    return this.#folder.path;
  }

  get origin(): string {
    return join(this.folder, 'origin.git');
  }

  get home(): string {
    return join(this.folder, 'home');
  }

  get checkpoints(): string {
    return join(this.folder, 'checkpoints');
  }

  /** The beginning of the mark of everything that was started from this home. */
  get mark(): string {
    return `${createHash('sha256').update(this.home).digest('hex').slice(0, 16)}.`;
  }

  /** From now on results go to a forge that opens pull requests. */
  opensPullRequests(): void {
    this.forge = new PathForge(this.origin, true);
  }

  clones(): readonly string[] {
    return readdirSync(join(this.home, 'work'));
  }

  task(changes?: Partial<TaskBody>): Task {
    return taskFor(this.origin, changes);
  }

  runner(worker: Worker, changes: Partial<AgentRunnerOptions> = {}): Runner {
    const runner = new Runner({
      home: this.home,
      host: thisHost,
      files: new CheckpointFolderFiles(this.checkpoints),
      executor: typeof worker === 'string' ? new CommandExecutor(worker) : worker,
      forgeFor: () => this.forge,
      ...this.#defaults,
      ...changes,
    });
    this.#runners.push(runner);
    return runner;
  }

  start(worker: Worker, job: Job = jobFor(this.task()), changes: Partial<AgentRunnerOptions> = {}): Attempt {
    const agents = this.runner(worker, changes);
    const reports = new Reports();
    agents.start(job, reports.take);
    return {
      agents,
      reports,
      job,
      published: async () => {
        const steps = this.forge.opensPullRequests ? (['push', 'open'] as const) : (['push'] as const);
        for (const [i, step] of steps.entries()) {
          await reports.wait('ready', i + 1);
          agents.publish(job.run, step, validMs);
        }
        return (await reports.wait('done')).result;
      },
      answered: async () => {
        await waitFor(
          'the end',
          () => {
            const request = reports.of('ready').at(-1);
            if (request) agents.publish(job.run, request.step, validMs);
            return reports.of('done').length + reports.of('failed').length > 0;
          },
          () => reports.all,
        );
        return (await reports.wait('done')).result;
      },
      handedOver: async () => {
        agents.stop(job.run, 'draining');
        await reports.wait('stopped');
        return reports.lastCheckpoint;
      },
      log: async () => {
        const piece = await agents.readLog({ task: job.task.id, attempt: job.attempt, offset: 0, limitBytes: 100_000 });
        return 'text' in piece ? piece.text : '';
      },
      said: async (line) => {
        const isSaid = (): boolean => reports.of('progress').some(({ text }) => text === line);
        await waitFor(`the agent says ${line}`, isSaid, () => reports.all);
      },
    };
  }

  /** The files in a checkpoint's work, which is also fetched into the repository. */
  filesSaved({ blob, commit }: Checkpoint): readonly string[] {
    person(this.origin, 'fetch', '--quiet', join(this.checkpoints, blob), 'refs/mesh/work');
    return person(this.origin, 'ls-tree', '-r', '--name-only', commit).split('\n');
  }

  /** A person's commit, on a branch of the repository. */
  personPushes(files?: Files, branch?: string): string {
    return personPushes(this.folder, files, branch);
  }

  /** The output of git with these arguments, for the task's branch. */
  onBranch(task: Task, ...args: readonly string[]): string {
    return person(this.origin, ...args, resultBranchOf(task));
  }

  /** The files of the task's branch. */
  filesOf(task: Task): readonly string[] {
    return this.onBranch(task, 'ls-tree', '-r', '--name-only').split('\n');
  }

  /** A file of the task's branch. */
  fileOf(task: Task, path: string): string {
    return person(this.origin, 'show', `${resultBranchOf(task)}:${path}`);
  }

  /** The value of a trailer of the last commit on the task's branch; empty without it. */
  trailerOf(task: Task, key: string): string {
    return this.onBranch(task, 'log', '-1', `--format=%(trailers:key=${key},valueonly)`).trim();
  }
}
