/** Writes a pipeline as a `.peer/checks.yml` that gives the same verdicts. */
import { posix } from 'node:path';
import { stringify } from 'yaml';
import { shellQuote } from '../../base/console-text.ts';
import { toInstallName } from '../browser-kinds.ts';
import {
  type CommandStep,
  isChecking,
  type Job,
  jobsOf,
  type Pipeline,
  type Service,
  type Step,
  stepIdsOf,
  stepsThrough,
  type TestRun,
  type Variables,
} from '../pipeline.ts';
import { signsOfCi } from './strategies.ts';
import { findSetupStep, tools } from './tools/table.ts';

export interface PrintRequest {
  readonly pipeline: Pipeline;
  /** The strategies that decide. They become the job `test`. */
  readonly strategy: readonly TestRun[];
  /** The steps that fail without any change. In the job `test`, they would have to pass. */
  readonly failingIds: readonly string[];
  /** The jobs that cannot work on this PC, for example for lack of a program. */
  readonly unableJobIds?: readonly string[];
}

const unlessEmpty = <T extends object>(value: T): T | undefined => (Object.keys(value).length > 0 ? value : undefined);

const printServices = (services: readonly Service[]) =>
  unlessEmpty(
    Object.fromEntries(
      services.map(({ name, image, env, ports, command, initFiles }) => [
        name,
        {
          image,
          env: unlessEmpty(env),
          ports: unlessEmpty(Object.entries(ports).map(([inner, outer]) => `${outer}:${inner}`)),
          command: command.map((word) => (/^[\w=./:,-]+$/.test(word) ? word : shellQuote(word))).join(' ') || undefined,
          volumes: unlessEmpty(initFiles.map(({ path, name }) => `./${path}:/docker-entrypoint-initdb.d/${name}`)),
        },
      ]),
    ),
  );

/** Stands for tests with a service that only CI can run. Without it, skipped tests would no longer hold a change back. */
const testsOfCi = { uses: 'left-to/ci', with: { run: 'tests' } };

/** The name of a made-up command only describes it. */
const toTypedLine = ({ name, command }: CommandStep): string => (command.isMadeUp && command.promptLine) || name;

function printStep(job: Job, step: Step, env: Variables = {}, mayFail = false) {
  const signs = signsOfCi(job);
  const own = Object.fromEntries(Object.entries(step.env).filter(([name, value]) => signs[name] !== value));
  const shared = {
    env: unlessEmpty({ ...env, ...own }),
    'continue-on-error': mayFail || step.mayFail || undefined,
    'timeout-minutes': step.timeoutMs && step.timeoutMs / 60_000,
  };
  const dir = posix.join(job.checkoutPath, step.folder);
  if (step.type === 'command')
    return { run: toTypedLine(step), 'working-directory': dir === '.' ? undefined : dir, ...shared };
  const shell = step.shell.map((word) => (word.includes(' ') ? `"${word}"` : word)).join(' ');
  const conditions = step.conditions.map((text) => text.replaceAll(/^\$\{\{ | \}\}$/g, ''));
  return {
    name: step.script.trim().includes('\n') ? step.name : undefined,
    id: step.key ?? undefined,
    if: conditions.length > 1 ? `(${conditions.join(') && (')})` : conditions[0],
    run: step.script,
    shell: shell === 'bash -e {0}' ? undefined : shell,
    'working-directory': step.dir || undefined,
    background: step.isBackground || undefined,
    ...shared,
  };
}

/** The versions that files of the repository name need no step. */
const printTools = ({ tools: requests }: Pipeline) =>
  requests.flatMap(({ name, version, declaredIn }) => {
    const { uses, input = '' } = findSetupStep(tools[name]) ?? {};
    if (uses === undefined || !/\.ya?ml$/.test(declaredIn) || declaredIn.includes('lock')) return [];
    return [{ uses, with: version === null ? undefined : { [input]: version.replaceAll(' or ', ' || ') } }];
  });

/** The setup does these steps, and reads their options. */
const printInstalls = ({ installOptions = [] }: Pipeline) =>
  installOptions.map(({ name, options, folder }) => ({
    run: [name, ...options].join(' '),
    'working-directory': folder || undefined,
  }));

