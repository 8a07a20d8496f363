/**
 * The peer installs all that the tests may need, such as `requirements-dev.txt`, and CI may install less. A new package in
 * the wrong list would then pass only here. So a change of dependencies also gets CI's test job in an empty environment.
 * That job is an ordinary check: a failure counts unless the base commit has it too.
 */
import { createCommand } from '../../../ecosystems/ecosystem.ts';
import { findInstallInputs } from '../../../ecosystems/install-inputs.ts';
import { python } from '../../../ecosystems/python/python.ts';
import type { ScriptCommand } from '../../../ecosystems/script.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import type { Job, Step } from '../../pipeline.ts';
import { canRun, type RoledJob, toJob } from '../ci-jobs.ts';
import type { Project } from '../projects.ts';
import { listTestSteps } from '../test-job.ts';
import { environmentOf } from './python-steps.ts';

const suffix = "with only CI's packages";

const listInstalls = ({ steps }: RoledJob): readonly ScriptCommand[] =>
  steps
    .filter(canRun)
    .flatMap(({ commands }) => commands)
    .filter(({ text }) => /\b(?:install|sync|uv run|make)\b/.test(text));

/** Returns one job for each way in which CI may install less than the peer. tox and nox make their own environments. */
function listJobsWithFewerPackages(jobs: readonly RoledJob[], { id, tree, install }: Project): readonly RoledJob[] {
  const isCovered = (commands: readonly ScriptCommand[]) =>
    install?.isCoveredBy?.(commands.filter(({ folder }) => folder === install.folder).map(({ words }) => words));
  const candidates = listTestSteps(jobs, { ecosystem: python.name, folder: tree.folder })
    .filter(({ job, step }) => job.obstacle === null && job.projectIds.includes(id) && canRun(step))
    .filter(({ command }) => !/\b[tn]ox\b/.test(command.text))
    .map(({ job }) => ({ job, installs: listInstalls(job) }))
    .filter(({ installs }) => installs.length > 0 && !isCovered(installs));
  return [...new Map(candidates.map(({ job, installs }) => [installs.map(({ text }) => text).join(), job])).values()];
}

function toEmptyingStep(project: Project, id: string): Step {
  const line = '[ ! -d .venv ] || .venv/bin/python -I -m venv --clear --without-pip .venv';
  const command = createCommand({ folder: environmentOf(project) }, 'python -m venv --clear .venv', line);
  const { name, folder } = command;
  return { type: 'command', id, name, folder, role: 'install', env: {}, mayFail: false, builds: [], command };
}

function toDependencyJob(ciJob: RoledJob, project: Project): Job {
  const toId = (id: string): string => `dependencies ${project.id} ${id}`;
  const steps = ciJob.steps
    .slice(0, ciJob.steps.findLastIndex(({ role }) => role === 'test') + 1)
    .map(({ afterInstall: _, ...step }) => ({ ...step, id: toId(step.id), name: `${step.name}, ${suffix}` }));
  const job = toJob({ ...ciJob, id: toId(ciJob.id), name: `${ciJob.name}, ${suffix}`, steps });
  return { ...job, steps: [toEmptyingStep(project, job.id), ...job.steps], purpose: 'dependencies', leftOut: [] };
}

export async function listDependencyJobs(
  jobs: readonly RoledJob[],
  projects: readonly Project[],
  start: Tree,
  tree: Tree,
) {
  const added = projects
    .filter(({ ecosystem, install }) => ecosystem === python && install !== null && !install.replacedName)
    .flatMap((project) => listJobsWithFewerPackages(jobs, project).map((job) => toDependencyJob(job, project)));
  return added.length > 0 && tree.changedSince(start).some(await findInstallInputs(python, tree)) ? added : [];
}
