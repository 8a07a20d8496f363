import { secrets } from '../../base/secrets/secrets.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { exitOf } from '../errors.ts';
import type { Diff } from '../work/diff.ts';
import type { ScreenInput } from './model.ts';

const maxLines = 5_000;

/** Loads the diff of the task that the screen shows, and again after each of its checkpoints. */
export class DiffFeed {
  readonly #load: (task: TaskJson) => Promise<Pick<Diff, 'note' | 'text'>>;
  readonly #tell: (input: ScreenInput) => void;
  #wanted: string | null = null;

  constructor(load: (task: TaskJson) => Promise<Pick<Diff, 'note' | 'text'>>, tell: (input: ScreenInput) => void) {
    this.#load = load;
    this.#tell = tell;
  }

  want(task: TaskJson | null): void {
    const saved = task?.attempts.flatMap(({ checkpoints }) => checkpoints).at(-1);
    const wanted = task && `${task.id} ${task.state} ${saved?.at}`;
    if (wanted === this.#wanted) return;
    this.#wanted = wanted;
    if (task === null) return;
    const show = (lines: readonly string[]): void => {
      if (this.#wanted === wanted) this.#tell({ type: 'diff', task: task.id, lines });
    };
    this.#load(task).then(
      ({ note, text }) => {
        const lines = secrets.hide(text || 'no file has changed').split('\n');
        const rest = lines.length > maxLines ? [`… \`peer diff ${task.id.slice(0, 8)}\` shows the rest`] : [];
        show([note, ...lines.slice(0, maxLines), ...rest]);
      },
      (error: unknown) => show([exitOf(error, 'diff').message ?? '']),
    );
  }
}
