import { showControls } from '../../base/console-text.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import type { Diff } from '../../daemon/work/diff.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { referenceOf } from '../../view/text/task-name.ts';
import { toExitReport } from '../errors.ts';
import type { ScreenInput } from './model.ts';

const maxLines = 5_000;

/** Loads the diff of the displayed task, and reloads it after each checkpoint or push. */
export class DiffFeed {
  readonly #load: (task: TaskJson) => Promise<Pick<Diff, 'ageText' | 'text'>>;
  readonly #dispatch: (input: ScreenInput) => void;
  /** Identifies the task and checkpoint whose diff was requested last. A response for any other key is stale. */
  #currentKey: string | null = null;

  constructor(
    load: (task: TaskJson) => Promise<Pick<Diff, 'ageText' | 'text'>>,
    dispatch: (input: ScreenInput) => void,
  ) {
    this.#load = load;
    this.#dispatch = dispatch;
  }

  /** Starts loading the diff of `task`, unless it is already up to date. Pass null when no diff is displayed. */
  select(task: TaskJson | null): void {
    const lastCheckpoint = task?.attempts.flatMap(({ checkpoints }) => checkpoints).at(-1);
    const key = task && `${task.id} ${task.state} ${lastCheckpoint?.at} ${task.result?.pullRequest?.head}`;
    if (key === this.#currentKey) return;
    this.#currentKey = key;
    if (task === null) return;
    const dispatchLines = (lines: readonly string[]): void => {
      if (this.#currentKey === key) this.#dispatch({ type: 'diff', task: task.id, lines });
    };
    this.#load(task).then(
      ({ ageText, text }) => {
        const lines = showControls(secrets.redact(text || 'no file has changed')).split('\n');
        const truncationHint =
          lines.length > maxLines ? [`… to see the rest, run \`peer diff ${referenceOf(task)}\``] : [];
        dispatchLines([ageText, ...lines.slice(0, maxLines), ...truncationHint]);
      },
      (error: unknown) => dispatchLines([toExitReport(error, 'diff').message ?? '']),
    );
  }
}
