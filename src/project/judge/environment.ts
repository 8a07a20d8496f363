/** Says what the tests ran with, the same for the agent, the pull request and `peer doctor`. */
import { limitList } from '../../base/console-text.ts';
import { inlineCode } from '../../base/lines.ts';
import type { Job } from '../pipeline.ts';
import { tools } from '../read/tools/table.ts';
import {
  lacksInstall,
  nameService,
  type ProvidedTool,
  type Results,
  type ServiceStatus,
  type StepResult,
} from '../results.ts';
import type { EnvironmentRow } from './verdict.ts';

const maxListed = 6;
const code = (text: string): string => inlineCode(text, 80);
const list = (texts: readonly string[]): string => limitList(texts, maxListed).join(', ');

export function describeTool({ request, version, fits, problem }: ProvidedTool): EnvironmentRow {
  const { title } = tools[request.name];
  const row = { kind: 'tool', declaredIn: request.declaredIn } as const;
  const wanted = request.version === null ? title : `${title} ${code(request.version)}`;
  const nearest = fits ? '' : ` (the nearest to ${code(request.version ?? '')})`;
  // A package.json without `engines` asks for Node, but is not the source of its version.
  const declaredIn = request.version === null && request.range === null ? '' : request.declaredIn;
  if (problem === null) return { ...row, declaredIn, state: 'works', text: `${title} ${version}${nearest}` };
  const text = `${wanted} (${problem.message}${version === null ? '' : `; ${version} runs instead`})`;
  return { ...row, state: 'broken', text, tail: problem.tail };
}

function describeService(status: ServiceStatus): readonly EnvironmentRow[] {
  const row = { kind: 'service', declaredIn: status.service.declaredIn } as const;
  const name = code(nameService(status));
  switch (status.type) {
    case 'running': {
      const { title, port, fits, ignored } = status;
      const text = `${title} on localhost:${port}${fits ? '' : ` (the nearest to ${name})`}`;
      const lack = { ...row, state: 'missing', text: `${list(ignored.map(code))} of ${name} (not supported)` } as const;
      return [{ ...row, state: 'works', text }, ...(ignored.length > 0 ? [lack] : [])];
    }
    case 'failed':
      return [{ ...row, state: 'broken', text: `${name} (${status.problem.message})`, tail: status.problem.tail }];
    case 'unknown':
      return [{ ...row, state: 'missing', text: `${name} (the peer cannot start this image)` }];
    case 'left-to-setup':
      return [{ ...row, state: 'works', text: `${name} is left to the PC's \`setup\`` }];
  }
}

function describeStep(step: StepResult, declaredIn: string): EnvironmentRow {
  const row = { kind: 'step', declaredIn } as const;
  const name = code(step.name);
  if (step.type === 'failed')
    return { ...row, state: 'broken', text: `${name} (it ${step.failure.exitDescription})`, tail: step.failure.tail };
  if (step.type === 'rewrote') return { ...row, state: 'works', text: `${name} (its changes to sources are undone)` };
  const paths = list((step.overwrittenPaths ?? []).map(code));
  return { ...row, state: 'works', text: paths === '' ? name : `${name} (it overwrites ${paths})` };
}

function describeJob({ id, declaredIn, leftOut, missingEnv }: Job, results: Results): readonly EnvironmentRow[] {
  const { services = [], variables = [], steps = [] } = results[id] ?? {};
  const lacks = [...missingEnv, ...leftOut.filter(({ cause }) => cause.code !== 'publishes').map(({ name }) => name)];
  const denied = steps.flatMap((step) => (step.type === 'failed' && step.failure.obstacle?.subject) || []);
  const toRow = (kind: EnvironmentRow['kind'], state: EnvironmentRow['state'], names: readonly string[], note = '') =>
    names.length === 0 ? [] : [{ kind, state, text: list([...new Set(names)].map(code)) + note, declaredIn }];
  return [
    ...services.flatMap(describeService),
    ...toRow('variables', 'works', variables),
    ...toRow('step', 'missing', lacks, ' (only in CI)'),
    ...steps
      .filter((one) => one.role === 'prepare' && one.type !== 'skipped' && !lacksInstall(one))
      .map((one) => describeStep(one, declaredIn)),
    ...toRow('sandbox', 'missing', denied, ' (the sandbox denies it)'),
  ];
}

/** In the order in which the parts depend on each other. Empty if there is nothing to say but the PC's own tools. */
export function listEnvironment(
  testJobs: readonly Job[],
  results: Results,
  provided = Object.values(results).find(({ tools }) => tools.length > 0)?.tools ?? [],
): readonly EnvironmentRow[] {
  const rows = testJobs.flatMap((job) => describeJob(job, results));
  if (rows.length === 0 && provided.every(({ source, fits }) => source === 'pc' && fits)) return [];
  return [...provided.map(describeTool), ...new Map(rows.map((row) => [row.text, row])).values()];
}

export function describeEnvironment(rows: readonly EnvironmentRow[]): string | null {
  const working = (...kinds: readonly EnvironmentRow['kind'][]) =>
    list(rows.filter(({ kind, state }) => state === 'works' && kinds.includes(kind)).map(({ text }) => text));
  const [variables, steps] = [working('variables'), working('step')];
  const lacks = list(rows.filter(({ state }) => state !== 'works').map(({ text }) => text));
  const parts = [
    working('tool', 'service'),
    variables && `with the job's ${variables}`,
    steps && `after ${steps}`,
    lacks && `without ${lacks}`,
  ];
  return rows.length === 0 ? null : `Environment: ${parts.filter(Boolean).join('; ')}.`;
}
