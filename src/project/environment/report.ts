/** Puts an environment into words, the same for the agent, the pull request and `peer doctor`. */
import { inlineCode } from '../../base/lines.ts';
import { checksFile } from '../../git/commit/workflows.ts';
import { tools } from '../read/tools/table.ts';
import type { ServiceStatus } from '../run/services/services.ts';
import type { ProvidedTool } from '../run/tools/toolchain.ts';
import type { PreparingRun } from './preparation.ts';
import type { EnvironmentReport } from './view-environment.ts';

export interface EnvironmentRow {
  readonly kind: 'tool' | 'service' | 'variables' | 'step' | 'file';
  /** Markdown. What comes from the repository is in code spans. */
  readonly text: string;
  readonly declaredIn: string;
  /** `missing`: the peer cannot give it, and the tests may do without. `broken`: it should work, and does not. */
  readonly state: 'works' | 'missing' | 'broken';
  /** The end of the log of what is broken. */
  readonly tail?: string;
}

const maxListed = 6;
const code = (text: string): string => inlineCode(text, 80);
const list = (texts: readonly string[]): string =>
  [...texts.slice(0, maxListed), ...(texts.length > maxListed ? [`${texts.length - maxListed} more`] : [])].join(', ');

function describeTool({ request, version, fits, problem }: ProvidedTool): EnvironmentRow {
  const { title } = tools[request.name];
  const row = { kind: 'tool', declaredIn: request.declaredIn } as const;
  const wanted = request.version === null ? title : `${title} ${code(request.version)}`;
  if (problem === null)
    return {
      ...row,
      state: 'works',
      text: `${title} ${version}${fits ? '' : ` (the nearest to ${code(request.version ?? '')})`}`,
    };
  const text = `${wanted} (${problem.message}${version === null ? '' : `; ${version} runs instead`})`;
  return { ...row, state: 'broken', text, tail: problem.tail };
}

export const nameService = ({ service }: Pick<ServiceStatus, 'service'>): string =>
  service.image.replace(/@.*/, '') || service.name;

function describeService(status: ServiceStatus): EnvironmentRow {
  const row = { kind: 'service', declaredIn: status.service.declaredIn } as const;
  const name = code(nameService(status));
  switch (status.type) {
    case 'running': {
      const { kind, version, fits } = status.program;
      const text = `${kind.title} ${version} on localhost:${status.port}${fits ? '' : ` (the nearest to ${name})`}`;
      return { ...row, state: 'works', text };
    }
    case 'failed':
      return { ...row, state: 'broken', text: `${name} (${status.problem.message})`, tail: status.problem.tail };
    case 'unknown':
      return { ...row, state: 'missing', text: `${name} (the peer cannot start this image)` };
    case 'left-to-setup':
      return { ...row, state: 'works', text: `${name} is left to the PC's \`setup\`` };
  }
}

function describeStep(run: PreparingRun): EnvironmentRow {
  const row = { kind: 'step', declaredIn: run.declaredIn } as const;
  const name = code(run.command.name);
  switch (run.type) {
    case 'passed': {
      const paths = list((run.overwrittenPaths ?? []).map(code));
      return { ...row, state: 'works', text: paths === '' ? name : `${name} (it overwrites ${paths})` };
    }
    case 'failed':
      return { ...row, state: 'broken', text: `${name} (it ${run.failure.exitDescription})`, tail: run.failure.tail };
    case 'rewrote':
      return { ...row, state: 'missing', text: `${name} (it changes tracked sources)` };
    case 'dropped': {
      const why = run.why === 'fails' ? 'it fails without the change too' : 'it changes tracked sources';
      return { ...row, state: 'missing', text: `${name} (${why})` };
    }
  }
}

/** In the order in which the parts depend on each other. */
export function listEnvironment({
  mistake,
  tools,
  services,
  jobs,
  steps,
}: EnvironmentReport): readonly EnvironmentRow[] {
  const rows: EnvironmentRow[] = [];
  if (mistake !== null)
    rows.push({
      kind: 'file',
      state: 'broken',
      text: inlineCode(`${checksFile}, ${mistake}`, 250),
      declaredIn: checksFile,
    });
  rows.push(...tools.map(describeTool), ...services.map(describeService));
  for (const { path: declaredIn, variables, leftToCi } of jobs) {
    if (variables.length > 0)
      rows.push({ kind: 'variables', state: 'works', text: list(variables.map(code)), declaredIn });
    if (leftToCi.length > 0)
      rows.push({ kind: 'step', state: 'missing', text: `${list(leftToCi.map(code))} (only in CI)`, declaredIn });
  }
  return [...rows, ...steps.map(describeStep)];
}

/** Returns null if there is nothing to say but the PC's own tools. */
export function describeEnvironment(report: EnvironmentReport): string | null {
  const rows = listEnvironment(report);
  if (rows.length === report.tools.length && report.tools.every(({ source, fits }) => source === 'pc' && fits))
    return null;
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
  return `Environment: ${parts.filter(Boolean).join('; ')}.`;
}
