import { join } from 'node:path';
import { type CommitId, commitIdSchema, type TaskId } from '../../src/protocol/values/ids.ts';
import { git } from '../support/git/repository.ts';

export const taskOf = (digit: string): TaskId => digit.repeat(64) as TaskId;

/** The bare repository of a peer that commits are pushed from. */
export class Publisher {
  readonly gitDir: string;
  #baseCommit: string | undefined;
  #count = 0;

  constructor(origin: string, folder: string) {
    this.gitDir = join(folder, 'publish.git');
    git(folder, 'clone', '--quiet', '--bare', '--template=', origin, this.gitDir);
  }

  get #base(): string {
    this.#baseCommit ??= git(this.gitDir, 'rev-parse', 'HEAD');
    return this.#baseCommit;
  }

  /** A new commit on the base; `trailers` end its message. */
  commit(...trailers: readonly string[]): CommitId {
    return this.commitOn(this.#base, trailers);
  }

  commitOn(parent: string, trailers: readonly string[] = []): CommitId {
    this.#count += 1;
    const message = ['-m', `Change ${this.#count}`, ...(trailers.length === 0 ? [] : ['-m', trailers.join('\n')])];
    return commitIdSchema.parse(git(this.gitDir, 'commit-tree', `${this.#base}^{tree}`, '-p', parent, ...message));
  }

  /** A commit as a worker makes it. */
  ours(task: TaskId, attempt: number): CommitId {
    return this.commit(`Mesh-Task: ${task}`, `Mesh-Attempt: ${attempt}`);
  }
}
