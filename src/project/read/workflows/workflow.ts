import type { ScriptCommand } from '../../../ecosystems/script.ts';
import type { CheckCause } from '../../../protocol/check-causes.ts';
import type { Repository } from '../../../protocol/task/repository.ts';
import type { Job, OtherCheckout, ScriptStep, Variables } from '../../pipeline.ts';

/** A commit, as far as its workflows depend on it. */
export interface WorkflowSource {
  /** All tracked paths. */
  readonly files: readonly string[];
  readFile(path: string): Promise<string | null>;
  readonly repository: Repository;
  /** The `owner/name` of each other repository that `--with` allows. */
  readonly otherSlugs?: readonly string[];
  readonly baseBranch: string;
  /** Absent if it is the base branch. */
  readonly defaultBranch?: string | undefined;
  /** Null if the change is not known yet. All path filters then pass. */
  readonly changedPaths: readonly string[] | null;
}

/** A job that a pull request would start, or one entry of its matrix. */
export interface CiJob extends Omit<Job, 'steps' | 'leftOut' | 'projectIds' | 'missingEnv'> {
  /** The name that all entries of its matrix share. */
  readonly group: string;
  /** Whether it declares `outputs` for other jobs. */
  readonly hasOutputs?: boolean;
  /** Those of all entries of the matrix that this job stands for. */
  readonly setupActions: readonly SetupAction[];
  readonly steps: readonly CiStep[];
  readonly otherCheckouts?: readonly OtherCheckout[];
}

export interface CiStep extends Omit<ScriptStep, 'role' | 'builds'> {
  /** Its name in the workflow, or else its action or its first line. */
  readonly title: string;
  /** Empty for an action. */
  readonly commands: readonly ScriptCommand[];
  /** The texts of the commands that are known to run browser tests, and no others. */
  readonly browserTests?: readonly string[];
  /** The variables that it lacks, because their value is a secret or unknown. */
  readonly missingEnv: readonly string[];
  /** Set if only CI can run it. */
  readonly leftOut: CheckCause | null;
}

/** A step such as `actions/setup-node`. */
export interface SetupAction {
  readonly action: string;
  readonly inputs: Variables;
  readonly declaredIn: string;
}

/** A step without a script. An empty name stands for its whole job. */
export const ciOnly = (name: string, code: CheckCause['code'], subject: string): CiStep => ({
  type: 'script',
  id: '',
  name,
  title: name,
  folder: '',
  env: {},
  mayFail: false,
  script: '',
  shell: [],
  dir: '',
  key: null,
  conditions: [],
  contexts: {},
  hasPython: false,
  isBackground: false,
  isGate: false,
  usesGit: false,
  seemsToBuild: false,
  commands: [],
  missingEnv: [],
  leftOut: { code, subject },
});

/** Equal for jobs that differ only in their names, and in the versions of their tools. */
export const describeWork = ({ services, env, steps }: CiJob): string =>
  JSON.stringify([
    services,
    env,
    steps.map(({ id: _, name: __, title: ___, contexts: { matrix }, ...step }) => step.leftOut?.code ?? [step, matrix]),
  ]);
