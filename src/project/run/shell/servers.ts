import type { ProcessTree } from '../../../sandbox/processes/process-tree.ts';
import { suspend } from '../../../sandbox/processes/suspend.ts';
import { noSandbox, type Sandbox, withConfine } from '../../../sandbox/sandbox.ts';

type Resume = () => Promise<void>;

/**
 * Background processes, such as a database, that a setup or a job has left running. They are suspended while no command
 * or agent runs, because they could modify the clone while the peer reads it. They are also suspended while a sandbox
 * mounts, because they could put a link in the way of a mount point: see `clearMountPoints`.
 */
export class Servers {
  readonly #trees: ProcessTree[] = [];
  /** Ends the suspension between two actions. */
  #wake: Resume = async () => {};

  get count(): number {
    return this.#trees.length;
  }

  add(tree: ProcessTree): void {
    this.#trees.push(tree);
  }

  /** Lets the servers run during `action`, which must start its commands in the sandbox that it gets. */
  async during<T>(sandbox: Sandbox, action: (sandbox: Sandbox) => Promise<T>): Promise<T> {
    const resumes: Resume[] = [];
    const guarded = withConfine(sandbox, async (command, needs, paths) => {
      const resume = await this.#suspend();
      resumes.push(resume);
      await this.#wake();
      try {
        return await sandbox.confine({ ...command, onMounted: () => void resume() }, needs, paths);
      } catch (error) {
        await resume();
        throw error;
      }
    });
    const needsGuard = this.count > 0 && sandbox.name !== noSandbox.name;
    if (!needsGuard) await this.#wake();
    try {
      return await action(needsGuard ? guarded : sandbox);
    } finally {
      for (const resume of [this.#wake, ...resumes]) await resume();
      this.#wake = await this.#suspend();
    }
  }

  /** Kills all servers but the first `keptCount`. */
  async stop(keptCount = 0): Promise<void> {
    for (const tree of this.#trees.splice(keptCount)) await tree.kill();
    if (this.count === 0) await this.#wake();
  }

  /** Further calls of the returned function only wait for the first. */
  async #suspend(): Promise<Resume> {
    const resumes: Resume[] = [];
    let resumed: Promise<unknown> | undefined;
    for (const tree of this.#trees) resumes.push(await suspend(tree));
    return async () => {
      resumed ??= Promise.all(resumes.map((resume) => resume()));
      await resumed;
    };
  }
}
