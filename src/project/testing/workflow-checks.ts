import { shellQuote } from '../../base/console-text.ts';
import { oneLine } from '../../base/lines.ts';
import type { Project } from '../projects.ts';
import type { RunStep, WorkflowJob } from '../workflows/workflow.ts';
import type { Check, CheckCause, SkippedCheck } from './check.ts';

/** An install that does what the base has done, and would do all of it again. */
const plainInstallPattern =
  /^(?:npm (?:ci|i|install|clean-install)|yarn(?: install)?|(?:pnpm|bun) (?:i|install)|(?:bundle|composer) install)(?: +(?!-g|--global|--prefix)-\S+)*$/;

export const testsPattern = /tests?\b|\b[tn]ox\b/i;
const otherFolderPattern = /(?:^|\s|\()(?:cd|pushd|--prefix|--cwd|--dir|--manifest-path|-C)[ =]/;
const runStepsOf = ({ steps }: WorkflowJob): readonly RunStep[] => steps.filter((step) => step.type === 'run');
const seemsToTest = (job: WorkflowJob): boolean => runStepsOf(job).some(({ script }) => testsPattern.test(script));

/** A script of one line is its own name. */
const nameOf = ({ name, script }: RunStep): string => oneLine(script.trim().includes('\n') ? name : script, 200);

/**
 * Turns the jobs of the repository's CI into checks. The jobs share one view, so steps with which several jobs begin run once.
 * Jobs without tests come first, because they are quick. Steps assume a machine that is thrown away, so they run only in
 * a sandbox.
 */
export function toWorkflowChecks(jobs: readonly WorkflowJob[], projects: readonly Project[], isConfined: boolean) {
  const checks = new Map<string, Check>();
  const skipped = new Map<string, SkippedCheck>();
  const quickFirst = jobs.toSorted((a, b) => Number(seemsToTest(a)) - Number(seemsToTest(b)));
  const hasSkippedTests = jobs.some(({ steps }) =>
    steps.some((step) => step.type === 'ci-only' && step.reason !== 'other-system' && testsPattern.test(step.name)),
  );
  for (const [jobNumber, job] of quickFirst.entries()) {
    let history = '';
    for (const [index, step] of job.steps.entries()) {
      if (step.type === 'ci-only') {
        const cause = { code: step.reason, subject: step.subject };
        skipped.set(step.name, { name: step.name, folder: '', result: 'ci-only', cause });
      } else if (step.mayFail) continue;
      else if (isConfined) {
        const { command, project } = toCommand(step, jobNumber, projects);
        // A step that writes GITHUB_ENV or GITHUB_PATH prepares its own job.
        const ownKey = JSON.stringify([step.script, step.folder, step.env, step.script.includes('GITHUB_') && job.id]);
        if (project === null) history += ownKey;
        const key = project === null ? history : ownKey;
        const isPartial = hasSkippedTests || otherFolderPattern.test(step.script);
        const check = { command, project, isPartial, lacks: findLack(job, index, true), job: job.id };
        if (!checks.has(key)) checks.set(key, { ...check, id: `${job.id} ${index}`, kind: 'step', isRequired: false });
      } else if (!plainInstallPattern.test(step.script.trim())) {
        const cause = { code: 'no-sandbox', subject: '' } as const;
        skipped.set(nameOf(step), { name: nameOf(step), folder: step.folder, result: 'not-run', cause });
      }
    }
  }
  return { checks: [...checks.values()], skipped: [...skipped.values()] };
}

/** Returns what CI gives its tests, and this PC does not. */
export function findLackOfTests(jobs: readonly WorkflowJob[], isConfined: boolean): CheckCause | undefined {
  const lacks = jobs.map((job) => {
    const index = job.steps.findIndex((step) => step.type === 'run' && testsPattern.test(step.script));
    return index === -1 ? undefined : findLack(job, index, isConfined);
  });
  return lacks.find((lack) => lack !== undefined);
}

function findLack({ services, steps }: WorkflowJob, index: number, isConfined: boolean): CheckCause | undefined {
  const step = steps[index];
  if (services.length > 0) return { code: 'ci-service', subject: services.join(', ') };
  if (step?.type === 'run' && step.missingEnv.length > 0)
    return { code: 'ci-variable', subject: step.missingEnv.join(', ') };
  const notRun = steps
    .slice(0, index)
    .findLast((other) => other.type === 'ci-only' || !(isConfined || plainInstallPattern.test(other.script.trim())));
  return notRun && { code: 'ci-step', subject: notRun.type === 'run' ? nameOf(notRun) : notRun.name };
}

function toCommand(step: RunStep, jobNumber: number, projects: readonly Project[]): Pick<Check, 'command' | 'project'> {
  const { folder } = step;
  const script = step.script.trim();
  const project = plainInstallPattern.test(script)
    ? projects.find(({ tree, install }) => tree.folder === folder && install?.program === script.split(' ')[0])
    : undefined;
  const line = project === undefined ? toShellLine(step, jobNumber) : (project.install?.refresh?.line ?? '');
  const promptLine = project === undefined ? script.replaceAll(/^[ \t]*#.*\n/gm, '') : '';
  return { command: { name: nameOf(step), line, folder, program: null, promptLine }, project: project ?? null };
}

/** In CI, `actions/setup-python` gives a job a Python that it can install into. Here, that is the checkout's `.venv`. */
const pythonSetup = `export VIRTUAL_ENV="$GITHUB_WORKSPACE/.venv"
[ -x "$VIRTUAL_ENV/bin/pip" ] || {
  { [ -d "$VIRTUAL_ENV" ] || python3 -m venv --without-pip "$VIRTUAL_ENV"; } &&
  { uv pip install pip || "$VIRTUAL_ENV/bin/python" -m ensurepip --default-pip; }
} > /dev/null 2>&1`;

/** Runs a step as GitHub's runner does: from a file, with the variables and the PATH that earlier steps have set. */
function toShellLine({ script, shell, folder, env }: RunStep, jobNumber: number): string {
  const depth = folder === '' ? 0 : folder.split('/').length;
  const files = ['ENV', 'PATH', 'OUTPUT', 'STEP_SUMMARY'].map((name) => `GITHUB_${name}="$RUNNER_TEMP/${name}"`);
  return [
    `export GITHUB_WORKSPACE="$(cd ./${'../'.repeat(depth)} && pwd)" RUNNER_TEMP="$TMPDIR/job-${jobNumber}"`,
    // With these, tox picks the one environment that CI runs.
    'export GITHUB_ACTIONS=true RUNNER_OS=Linux',
    `export ${files.join(' ')}`,
    'mkdir -p "$RUNNER_TEMP" && touch "$GITHUB_ENV" "$GITHUB_PATH"',
    'PATH="$GITHUB_WORKSPACE/.venv/bin:$HOME/.local/bin:$HOME/go/bin:$PATH:$HOME/.cargo/bin"',
    ...(/\bpip3?\b/.test(script) ? [pythonSetup] : []),
    'while IFS= read -r line; do PATH="$line:$PATH"; done < "$GITHUB_PATH"',
    'while IFS= read -r line; do case "$line" in *=*) command export "$line" 2> /dev/null;; esac; done < "$GITHUB_ENV"',
    `printf '%s\\n' ${shellQuote(script)} > "$RUNNER_TEMP/step"`,
    [
      'exec env --',
      ...Object.entries(env).map(([name, value]) => shellQuote(`${name}=${value}`)),
      ...shell.map((word) => shellQuote(word).replace('{0}', `'"$RUNNER_TEMP/step"'`)),
    ].join(' '),
  ].join('\n');
}
