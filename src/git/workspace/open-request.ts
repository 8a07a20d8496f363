import type { TaskId } from '../../protocol/values/ids.ts';
import type { SavedCheckpoint } from '../commit/bundle.ts';
import type { GitRemote } from '../git.ts';
import type { Attempt } from './workspace-context.ts';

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
  /** Whether to leave out what the base has installed and built. */
  readonly isCold?: boolean;
  readonly signal: AbortSignal;
}
