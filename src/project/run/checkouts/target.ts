import type { Tree } from '../../../ecosystems/tree.ts';
import type { WorkingCopyTarget } from '../../../git/workspace/working-copies.ts';
import type { Pipeline } from '../../pipeline.ts';

/** How the commands of a checkout appear in the log. */
export interface LogPlace {
  /** Begins each line about a command, as in "without the change, ". */
  readonly logPrefix: string;
  /** Marks the lines of output, if other jobs may run beside it. */
  readonly label?: string | undefined;
  /** Set for the baseline run beside an agent, which logs no output. */
  readonly isBackground?: boolean | undefined;
}

/** A commit that jobs can run on, with its pipeline for a change of `changedPaths`. */
export interface Target extends WorkingCopyTarget, Omit<LogPlace, 'label'> {
  readonly tree: Tree;
  readonly pipeline: Pipeline;
  readonly changedPaths: readonly string[];
  /** Whether its commands must not slow an agent down. */
  readonly hasLowPriority?: boolean | undefined;
  /** The subfolder that the task is about. */
  readonly folder: string;
  /** Set for a commit of the agent: the base commit that it is compared with. */
  readonly base?: Target | undefined;
}
