import type { CheckReason } from '../../../protocol/checks.ts';
import type { Repository } from '../../../protocol/record.ts';
import type { ScriptCommand } from '../script.ts';

/** A commit, as far as its workflows depend on it. */
export interface WorkflowSource {
  /** All tracked paths. */
  readonly files: readonly string[];
  readFile(path: string): Promise<string | null>;
  readonly repository: Repository;
  readonly baseBranch: string;
  /** Absent if it is the base branch. */
  readonly defaultBranch?: string | undefined;
  /** Null if the change is not known yet. All path filters then pass. */
  readonly changedPaths: readonly string[] | null;
}

/** A job that a pull request would start, or one entry of its matrix. */
export interface WorkflowJob {
  /** Stable across commits. */
  readonly id: string;
  readonly name: string;
  /** The name that all entries of its matrix share. */
  readonly group: string;
  /** The file that declares it. */
  readonly path: string;
  readonly services: readonly DeclaredService[];
  /** Those of all entries of the matrix that this job stands for. */
  readonly setupActions: readonly SetupAction[];
  /** The steps of a run in which everything passes. A real run may have others. */
  readonly steps: readonly WorkflowStep[];
  /** Evaluates each step when its turn has come, and hands its script to `runner`. Returns the steps that it met. */
  run(runner: StepRunner): Promise<readonly WorkflowStep[]>;
}

/** A container that CI starts beside a job. */
export interface DeclaredService {
  /** Also its host name. */
  readonly name: string;
  /** Empty if CI builds it from the repository. */
  readonly image: string;
  readonly env: Readonly<Record<string, string>>;
  /** The ports that steps use, by the container's own port. */
  readonly ports: Readonly<Record<string, number>>;
  /** What replaces the image's own command, or empty. */
  readonly command: string;
  /** The repository's files and folders that the image runs at its first start. */
  readonly initFiles: readonly string[];
  readonly declaredIn: string;
}

/** A step such as `actions/setup-node`. */
export interface SetupAction {
  readonly action: string;
  readonly inputs: Readonly<Record<string, string>>;
  readonly declaredIn: string;
}

/** The machine that a job runs on. Paths are absolute, as commands see them. */
export interface StepRunner {
  readonly cloneDir: string;
  readonly tempDir: string;
  readonly commits: { readonly head: string; readonly base: string };
  /** Returns null if the step has not run. Later steps then take it for a success with unknown outputs. */
  run(step: RunStep): Promise<StepResult | null>;
}

/** How a step has ended, and what it has written to `GITHUB_ENV`, `GITHUB_PATH` and `GITHUB_OUTPUT`. */
export interface StepResult {
  readonly hasPassed: boolean;
  readonly env: string;
  readonly path: string;
  readonly output: string;
}

export type WorkflowStep = RunStep | CiOnlyStep;

export interface RunStep {
  readonly type: 'run';
  /** Its position in the job, such as `2.0` for the first step of a local action. */
  readonly id: string;
  /** The step's name, or the first line of its script. */
  readonly name: string;
  /** Contains no expressions. */
  readonly script: string;
  readonly commands: readonly ScriptCommand[];
  /** The program and its options. `{0}` stands for the script's file. */
  readonly shell: readonly string[];
  /** The working directory. */
  readonly dir: string;
  /** The same, relative to the clone. */
  readonly folder: string;
  /** Where the job expects the clone. It differs from the real place if the job checks out into a folder. */
  readonly checkoutDir: string;
  /** The variables that the runner sets. */
  readonly runnerEnv: Readonly<Record<string, string>>;
  /** The content of the file `GITHUB_EVENT_PATH`. */
  readonly event: string;
  /** The variables that the workflow and earlier steps set. */
  readonly env: Readonly<Record<string, string>>;
  /** Variables that are left out of `env`, because their value is a secret or unknown. */
  readonly missingEnv: readonly string[];
  /** The folders that earlier steps have put on the PATH, the latest first. */
  readonly pathDirs: readonly string[];
  /** Whether CI has set up a Python that the step can install into. */
  readonly hasPython: boolean;
  /** Whether CI stays green if the step fails. */
  readonly mayFail: boolean;
  /** Whether the next step starts while this one runs. */
  readonly isBackground: boolean;
  /** Whether it runs because of how an earlier step has ended. */
  readonly isGate: boolean;
}

export interface CiOnlyStep {
  readonly type: 'ci-only';
  /** Empty if it stands for its whole job. */
  readonly name: string;
  readonly reason: CheckReason;
  /** What the reason is about, such as the action or the expression. */
  readonly subject: string;
}
