import { expect, test } from 'vitest';
import { formatVerdictSection } from '../../../src/agents/testing/verdict-text.ts';
import { judge } from '../../../src/project/judge/judge.ts';
import type { Job, Pipeline, Step } from '../../../src/project/pipeline.ts';
import { findCheckEdits } from '../../../src/project/read/test-edits.ts';
import type { CommandFailure, JobResult, Results, StepResult } from '../../../src/project/results.ts';
import { OutputReader } from '../../../src/project/run/shell/output-reader.ts';
import { commitIdSchema } from '../../../src/protocol/values/ids.ts';
import { listCases, type RepositoryCase, readCase } from '../cases.ts';

/** A text is the output of a step that has passed. */
type Ending = string | { readonly exit: number; readonly output: string; readonly blocked?: string };
/** By the name of each step that has run. */
type Endings = Readonly<Record<string, Ending>>;

interface VerdictCase extends RepositoryCase {
  readonly onChange: Endings;
  readonly onStart?: Endings;
  /** What memory says about the starting commit. */
  readonly remembered?: Endings;
}

function toStepResult({ id, name, folder, role }: Step, ending: Ending): StepResult {
  const { exit, output, blocked } = typeof ending === 'string' ? { exit: 0, output: ending, blocked: '' } : ending;
  const reader = new OutputReader('/code/widgets', () => {});
  for (const line of output.split('\n')) reader.push(line);
  const { tests, summary } = reader.end();
  const step = { id, name, folder, role, tests };
  if (exit === 0) return { ...step, type: role === 'test' && tests?.passed === 0 ? 'no-tests' : 'passed' };
  const failure: CommandFailure = {
    stage: role,
    command: name,
    exitDescription: `ended with exit code ${exit}`,
    exitCode: exit,
    tail: output.trim(),
    summary,
    obstacle: blocked ? { code: 'blocked-host', subject: blocked } : null,
    missingRoute: null,
  };
  return { ...step, type: 'failed', failure };
}

const toJobResult = ({ steps, services }: Job, endings: Endings): JobResult => ({
  tools: [],
  services: services.map((service) =>
    service.image.startsWith('postgres')
      ? { service, type: 'running', title: 'Postgres 17.6', port: 5432, fits: true, ignored: [] }
      : { service, type: 'unknown' },
  ),
  variables: [],
  steps: steps.flatMap((step) => (step.name in endings ? toStepResult(step, endings[step.name] ?? '') : [])),
  cause: null,
});

const toResults = ({ jobs }: Pipeline, endings: Endings = {}): Results =>
  Object.fromEntries(
    jobs.map((job) => [job.id, toJobResult(job, endings)] as const).filter(([, { steps }]) => steps.length > 0),
  );

test.each(listCases<VerdictCase>(import.meta.dirname))('$name', async ({ name, input }) => {
  const { pipeline, start, tree } = await readCase(input);
  const changedPaths = tree.changedSince(start);
  const remembered = Object.values(toResults(pipeline, input.remembered)).flatMap(({ steps }) => steps);
  const verdict = judge({
    pipeline,
    change: toResults(pipeline, input.onChange),
    start: toResults(pipeline, input.onStart),
    counts: Object.fromEntries(remembered.map(({ id, tests }) => [id, tests])),
    ...(await findCheckEdits(start, tree, changedPaths)),
    changedPaths,
    startTools: pipeline.tools,
    failedSuiteIds: [],
  });
  const base = { branch: 'main', commit: commitIdSchema.parse('b'.repeat(40)) };
  const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;
  const text = formatVerdictSection({ ...verdict, base }, 'c'.repeat(40), repository);
  await expect(`${verdict.type} ${verdict.problem?.code ?? ''}`.trim().concat(`\n\n${text}\n`)).toMatchFileSnapshot(
    `cases/${name}.txt`,
  );
});
