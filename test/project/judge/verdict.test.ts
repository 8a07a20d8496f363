import { expect, test } from 'vitest';
import { formatVerdictSection } from '../../../src/agents/testing/verdict-text.ts';
import { judge } from '../../../src/project/judge/judge.ts';
import type { Pipeline } from '../../../src/project/pipeline.ts';
import { findCheckEdits } from '../../../src/project/read/test-edits.ts';
import type { Results } from '../../../src/project/results.ts';
import { commitIdSchema } from '../../../src/protocol/values/ids.ts';
import { headlines } from '../../../src/view/text/checks/headline.ts';
import { headlineOfHead } from '../../../src/view/text/checks/verdict-text.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { finishedWith } from '../../view/results.ts';
import { listCases, type RepositoryCase, readCase } from '../cases.ts';
import { type Endings, toJobResult } from '../endings.ts';
import { describeSuiteRuns, readPlanInput, simulate } from '../plan/simulate.ts';

interface VerdictCase extends RepositoryCase {
  readonly onChange: Endings;
  readonly onStart?: Endings;
  /** What memory says about the starting commit. */
  readonly remembered?: Endings;
}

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
  // Another PC has only the packed result, and must show the same headline.
  const [{ head } = expect.unreachable()] = piecesOfWork([finishedWith(verdict)]);
  const { label } = headlines[headlineOfHead(head ?? expect.unreachable()).state];
  expect(text).toMatch(new RegExp(`^(\\*\\*)?${label}: `, 'm'));
  const planCase = { onStart: {}, ...input };
  const runs = describeSuiteRuns(simulate(await readPlanInput(planCase), planCase));
  const title = `${verdict.type} ${verdict.problem?.code ?? ''}`.trim();
  await expect([title, '', text, '', ...runs, ''].join('\n')).toMatchFileSnapshot(`cases/${name}.txt`);
});
