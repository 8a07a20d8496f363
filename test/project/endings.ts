/** Makes the results of a case's steps from their exit codes and output. */
import { formatWithFolder, type Job, type Step } from '../../src/project/pipeline.ts';
import type { CommandFailure, JobResult, StepResult } from '../../src/project/results.ts';
import { OutputReader } from '../../src/project/run/output/output-reader.ts';

/** A text is the output of a step that has passed. The output mentions a `blocked` host, and not an `unnamed` one. */
export type Ending =
  | string
  | {
      readonly exit: number | null;
      readonly output: string;
      readonly blocked?: string;
      readonly unnamed?: string;
      /** The install that has ended so, before the step could start. */
      readonly install?: string;
    };
/** By the name of each step that has run. `npm test in web` wins over `npm test`. */
export type Endings = Readonly<Record<string, Ending>>;

const listBlockedHosts = (ending: Ending): readonly string[] =>
  typeof ending === 'string' ? [] : [ending.blocked ?? [], ending.unnamed ?? []].flat();

function readOutput(output: string) {
  const reader = new OutputReader(['/code/widgets'], () => {});
  for (const line of output.split('\n')) reader.push(line);
  return reader.end();
}

/** Generated cases have the same outputs many times. */
const readings = new Map<string, ReturnType<typeof readOutput>>();

function toStepResult({ id, name, folder, role }: Step, ending: Ending): StepResult {
  const { exit, output, blocked } = typeof ending === 'string' ? { exit: 0, output: ending, blocked: '' } : ending;
  const { tests, summary, endsInFailure } = readings.getOrInsertComputed(output, readOutput);
  const step = { id, name, folder, role, tests };
  if (exit === 0 && !endsInFailure)
    return { ...step, type: role === 'test' && tests?.passed === 0 ? 'no-tests' : 'passed' };
  const failure: CommandFailure = {
    stage: role,
    command: name,
    ...(typeof ending === 'object' && ending.install !== undefined && { stage: 'install', command: ending.install }),
    exitDescription: exit === null ? 'was stopped' : `ended with exit code ${exit}`,
    exitCode: exit,
    tail: output.trim(),
    summary,
    obstacle: blocked ? { code: 'blocked-host', subject: blocked } : null,
    blockedHosts: listBlockedHosts(ending),
    missingRoute: null,
  };
  return { ...step, type: 'failed', failure };
}

export const toJobResult = ({ steps, services }: Job, endings: Endings): JobResult => ({
  tools: [],
  services: services.map((service) =>
    service.image.startsWith('postgres')
      ? { service, type: 'running', title: 'Postgres 17.6', port: 5432, fits: true, ignored: [] }
      : { service, type: 'unknown' },
  ),
  variables: [],
  toleratedHosts: steps
    .map(({ name }) => endings[name])
    .flatMap((ending) => (typeof ending === 'object' && ending.exit === 0 ? listBlockedHosts(ending) : [])),
  steps: steps.flatMap((step) => {
    const ending = endings[formatWithFolder(step.name, step.folder)] ?? endings[step.name];
    return ending === undefined ? [] : toStepResult(step, ending);
  }),
  cause: null,
});
