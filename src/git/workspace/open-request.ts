import type { TaskId } from '../../protocol/values/ids.ts';
import type { BaseKey } from '../base/bases.ts';
import type { SavedCheckpoint } from '../bundle.ts';
import type { GitFileEntry } from '../file-entries.ts';
import type { GitRemote } from '../git.ts';
import type { Mirror } from '../mirror.ts';
import type { Baseline } from './baseline.ts';
import type { Attempt, WorkspaceContext } from './workspace-context.ts';

/** How a task uses its repository's base. */
export interface BasePolicy extends Pick<BaseKey, 'fingerprint'> {
  /** Whether a commit with these files needs a base. A few files without a setup are quicker to check out again. */
  readonly isNeededFor: (files: readonly GitFileEntry[]) => boolean;
  /** The task's base branch, if a watch names it. It is then trusted, in place of the default branch. */
  readonly watchedBranch: string | null;
  /** Whether to leave out what the base has installed and built. */
  readonly isCold: boolean;
  /** False for the user's own setup command, which may need the ports or the database that the agent uses. */
  readonly canBuildBesideAgent: boolean;
  /** Runs the setup in a view of the trusted branch. Null if no agent will run. */
  readonly build:
    | ((withView: WorkspaceContext['withView'], at: Baseline, branch: string, purpose: BasePurpose) => Promise<void>)
    | null;
}

/** An agent needs a base that is built. The checks need only its packages. */
export type BasePurpose = 'agent' | 'checks';

export interface OpenWorkspaceRequest extends Attempt {
  readonly remote: GitRemote;
  /** The work that an earlier attempt saved. Null means a fresh start. */
  readonly savedWork: SavedCheckpoint | null;
  /**
   * An earlier task that left its workspace, with unsaved work, on this PC. If set, that workspace is used instead of
   * `savedWork`.
   */
  readonly retainedTaskId: TaskId | null;
  /**
   * Earlier, already published work on the same pull request. Only the agent's session and output are
   * restored from it.
   */
  readonly publishedWork: SavedCheckpoint | null;
  /** Returns the default commit subject, in the style of the repository's recent commit subjects. */
  readonly formatSubject: (subjects: readonly string[]) => string;
  /** Whether `coAuthor` is credited, or with which trailers. `readFile` reads the branch that the attempt starts from. */
  readonly readAttribution?: (
    readFile: (path: string) => Promise<string | null>,
  ) => Promise<boolean | readonly string[]>;
  /** Without it, the workspace gets a fresh clone. */
  readonly basePolicy?: BasePolicy;
  /** Called after the fetch and before the clone. Throw to skip the clone. */
  readonly onFetched?: (mirror: Mirror) => Promise<void>;
  readonly signal: AbortSignal;
}
