import { basename } from 'node:path/posix';
import { LimitError, orLimitError } from '../../base/evidence-limits.ts';
import { oneLine } from '../../base/lines.ts';
import { createCommand } from '../../ecosystems/ecosystem.ts';
import { make } from '../../ecosystems/languages/make.ts';
import { ecosystems, isTestFile } from '../../ecosystems/table.ts';
import { isInFolder, type Tree } from '../../ecosystems/tree.ts';
import type { CheckCause } from '../../protocol/check-causes.ts';
import { checksFile } from '../../protocol/checks.ts';
import { isChecking, isProse, type Job, type Pipeline } from '../pipeline.ts';
import { toLimitCause } from '../results.ts';
import type { ProjectSettings } from '../settings.ts';
import { addBorrowedCommands, toBorrowedSuite } from './borrowed-commands.ts';
import { readBrowsers } from './browsers/ci-steps.ts';
import { findBrowserCommands, findBrowserOnlyProjects } from './browsers/only-tests.ts';
import { isBuildCheck, listNeededBuildIds, listUpdateBuildIds } from './build-checks.ts';
import { assignRoles, canRun, isFileTestJob, type PcFacts, type RoledJob, type RoledStep } from './ci-jobs.ts';
import { ecosystemOf } from './commands/commands.ts';
import { markIndependentSteps } from './commands/independent-steps.ts';
import { markLintSteps } from './commands/linters.ts';
import { withOwnSpellings } from './commands/spellings.ts';
import { findForeignTests } from './foreign-tests.ts';
import { findInstallOptions } from './install-options.ts';
import {
  findImportingTests,
  findOwnCommands,
  type OwnCommand,
  type OwnCommands,
  withRemovedCommands,
} from './own-commands.ts';
import { markPackageBuilds } from './package-builds.ts';
import { findProjects, findProjectsForFolder, type Project } from './projects.ts';
import { listDependencyJobs } from './python/dependency-jobs.ts';
import { addHookDownloads } from './python/pre-commit.ts';
import { addToxLinters } from './python/tox.ts';
import { addStandIns } from './stand-ins.ts';
import {
  findInstallLines,
  readCiOnlyStrategies,
  readFileStrategies,
  readStrategies,
  type Strategies,
  toExtraJob,
  toSubject,
} from './strategies.ts';
import { findTestStep, listTestSteps, toTestRuns } from './test-job.ts';
import { findToolRequests } from './tools/requests.ts';
import { readWorkflows } from './workflows/read-workflows.ts';
import type { CiJob, WorkflowSource } from './workflows/workflow.ts';

export interface PipelineRequest
  extends Pick<WorkflowSource, 'repository' | 'otherSlugs' | 'baseBranch' | 'defaultBranch'> {
  /** The workflows and `.peer/checks.yml` come from the starting commit, so a change cannot choose how it is tested. */
  readonly start: Tree;
  /** Projects and version files come from the commit that is checked, so that an upgrade is tested. */
  readonly tree: Tree;
  /** Null if there is no change yet. The task's folder and the applications in it then stand for one. */
  readonly changedPaths: readonly string[] | null;
  /** The subfolder that the task is about. Empty for the repository root. */
  readonly folder: string;
  readonly settings: Pick<ProjectSettings, 'setup' | 'verify' | 'borrowedCommands' | 'lend'>;
  readonly isConfined: boolean;
  /** Commands then share the PC's network, so a service could not have a port of its own. */
  readonly isInPlace: boolean;
}

/** Runs nothing, and reads nothing but the two trees. */
export async function readPipeline(request: PipelineRequest): Promise<Pipeline> {
  const pipeline = await orLimitError(readWholePipeline(request));
  if (!(pipeline instanceof LimitError)) return pipeline;
  const nothing = { tools: [], suites: [], jobs: [], untouched: [], sources: [], deploymentFiles: [] };
  return { ...nothing, servicesStartedBy: 'nobody', problem: toLimitCause(pipeline) };
}

