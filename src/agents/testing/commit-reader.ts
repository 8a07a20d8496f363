import { hash } from 'node:crypto';
import { relative } from 'node:path';
import { readWholeFile } from '../../base/files/regular-file.ts';
import { type FileReader, Tree } from '../../ecosystems/tree.ts';
import { gitOutput, readCommitFile } from '../../git/git-queries.ts';
import type { ChangeTarget } from '../../git/workspace/merging/target-branch.ts';
import type { WorkingCopyTarget } from '../../git/workspace/working-copies.ts';
import type { Pipeline } from '../../project/pipeline.ts';
import { readPipeline } from '../../project/read/read-pipeline.ts';
import type { TestEdit } from '../../project/read/test-edits.ts';
import type { StepDeps } from '../context/deps.ts';
import { toPipelineRequest, type WorkingCopyContext } from './working-copies.ts';

const blobIdOf = (text: string): string => hash('sha1', `blob ${Buffer.byteLength(text)}\0${text}`);

/** Reads the files and the pipelines of an attempt's commits, as git has them. No agent can change what it reads. */
export class CommitReader {
  readonly #context: WorkingCopyContext & StepDeps;
  /** By git's id of the content. */
  readonly #texts = new Map<string, Promise<string | null>>();
  #baseBranch: Promise<string> | undefined;

  constructor(context: WorkingCopyContext & StepDeps) {
    this.#context = context;
  }

  get folder(): string {
    return relative(this.#context.workspace.clone, this.#context.workspace.cwd);
  }

  toTree({ commit, files, source }: WorkingCopyTarget): Tree {
    const { workspace, signal } = this.#context;
    const read: FileReader = async ({ path, modeAndId }) => {
      // The agent's clone has most files, and reading it starts no process.
      const text = await readWholeFile(workspace.clone, path).catch(() => null);
      if (text !== null && modeAndId.endsWith(blobIdOf(text))) return text;
      return readCommitFile(commit, path, { gitDir: source?.gitDir ?? workspace.mirror.dir, signal });
    };
    return Tree.of(workspace.clone, files, (file) => this.#texts.getOrInsertComputed(file.modeAndId, () => read(file)));
  }

  /** The starting commit moves if the base branch does. */
  async readStart(): Promise<WorkingCopyTarget & { readonly tree: Tree }> {
    const baseline = await this.#context.workspace.target.getBaseline(this.#context.signal);
    return { ...baseline, tree: this.toTree(baseline) };
  }

  async readPipeline(tree: Tree, changedPaths: readonly string[] | null, start?: Tree): Promise<Pipeline> {
    const { workspace, signal } = this.#context;
    this.#baseBranch ??= workspace.target.findName(signal).catch(() => workspace.base.branch);
    return readPipeline({
      ...toPipelineRequest(this.#context, await this.#baseBranch),
      defaultBranch: workspace.atStart.remote.defaultBranch,
      start: start ?? (await this.readStart()).tree,
      tree,
      changedPaths,
      folder: this.folder,
    });
  }

  /** Commits a change without its edits of the tests. */
  async commitWithoutEdits(target: ChangeTarget, changedPaths: readonly string[], edits: readonly TestEdit[]) {
    const { workspace, signal } = this.#context;
    const keptPaths = new Set(changedPaths);
    const files = new Map(target.files.map((file) => [file.path, file]));
    for (const { path, restoredText } of edits) {
      if (restoredText === undefined) {
        keptPaths.delete(path);
        continue;
      }
      const options = { gitDir: target.source.gitDir, input: restoredText, signal };
      const id = await gitOutput(['hash-object', '-w', '--no-filters', '--stdin'], options);
      files.set(path, { path, modeAndId: `100644 ${id}` });
    }
    return workspace.target.withOnlyPaths({ ...target, files: [...files.values()] }, [...keptPaths], signal);
  }
}
