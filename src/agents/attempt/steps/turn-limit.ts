import { hasMerge } from '../../../git/workspace/start-point.ts';
import type { Job } from '../../../protocol/agent.ts';
import { isPlanning } from '../../../protocol/task/source.ts';
import type { ExecutorOutcome } from '../../executors/executor.ts';
import type { Workbench } from './workbench.ts';

type Failure = Extract<ExecutorOutcome, { type: 'failed' }>;

/**
 * An agent that has used all its turns without changing a file is probably in a loop. The next attempt would resume
 * that conversation, and no budget stops a subscription. So this failure is final, except for a plan, which needs no file.
 */
export class TurnLimit {
  readonly #job: Job;
  readonly #bench: Workbench;
  /** Null if the task has started from the base commit's files, or if an earlier attempt has worked on it. */
  #startTree: string | null = null;

  constructor(job: Job, bench: Workbench) {
    this.#job = job;
    this.#bench = bench;
  }

  /** Call it before the first turn. A task may start with a merge, or with the saved work of another task. */
  async recordStart(): Promise<void> {
    const { point } = this.#bench.context.workspace.atStart;
    const { task, saved } = this.#job;
    if (saved?.task !== task.id && (hasMerge(point) || point.saved !== point.base))
      this.#startTree = (await this.#readTrees())?.tree ?? null;
  }

  async judge(failure: Failure): Promise<Failure> {
    if (!failure.isAtTurnLimit || isPlanning(this.#job.task.body)) return failure;
    const trees = await this.#readTrees();
    if (trees === null || trees.tree !== (this.#startTree ?? trees.baseTree)) return failure;
    const reason = `${failure.reason}, and has changed no file. To continue its conversation, run \`peer retry\``;
    return { ...failure, reason, isFinal: true };
  }

  /** A clone that cannot be read counts as changed. */
  async #readTrees() {
    const { context, signal } = this.#bench;
    const trees = await context.workspace.commits.readTrees(signal).catch(() => null);
    signal.throwIfAborted();
    return trees;
  }
}
