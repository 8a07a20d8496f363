/**
 * What a preparing step of CI builds on the base commit goes into the warm checkout. The step still runs in every view,
 * but an incremental build then finds its earlier work.
 */
import { z } from 'zod';
import { make } from '../../../ecosystems/table.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import { isChecking, type Job, type ScriptStep, type Step } from '../../pipeline.ts';
import type { Project } from '../../read/projects.ts';
import type { StepResult } from '../../results.ts';
import { hasLostFiles, isAnyWritten, type OutputScope, recordOutputs, removeOutputs } from './outputs.ts';

/** By the folder and script of a step: the untracked paths that it has made, and the hash of the sources it last ran on. */
export const preparedSchema = z.record(z.string(), z.object({ paths: z.array(z.string()), treeHash: z.string() }));
export type Prepared = z.infer<typeof preparedSchema>;

/** A step that does not look like a build is worth keeping only if it takes this long. */
const minDurationMs = 5_000;

const keyOf = ({ folder, script }: ScriptStep): string => `${folder} ${script}`;

const mayBuild = (step: Step): step is ScriptStep =>
  step.type === 'script' && !isChecking(step) && !step.isBackground && step.makes !== 'data';

export const isBuildStep = (step: Step): step is ScriptStep => mayBuild(step) && step.makes === 'build';

export interface PreparedOptions {
  readonly tree: Tree;
  readonly projects: readonly Project[];
  /** What the warm checkout has. */
  readonly known: Prepared;
  /** Adds these paths to the warm checkout. Null if this view cannot become the warm checkout. */
  readonly save: ((paths: readonly string[]) => Promise<void>) | null;
  readonly onNotice: (text: string) => void;
}

export class PreparedOutputs {
  readonly record: Prepared;
  readonly #options: PreparedOptions;
  readonly #scope: OutputScope;

  constructor(options: PreparedOptions) {
    this.#options = options;
    this.record = { ...options.known };
    const ecosystems = [make, ...options.projects.map(({ ecosystem }) => ecosystem)];
    const installed = ecosystems.flatMap((one) => one.installed ?? []);
    this.#scope = {
      tree: options.tree,
      ecosystem: { installed, caches: ecosystems.flatMap((one) => one.caches ?? []) },
    };
  }

  /** Whether this step is a build that would start from cold. */
  isCold(step: Step): boolean {
    return isBuildStep(step) && !(keyOf(step) in this.record);
  }

  /**
   * Outputs may hold what a fresh clone would not have: the work of a step that is gone, a source that was deleted since
   * `builtTree`, or a package that no manifest names any more.
   */
  async removeStale(builtTree: Tree | null, jobs: readonly Job[]): Promise<void> {
    const entries = Object.entries(this.record);
    if (builtTree === null || entries.length === 0) return;
    const { projects } = this.#options;
    const areAllStale =
      hasLostFiles(this.#scope, builtTree) ||
      projects.some(
        ({ ecosystem: { inputs }, tree: own }) => builtTree.subtree(own.folder).hash(inputs) !== own.hash(inputs),
      );
    const keys = jobs.flatMap(({ steps }) => steps.filter(mayBuild).map(keyOf));
    const stale = entries.filter(([key]) => areAllStale || !keys.includes(key));
    for (const [key, { paths }] of stale) this.record[key] = { paths, treeHash: '' };
    if (stale.length > 0)
      await removeOutputs(
        this.#scope,
        stale.flatMap(([, { paths }]) => paths),
      );
  }

  /** Nothing in this job would bring the outputs of other steps up to date. */
  async removeOthers({ steps }: Job): Promise<void> {
    const keys = steps.filter(mayBuild).map(keyOf);
    const ownPaths = keys.flatMap((key) => this.record[key]?.paths ?? []);
    const otherPaths = Object.values(this.record).flatMap(({ paths }) =>
      paths.filter((path) => !ownPaths.includes(path)),
    );
    if (otherPaths.length > 0) await removeOutputs(this.#scope, otherPaths);
  }

  /** `action` runs the step. It may be called twice. */
  async run(step: Step, action: () => Promise<StepResult>): Promise<StepResult> {
    if (!mayBuild(step)) return action();
    const { tree, save, onNotice } = this.#options;
    const known = this.record[keyOf(step)];
    // Any file may be the input of a build: a website is built from documents.
    const treeHash = tree.hash();
    const runStep = async () => {
      const startedAt = performance.now();
      const isSaved = save === null || known?.treeHash === treeHash;
      const made = isSaved ? { result: await action(), outputs: null } : await recordOutputs(this.#scope, action);
      return { ...made, durationMs: performance.now() - startedAt };
    };
    const startedAtMs = Date.now();
    let { result, outputs, durationMs } = await runStep();
    if (known !== undefined && known.paths.length > 0) {
      // `[ -d dist ] || build` would leave the tests with the build of another commit.
      const mayHaveSkipped =
        result.type === 'passed' &&
        known.treeHash !== treeHash &&
        !(await isAnyWritten(tree, known.paths, startedAtMs));
      if (mayHaveSkipped)
        onNotice(
          `\`${step.name}\` did not update its output for the changed files, so it runs again without that output`,
        );
      if (mayHaveSkipped || mayFailOnItsOutputs(result)) {
        await removeOutputs(this.#scope, known.paths);
        ({ result, outputs, durationMs } = await runStep());
      } else if (result.type !== 'passed') await removeOutputs(this.#scope, known.paths);
    }
    const isWorthKeeping = known !== undefined || step.makes === 'build' || durationMs >= minDurationMs;
    if (outputs === null || result.type !== 'passed' || !isWorthKeeping) return result;
    const paths = [...new Set([...(known?.paths ?? []), ...outputs])];
    this.record[keyOf(step)] = { paths, treeHash };
    await save?.(paths);
    return result;
  }
}

/** `mkdir build` fails on top of its own earlier result. A compiler's error, a blocked host or a timeout would come back. */
const mayFailOnItsOutputs = (result: StepResult): boolean =>
  result.type === 'failed' &&
  result.failure.exitCode !== null &&
  result.failure.obstacle === null &&
  !result.failure.summary.hasLocation;
