/** A workflow of GitHub Actions beside the check `test`. Its runs take detours, and pass in the end. */
import { toChecks } from '../../../src/forge/github/checks/checks.ts';
import type { CheckRun, WorkflowRun } from '../../../src/forge/github/schemas.ts';
import type { PullCheck } from '../../../src/forge/reviews.ts';
import type { CommitId, WallMs } from '../../../src/protocol/values/ids.ts';
import type { Random } from '../../sim/random.ts';

interface State {
  readonly status: 'queued' | 'in_progress' | 'completed';
  readonly conclusion?: 'success' | 'cancelled' | 'action_required' | 'startup_failure';
  /** The conclusion of each job that exists so far. It is empty while the job runs. */
  readonly jobs?: Readonly<Record<string, '' | 'success' | 'skipped' | 'cancelled'>>;
}

/** Anna approves the run, or starts it again, after a while. */
const detours: Readonly<Record<'none' | 'approval' | 'startup', readonly State[]>> = {
  none: [],
  approval: [{ status: 'completed', conclusion: 'action_required' }],
  startup: [{ status: 'completed', conclusion: 'startup_failure' }],
};

/** `preview` needs `build`, so it appears late. Its matrix has another name if it is skipped. */
const listStates = (isPreviewSkipped: boolean): readonly State[] => [
  { status: 'queued' },
  { status: 'in_progress', jobs: { build: '' } },
  { status: 'in_progress', jobs: { build: 'success' } },
  {
    status: 'completed',
    conclusion: 'success',
    jobs: { build: 'success', ...(isPreviewSkipped ? { preview: 'skipped' } : { 'preview (eu)': 'success' }) },
  },
];

/** The run for `push`, which the concurrency group cancels in favour of the run for `pull_request`. */
const cancelledTwin: State = { status: 'completed', conclusion: 'cancelled', jobs: { build: 'cancelled' } };

export class Workflow {
  readonly #runs = new Map<CommitId, readonly (State & { readonly at: WallMs })[]>();
  readonly #now: () => WallMs;
  readonly #tell: (line: string) => void;

  constructor(now: () => WallMs, tell: (line: string) => void) {
    this.#now = now;
    this.#tell = tell;
  }

  start(commit: CommitId, random: Random): void {
    if (this.#runs.has(commit)) return;
    const detour = detours[random.weighted({ approval: 1, none: 8, startup: 1 })];
    const states = [...detour, ...listStates(random.chance(0.3))];
    const twins = random.chance(0.3) ? [cancelledTwin] : [];
    const enter = (index: number): void => {
      const state = states[index] as State;
      this.#runs.set(
        commit,
        [state, ...twins].map((one) => ({ ...one, at: this.#now() })),
      );
      this.#tell(`the workflow on ${commit.slice(0, 7)}: ${JSON.stringify(state)}`);
      if (index + 1 < states.length) setTimeout(() => enter(index + 1), random.whole(1_000, 100_000));
    };
    enter(0);
  }

  /** Also true for a commit without a run. */
  hasPassed(commit: CommitId): boolean {
    const [run] = this.#runs.get(commit) ?? [];
    return run === undefined || run.conclusion === 'success';
  }

  /** What a pull request's summary of checks can show. It knows nothing of a run without jobs. */
  jobsOf = (commit: CommitId): unknown => this.#runs.get(commit)?.map(({ jobs }) => jobs);

  /** Passes GitHub's two lists through the product's own translation. */
  listChecks(commit: CommitId): readonly PullCheck[] {
    const runs = this.#runs.get(commit) ?? [];
    const workflowRuns = runs.map(
      ({ status, conclusion = '', at }, id): WorkflowRun => ({
        id,
        check_suite_id: id,
        workflow_id: 1,
        event: id === 0 ? 'pull_request' : 'push',
        name: 'Site',
        path: '.github/workflows/site.yml',
        html_url: `https://github.test/runs/${id}`,
        status,
        conclusion,
        updated_at: at,
      }),
    );
    const checkRuns = runs.flatMap(({ jobs = {}, at }, id) =>
      Object.entries(jobs).map(
        ([name, conclusion]): CheckRun => ({
          id,
          name,
          conclusion,
          status: conclusion === '' ? 'in_progress' : 'completed',
          started_at: at,
          check_suite: { id },
        }),
      ),
    );
    return toChecks(checkRuns, workflowRuns);
  }
}
