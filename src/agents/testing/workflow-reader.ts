import { readCommitFile } from '../../git/git-queries.ts';
import type { ViewTarget } from '../../git/workspace/baseline.ts';
import type { Environment } from '../../project/environment/environment.ts';
import { mayHaveWorkflows, planWorkflows } from '../../project/read/workflows/plan-workflows.ts';
import type { WorkflowJob } from '../../project/read/workflows/workflow.ts';
import type { StepDeps } from '../attempt/job-deps.ts';
import { toEnvironment, type ViewContext } from './views.ts';

interface Start {
  readonly commit: string;
  readonly jobs: readonly WorkflowJob[];
  readonly environment: Environment;
}

/** Reads the workflows of an attempt's commits from git, where no agent can change them. */
export class WorkflowReader {
  readonly #context: ViewContext & StepDeps;
  /** By git's id of the content. */
  readonly #files = new Map<string, Promise<string | null>>();
  #start: Start | null = null;

  constructor(context: ViewContext & StepDeps) {
    this.#context = context;
  }

  /** The starting commit moves if the base branch does. */
  async readStart(): Promise<Start> {
    const baseline = await this.#context.workspace.getBaseline(this.#context.signal);
    if (this.#start?.commit === baseline.commit) return this.#start;
    const jobs = await this.readJobs(baseline, null);
    this.#start = { commit: baseline.commit, jobs, environment: toEnvironment(this.#context, jobs) };
    return this.#start;
  }

  readonly readEnvironment = async (): Promise<Environment> => (await this.readStart()).environment;

  async readJobs(
    { commit, files, source }: ViewTarget,
    changedPaths: readonly string[] | null,
  ): Promise<readonly WorkflowJob[]> {
    const { task, workspace, signal } = this.#context;
    const paths = files.map(({ path }) => path);
    if (!mayHaveWorkflows(paths)) return [];
    const readFile = (path: string): Promise<string | null> => {
      const id = files.find((file) => file.path === path)?.modeAndId ?? '';
      const text =
        this.#files.get(id) ?? readCommitFile(commit, path, { gitDir: source?.gitDir ?? workspace.mirror.dir, signal });
      this.#files.set(id, text);
      return text;
    };
    return planWorkflows({
      files: paths,
      readFile,
      repository: task.body.repository,
      baseBranch: await workspace.findTargetBranch(signal).catch(() => workspace.base.branch),
      defaultBranch: workspace.defaultBranch,
      changedPaths,
    });
  }
}
