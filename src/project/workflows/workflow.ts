/** The base of a change, as far as its workflows depend on it. */
export interface WorkflowSource {
  /** All tracked paths of the base. */
  readonly files: readonly string[];
  readFile(path: string): Promise<string | null>;
  readonly baseBranch: string;
  /** Null if the change is not known yet. All path filters then pass. */
  readonly changedPaths: readonly string[] | null;
  /** The value of `github.workspace`. */
  readonly workspaceDir: string;
}

/** A job that a pull request would start. Its steps share one checkout, and run in order. */
export interface WorkflowJob {
  /** Stable across commits: the file and the job's key, and the entry of a matrix if several are kept. */
  readonly id: string;
  readonly name: string;
  /** The services that CI starts for the job, and the image of its container. */
  readonly services: readonly string[];
  readonly steps: readonly WorkflowStep[];
}

export type WorkflowStep = RunStep | CiOnlyStep;

export interface RunStep {
  readonly type: 'run';
  /** The step's name, or the first line of its script. */
  readonly name: string;
  /** Contains no expressions. */
  readonly script: string;
  /** The program and its options. `{0}` stands for the script's file. */
  readonly shell: readonly string[];
  /** Working directory, relative to the checkout. Empty for its root. */
  readonly folder: string;
  readonly env: Readonly<Record<string, string>>;
  /** Variables that are left out of `env`, because their value is a secret or unknown. */
  readonly missingEnv: readonly string[];
  /** Whether CI stays green if the step fails. */
  readonly mayFail: boolean;
}

export interface CiOnlyStep {
  readonly type: 'ci-only';
  readonly name: string;
  readonly reason: 'secret' | 'sudo' | 'expression' | 'action' | 'publishes' | 'other-system' | 'unreadable';
  /** What the reason is about, such as the action or the expression. */
  readonly subject: string;
}