async function readWholePipeline(request: PipelineRequest): Promise<Pipeline> {
  const { start, tree, folder, settings, isConfined, isInPlace } = request;
  const servicesStartedBy = typeof settings.setup === 'string' ? 'setup' : isInPlace ? 'nobody' : 'peer';
  const pc: PcFacts = { isConfined, servicesStartedBy };
  const projects = await findProjects(tree, folder, request.changedPaths ?? []);
  const source = { ...request, files: start.paths, readFile: (path: string) => start.read(path) };
  const before = start === tree ? projects : await findProjects(start, folder);
  const workflows = await readWorkflows({ ...source, changedPaths: null });
  const { browsers, jobs: written } = await readBrowsers(
    typeof settings.verify === 'string'
      ? workflows
      : await withOwnSpellings(workflows, { before, after: projects }, request),
    projects,
    tree,
  );
  const ciJobs = written.map((job) => assignRoles(job, projects, pc));
  const changedPaths = request.changedPaths ?? listTaskPaths(folder, projects, ciJobs);
  const own = await readOwnCommands(request, { before, after: projects }, changedPaths);
  const browserOnly = await findBrowserOnlyProjects(projects, browsers);
  const choose = (tests: OwnCommands['tests']) =>
    chooseStrategies(request, ciJobs, { ...own, tests }, { projects, browserOnly }, changedPaths);
  let strategies = settings.verify === false ? { suites: [], jobs: [] } : choose(own.tests);
  const browserTests = settings.verify === null ? await findBrowserCommands(browserOnly, strategies.suites, own) : [];
  if (browserTests.length > 0) strategies = choose([...own.tests, ...browserTests]);
  strategies = await addStandIns(strategies, own.tests, ciJobs, { start, tree });
  const hasOwnTests = strategies.suites.length > 0;
  const borrowed = new Map(settings.borrowedCommands?.map((one) => [toBorrowedSuite(one, folder), one]));
  strategies = addBorrowedCommands(strategies, borrowed, ciJobs, usesCiSteps(request, ciJobs));
  const started = request.changedPaths === null || ciJobs.length === 0 ? ciJobs : await readWorkflows(source);
  const runs = strategies.suites.flatMap((suite) => [
    ...suite.primaryStrategy,
    ...suite.fallbackStrategy,
    ...suite.serviceRuns,
  ]);
  const isWanted = ({ id, steps, leftOut }: Job): boolean =>
    runs.some(({ jobId }) => jobId === id) ||
    (steps.length + leftOut.length > 0 && started.some((one) => one.id === id));
  const runsCi = isConfined && ciJobs.some(({ steps }) => steps.some(canRun));
  // A step of CI that only builds gives no result of its own.
  const isBesideCi = (lint: OwnCommand): boolean =>
    (!hasOwnTests && isBuildCheck(lint)) || (lint.command.isMadeUp === true && !ciJobs.some(isFileTestJob));
  const lints = own.lints.filter((lint) => !runsCi || isBesideCi(lint));
  const updateBuildIds = listUpdateBuildIds(lints, projects, changedPaths);
  const neededBuildIds = listNeededBuildIds(own, changedPaths);
  const withLinters = await addToxLinters(strategies.jobs.filter(isWanted), start, tree);
  const startedJobs = ciJobs.filter(({ id }) => started.some((one) => one.id === id));
  const isDetected = settings.verify === null && settings.setup === null;
  const dependencyJobs = isDetected ? await listDependencyJobs(startedJobs, projects, start, tree) : [];
  const withDownloads = await addHookDownloads(withLinters, start);
  const marked = await markIndependentSteps(await markLintSteps(withDownloads, tree), tree);
  const testsAll = strategies.suites.some(({ projectIds }) => projectIds === null);
  const importing = testsAll
    ? []
    : await findImportingTests(own, { before, after: projects }, request.changedPaths ?? []);
  const untouched = testsAll
    ? []
    : own.untouched.filter((suite) => importing.every(({ command }) => command !== suite));
  const jobs = markPackageBuilds([
    ...marked.map(markFileSteps),
    ...dependencyJobs,
    ...lints.map((lint) => toExtraJob(lint, 'check')),
    ...importing.map((tests) => toExtraJob(tests, 'test')),
  ]);
  const foreignTests = await findForeignTests(own.tests, projects, request.changedPaths ?? [], tree);
  const otherCheckouts = ciJobs
    .filter(({ steps }) => isConfined && steps.some(isChecking))
    .flatMap((job) => job.otherCheckouts ?? []);
  return {
    ...(otherCheckouts.length > 0 && { otherCheckouts }),
    ...(updateBuildIds.length > 0 && { updateBuildIds }),
    ...((await mayNeedLfs(tree, ciJobs)) && { lacksLfsFiles: true }),
    tools: await readTools(request, projects, ciJobs),
    ...readInstallLines(request, projects, ciJobs),
    ...readInstallOptions(projects, written, ciJobs),
    ...(neededBuildIds.length > 0 && { neededBuildIds }),
    ...(browsers.length > 0 && { browsers }),
    servicesStartedBy,
    suites: strategies.suites.map(({ projectIds: _, ...suite }) => ({
      ...suite,
      foreignTests: foreignTests.get(suite.id),
    })),
    jobs,
    untouched: untouched.map(({ name, folder }) => ({ name, folder })),
    sources: own.sources.map(({ path, testedBy }) => ({
      path,
      suiteIds: strategies.suites
        .filter((one) => one.projectIds?.some((id) => testedBy.includes(id)) ?? true)
        .map(({ id }) => id),
    })),
    deploymentFiles: changedPaths.flatMap((path) => findDeploymentFile(path, jobs)),
    problem: settings.verify === null ? findFileProblem(ciJobs, own) : null,
  };
}