/** The setup does this step, and reads from it which browsers to download. */
const printBrowsers = ({ browsers = [] }: Pipeline) =>
  [...new Set(browsers.map((one) => `${one.isNode ? 'npx ' : ''}${toInstallName(one)}`))].map((run) => ({ run }));

/** What the steps themselves do not say: where they expect the clone, and that they install into a Python. */
const printActions = (jobs: readonly Job[], known: readonly { readonly uses: string }[] = []) => {
  const path = jobs.find(({ checkoutPath }) => checkoutPath !== '.')?.checkoutPath;
  const hasPython = jobs.some(({ steps }) => steps.some((step) => step.type === 'script' && step.hasPython));
  return [
    ...(path === undefined ? [] : [{ uses: 'actions/checkout@v4', with: { path } }]),
    ...known,
    ...(hasPython && !known.some(({ uses }) => uses.includes('setup-python'))
      ? [{ uses: 'actions/setup-python@v5' }]
      : []),
  ];
};

const toKey = (name: string): string =>
  name
    .toLowerCase()
    .replaceAll(/[^a-z\d]+/g, '-')
    .replaceAll(/^-|-$/g, '');

/** A variable that only CI has stays one, so that tests which skip without it are still not verified. */
const envOf = ({ env, missingEnv }: Job): Variables => ({
  ...env,
  ...Object.fromEntries(missingEnv.map((name) => [name, `\${{ secrets.${name} }}`])),
});

/** Returns null if the pipeline has no tests. */
export function printChecksFile({ pipeline, strategy, failingIds, unableJobIds = [] }: PrintRequest): string | null {
  const testJobs = jobsOf(pipeline, strategy).filter(({ steps }) => steps.length > 0);
  const [first, second] = testJobs;
  if (first === undefined) return null;
  const isRed = ({ id }: Step): boolean => failingIds.includes(id) && !stepIdsOf(strategy).includes(id);
  const isRedCheck = (step: Step): boolean => isRed(step) && isChecking(step);
  const testSteps = testJobs.flatMap((job) =>
    job.steps.flatMap((step) => (isRedCheck(step) ? [] : printStep(job, step, second ? envOf(job) : {}, isRed(step)))),
  );
  const jobs: Record<string, object> = {
    test: {
      services: printServices(testJobs.flatMap(({ services }) => services)),
      env: second ? undefined : unlessEmpty(envOf(first)),
      steps: [
        ...printActions(testJobs, printTools(pipeline)),
        ...printInstalls(pipeline),
        ...printBrowsers(pipeline),
        ...testSteps,
      ],
    },
  };
  const replacedJobs = jobsOf(
    pipeline,
    pipeline.suites.flatMap(({ primaryStrategy }) => primaryStrategy),
  );
  const serviceJobs = jobsOf(
    pipeline,
    pipeline.suites.flatMap(({ serviceRuns }) => serviceRuns),
  );
  for (const job of pipeline.jobs) {
    // A job with a service stays, because it holds back a change whose tests skip themselves.
    if (unableJobIds.includes(job.id) && !serviceJobs.includes(job)) continue;
    // A check that is red already gets a job of its own, where only new failures count.
    const redIds = testJobs.includes(job) ? job.steps.filter(isRedCheck).map(({ id }) => id) : [];
    const kept = replacedJobs.includes(job) || testJobs.includes(job) ? stepsThrough(job, redIds) : job.steps;
    const hasNoTests = serviceJobs.includes(job) && job.steps.every(({ role }) => role !== 'test');
    const steps = [...kept.map((step) => printStep(job, step)), ...(hasNoTests ? [testsOfCi] : [])];
    let key = toKey(job.name) || 'job';
    while (key in jobs) key += '-ci';
    if (steps.length > 0)
      jobs[key] = {
        services: printServices(job.services),
        env: unlessEmpty(envOf(job)),
        steps: [...printActions([job]), ...steps],
      };
  }
  return stringify({ jobs }, { lineWidth: 0, aliasDuplicateObjects: false });
}
