// @module-tag slow

import { expect, test } from 'vitest';
import { describeVerdict } from '../../../../src/agents/testing/verdict-text.ts';
import { withVerdict } from '../../../../src/agents/testing/with-verdict.ts';
import { describeTask } from '../../../../src/cli/output/describe-task.ts';
import { taskJson } from '../../../../src/peer/control/json.ts';
import { toFailureReport } from '../../../../src/project/judge/failures.ts';
import { createVerdict } from '../../../../src/project/judge/verdict.ts';
import type { CommandFailure } from '../../../../src/project/results.ts';
import { OutputReader } from '../../../../src/project/run/output/output-reader.ts';
import { endedAs, makeView } from '../../../peer/control/fake-service.ts';
import { suite, useRepository } from '../repository.ts';

const { verify } = useRepository();
const printing = (lines: string) => verify(suite, { 'run.sh': `echo '${lines}'; exit 1` });

test('a failed result counts the failed tests, and names the first', async () => {
  const verdict = await printing('● Console\n● Cart › adds\n● Cart › removes\nTests: 2 failed, 5 passed, 7 total');
  const result = { branch: 'b', commit: null, pullRequest: null, verified: false };
  const done = withVerdict({ type: 'done', result, costUsd: null }, verdict);
  const state = endedAs({ type: 'done', result: done.type === 'done' ? done.result : result });
  const text = describeTask(taskJson(makeView('Fix it', { state })), () => 'desktop');
  expect(text).toMatch(/^tests +2 fail, such as Cart › adds$/m);
});

test('a report names a repeated failure once', () => {
  const reader = new OutputReader(['/code/shop'], () => {});
  for (const line of ['FAIL a', 'error: no URL', 'FAIL b', 'error: no URL']) reader.push(line);
  const failure = { summary: reader.end().summary, tail: 'Done' } as CommandFailure;
  expect(toFailureReport(failure, '').output).toBe('FAIL a\nerror: no URL\nFAIL b\n…\nDone');
});

test('a verdict says that the other failures are commands', () => {
  const failure = { command: 'npm test', folder: '', exitDescription: 'ended with exit code 1', output: '' };
  expect(describeVerdict(createVerdict('failed', { failures: [failure, failure] }))).toBe(
    'not verified: `npm test` ended with exit code 1, and 1 other command failed too',
  );
});