const markFileSteps = (job: Job): Job =>
  job.id.startsWith(`${checksFile}:`)
    ? { ...job, steps: job.steps.map((step) => ({ ...step, mustFinish: true })) }
    : job;

/** If CI tests without the files in Git LFS, the tests do not need them. */
async function mayNeedLfs(tree: Tree, jobs: readonly RoledJob[]): Promise<boolean> {
  const testJobs = jobs.filter(({ steps }) => steps.some(({ role }) => role === 'test'));
  return testJobs.length > 0
    ? testJobs.some(({ steps }) => steps.some(({ name }) => name === 'git lfs pull'))
    : tree.anyContentMatches(tree.pathsMatching(/(?:^|\/)\.gitattributes$/), /^[^#\n]*[ \t]filter=lfs\b/m);
}

const listAllTests = (projects: readonly Project[]): readonly OwnCommand[] =>
  projects.flatMap((project) => project.suites.map((command) => ({ command, project, isRequired: true })));

function listTaskPaths(folder: string, projects: readonly Project[], jobs: readonly RoledJob[]): readonly string[] {
  const applications = listAllTests(projects).filter((own) => {
    const chosen = findTestStep(jobs, toSubject(own));
    return isInFolder(own.command.folder, folder) && chosen !== undefined && chosen.job.services.length > 0;
  });
  return [...new Set([folder, ...applications.map(({ project }) => project?.tree.folder)])].map((one) => `${one}/`);
}

async function readOwnCommands(
  { start, tree, folder, settings: { verify } }: PipelineRequest,
  projects: Readonly<Record<'before' | 'after', readonly Project[]>>,
  changedPaths: readonly string[],
): Promise<OwnCommands> {
  if (verify !== null) {
    const tests =
      verify === false ? [] : [{ command: createCommand({ folder }, verify), project: null, isRequired: true }];
    return { tests, lints: [], untouched: [], sources: [] };
  }
  const own = await findOwnCommands(projects.after, changedPaths);
  return start === tree ? own : withRemovedCommands(own, projects, changedPaths, tree);
}

function usesCiSteps({ settings: { setup, lend }, isConfined }: PipelineRequest, jobs: readonly RoledJob[]): boolean {
  // A `setup` with lent files is a whole environment, and CI's variables would override those files.
  const isOwnEnvironment = setup === false || (setup !== null && Object.keys(lend).length > 0);
  return isConfined && (jobs.some(isFileTestJob) || !isOwnEnvironment);
}

const isBeyondPc = ({ obstacle }: RoledJob): boolean =>
  obstacle?.code === 'no-sandbox' || obstacle?.code === 'ci-service';

function chooseStrategies(
  request: PipelineRequest,
  jobs: readonly RoledJob[],
  own: OwnCommands,
  { projects, browserOnly }: Readonly<Record<'projects' | 'browserOnly', readonly Project[]>>,
  changedPaths: readonly string[],
): Strategies {
  const { verify } = request.settings;
  if (verify === null && jobs.some((job) => isFileTestJob(job) && !isBeyondPc(job)))
    return readFileStrategies(jobs, own.tests, listAllTests(projects));
  const usesSteps = usesCiSteps(request, jobs);
  const tests = own.tests.filter((one) => !(usesSteps && one.command.isImplied && isTestedByCi(one, jobs)));
  const strategies = readStrategies(jobs, tests, { usesSteps, isOnlyStrategy: verify !== null });
  if (!usesSteps) return strategies;
  const touched = projects.filter((one) => changedPaths.some((path) => isInFolder(path, one.tree.folder)));
  const untested = own.sources.filter(
    ({ testedBy }) => !tests.some(({ project }) => testedBy.includes(project?.id ?? '')),
  );
  const owners = touched.filter(({ id }) => untested.some(({ testedBy }) => testedBy.includes(id)));
  const leftToCi = tests.length > 0 ? owners : touched.length > 0 ? touched : [null];
  const ciSuites = leftToCi.flatMap((one) =>
    readCiOnlyStrategies(jobs, one, one !== null && browserOnly.includes(one)),
  );
  return { ...strategies, suites: [...strategies.suites, ...ciSuites] };
}

/** Whether a job that can run here starts a test runner of the command's ecosystem, in the folder of its project. */
function isTestedByCi(own: OwnCommand, jobs: readonly RoledJob[]): boolean {
  const subject = toSubject(own);
  const steps = listTestSteps(jobs, subject).filter(
    ({ command }) => command.folder === own.project?.tree.folder && ecosystemOf(command) === subject.ecosystem,
  );
  return toTestRuns(steps).some(({ obstacle }) => obstacle === null);
}

const harmlessVariablePattern = /COLOR|^(?:CI|NODE_ENV|NODE_OPTIONS|TZ|LANG|LC_ALL|RUST_BACKTRACE)$/;

/** Without a sandbox and without the job's variables, a command may reach its default database, which is the owner's. */
function needsServer({ services, env, steps, obstacle }: RoledJob): boolean {
  const variables = [env, ...steps.map((step) => step.env)].flatMap((one) => Object.entries(one));
  const names = [...variables.map(([name]) => name), ...steps.flatMap(({ missingEnv }) => missingEnv)];
  return (
    services.length > 0 ||
    variables.some(([, value]) => value.includes('://')) ||
    (obstacle?.code === 'no-sandbox' && names.some((name) => !harmlessVariablePattern.test(name)))
  );
}

/** Where the job `test` cannot run, the projects' own commands stand in only if it has nothing else. */
function findFileProblem(jobs: readonly RoledJob[], { tests }: OwnCommands): CheckCause | null {
  const [mistake] = jobs.find(({ id }) => id === checksFile)?.steps ?? [];
  if (mistake?.leftOut) {
    const subject = `${checksFile}, ${mistake.leftOut.subject}`.replaceAll(/[^ -~]/g, '?');
    return { code: 'unreadable', subject: oneLine(subject, 120) };
  }
  const isOwn = ({ name, commands }: RoledStep): boolean =>
    commands.length === 1 && tests.some(({ command }) => command.name === name);
  const cannotRun = jobs.filter((job) => isFileTestJob(job) && isBeyondPc(job));
  return cannotRun.find((job) => needsServer(job) || !job.steps.every(isOwn))?.obstacle ?? null;
}

/** The same for every change, so that all working copies can share the warm checkout. */
async function readTools({ tree, folder }: PipelineRequest, projects: readonly Project[], jobs: readonly RoledJob[]) {
  const subjects = [
    ...listAllTests(projects).map(toSubject),
    ...(projects.every(({ suites }) => suites.length === 0) ? [{ ecosystem: make.name, folder: '' }] : []),
  ];
  const chosen = subjects.flatMap((subject) => findTestStep(jobs, subject)?.job ?? []);
  const entries = jobs.filter((job) =>
    chosen.some((one) => one.group === job.group && one.declaredIn === job.declaredIn),
  );
  const folders = [folder, ...findProjectsForFolder(projects, folder).map((one) => one.tree.folder), ''];
  const source = { files: tree.paths, readFile: (path: string) => tree.read(path) };
  const requests = await findToolRequests(
    source,
    [...new Set(folders)],
    entries.flatMap(({ setupActions }) => setupActions),
  );
  // Tests that import `bun:test` need Bun, whatever installs the packages.
  const lacksBun =
    listAllTests(projects).some(({ command }) => command.program === 'bun') &&
    requests.every(({ name }) => name !== 'bun');
  const bun = { name: 'bun', version: null, declaredIn: '', range: null, pin: null } as const;
  return lacksBun ? [...requests, bun] : requests;
}

/** The same for every change, like the tools. */
function readInstallLines(request: PipelineRequest, projects: readonly Project[], jobs: readonly RoledJob[]) {
  const rules = { usesSteps: usesCiSteps(request, jobs), isOnlyStrategy: request.settings.verify !== null };
  const lines = findInstallLines(jobs, listAllTests(projects), rules);
  return lines.length > 0 && { installLines: Object.fromEntries(lines) };
}

const findTestJobs = (project: Project, jobs: readonly RoledJob[]): readonly RoledJob[] =>
  listAllTests([project]).flatMap((own) => findTestStep(jobs, toSubject(own))?.job ?? []);

/** The job that runs a project's tests comes first. `written` still have the installs that `jobs` have lost. */
function readInstallOptions(projects: readonly Project[], written: readonly CiJob[], jobs: readonly RoledJob[]) {
  const withTests = jobs.filter(({ steps }) => steps.some(({ role }) => role === 'test'));
  const installOptions = projects.flatMap((project) => {
    const ids = [...findTestJobs(project, jobs), ...withTests, ...jobs].map(({ id }) => id);
    return (
      findInstallOptions(
        project,
        written.toSorted((a, b) => ids.indexOf(a.id) - ids.indexOf(b.id)),
      ) ?? []
    );
  });
  return installOptions.length > 0 && { installOptions };
}

/** Files that ship or deploy a project, and the programs that run them. Passing tests say nothing about them. */
const deploymentKinds = [
  {
    files:
      /(?:^|[/.])(?:[dD]ocker|Container)file(?:\.[\w-]+)?$|(?:^|\/)(?:\.dockerignore|(?:docker-)?compose[\w.-]*\.ya?ml)$/,
    programs: /\b(?:docker|podman|buildah)\b/,
  },
  { files: /\.tf(?:vars)?$/, programs: /\b(?:terraform|tofu)\b/ },
  { files: /(?:^|\/)(?:charts|helm|k8s|kubernetes)\/.*\.(?:ya?ml|tpl)$/, programs: /\b(?:helm|kubectl|kustomize)\b/ },
  { files: /(?:^|\/)(?:Procfile|Caddyfile|nginx\.conf|(?:fly|netlify)\.toml|vercel\.json)$/ },
];

function findDeploymentFile(path: string, jobs: readonly Job[]): Pipeline['deploymentFiles'] {
  const kind = deploymentKinds.find(({ files }) => files.test(path));
  const isCode = isTestFile(path) || ecosystems.some(({ sources }) => sources.test(path));
  if (kind === undefined || isCode || isProse(path)) return [];
  const steps = jobs
    .flatMap((job) => job.steps)
    .filter(({ name, role }) => kind.programs?.test(name) || (role === 'test' && name.includes(basename(path))));
  return [{ path, stepIds: steps.map(({ id }) => id) }];
}
