/** Writes a pipeline as a `.peer/checks.yml` that gives the same verdicts. */
import { posix } from 'node:path';
import { stringify } from 'yaml';
import { shellQuote } from '../../base/console-text.ts';
import {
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
import { tools } from './tools/table.ts';

export interface PrintRequest {
  readonly pipeline: Pipeline;
  /** The ways that decide. They become the job `test`. */
  readonly way: readonly TestRun[];
  /** The steps that fail without any change. In the job `test`, they would have to pass. */
  readonly failingIds: readonly string[];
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

function printStep(step: Step, env: Variables, mayFail: boolean) {
  const shared = { env: unlessEmpty({ ...env, ...step.env }), 'continue-on-error': mayFail || undefined };
  if (step.type === 'command') return { run: step.name, 'working-directory': step.folder || undefined, ...shared };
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
    const [action, input = ''] = Object.entries(tools[name].actions)[0] ?? [];
    if (action === undefined || !/\.ya?ml$/.test(declaredIn) || declaredIn.includes('lock')) return [];
    return [
      { uses: `${action}@v4`, with: version === null ? undefined : { [input]: version.replaceAll(' or ', ' || ') } },
    ];
  });

/** What the steps themselves do not say: where they expect the clone, and that they install into a Python. */
const printActions = (jobs: readonly Job[], known: readonly { readonly uses: string }[] = []) => {
  const path = jobs.find(({ checkoutPath }) => checkoutPath !== '.')?.checkoutPath;
  const hasPython = jobs.some(({ steps }) => steps.some((step) => step.type === 'script' && step.hasPython));
  return [
    ...(path === undefined ? [] : [{ uses: 'actions/checkout@v4', with: { path } }]),
    ...known,
    ...(hasPython && !known.some(({ uses }) => uses.includes('setup-python'))
      ? [{ uses: 'actions/setup-python@v4' }]
      : []),
  ];
};

const toKey = (name: string): string =>
  name
    .toLowerCase()
    .replaceAll(/[^a-z\d]+/g, '-')
    .replaceAll(/^-|-$/g, '');

/** Returns null if the pipeline has no tests. */
export function printChecksFile({ pipeline, way, failingIds }: PrintRequest): string | null {
  const testIds = stepIdsOf(way);
  const testJobs = jobsOf(pipeline, way).filter(({ steps }) => steps.length > 0);
  if (testJobs.length === 0) return null;
  const toSteps = (job: Job) =>
    job.steps.map((step) => {
      const printed = printStep(
        step,
        testJobs.length > 1 ? job.env : {},
        step.mayFail || (failingIds.includes(step.id) && !testIds.includes(step.id)),
      );
      // An own command runs in the clone, wherever that is.
      return step.type === 'command' && job.checkoutPath !== '.'
        ? { ...printed, 'working-directory': posix.join(job.checkoutPath, step.folder) }
        : printed;
    });
  const jobs: Record<string, object> = {
    test: {
      services: printServices(testJobs.flatMap(({ services }) => services)),
      env: testJobs.length > 1 ? undefined : unlessEmpty(testJobs[0]?.env ?? {}),
      steps: [...printActions(testJobs, printTools(pipeline)), ...testJobs.flatMap(toSteps)],
    },
  };
  const replacedIds = stepIdsOf(pipeline.suites.flatMap(({ firstWay }) => firstWay));
  for (const job of pipeline.jobs.filter((one) => one.steps.length > 0 && !testJobs.includes(one))) {
    if (stepsThrough(job, replacedIds).length > 0) continue;
    let key = toKey(job.name) || 'job';
    while (key in jobs) key += '-ci';
    const steps = [...printActions([job]), ...job.steps.map((step) => printStep(step, {}, step.mayFail))];
    jobs[key] = { services: printServices(job.services), env: unlessEmpty(job.env), steps };
  }
  return stringify({ jobs }, { lineWidth: 0, aliasDuplicateObjects: false });
}
