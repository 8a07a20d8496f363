/** Finished tasks, made from verdicts in the way that a worker packs them and another PC reads them. */
import * as fc from 'fast-check';
import { toCheckRows } from '../../src/agents/testing/verdict-text.ts';
import { withVerdict } from '../../src/agents/testing/with-verdict.ts';
import { taskJson } from '../../src/peer/control/json.ts';
import { createVerdict, toVerifiedFlag, type Verdict } from '../../src/project/judge/verdict.ts';
import { CheckResults, OldTestResults, Proofs } from '../../src/protocol/checks.ts';
import { assign, endAttempt, initialState, type TaskResult } from '../../src/protocol/state.ts';
import { toTextEvents } from '../../src/protocol/stored/texts.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import type { PullJson, TaskJson } from '../../src/view/task-json.ts';
import { checkResultText, proofText } from '../../src/view/text/checks/check-text.ts';
import { beta, makeView } from '../peer/control/fake-service.ts';
import { commit } from './steps.ts';

interface Circumstances {
  readonly issue?: number;
  readonly title?: string;
  readonly summary?: string;
  readonly endedAtMs?: number;
  readonly costUsd?: number;
  readonly published?: Partial<TaskResult>;
  readonly pull?: Partial<PullJson>;
}

export function finishedWith(verdict: Verdict, circumstances: Circumstances = {}): TaskJson {
  const { issue = 1, title = `Issue ${issue}`, summary = '', endedAtMs = Date.now(), costUsd = 0.5 } = circumstances;
  const number = issue + 100;
  const pullRequest = { number, url: `https://forge.test/acme/shop/pull/${number}`, state: 'open' } as const;
  const result = {
    branch: `peer/issue-${issue}`,
    commit: commit(1),
    pullRequest,
    verified: toVerifiedFlag(verdict),
    ...circumstances.published,
  };
  const done = withVerdict({ type: 'done', result, costUsd }, verdict);
  if (done.type !== 'done') throw new Error('the attempt is not done');
  const origin = { at: wallMs(endedAtMs), by: beta, attempt: 1 };
  const startedAt = wallMs(endedAtMs - 420_000);
  const state = endAttempt(
    assign(initialState, beta, startedAt),
    { type: 'done', result: done.result },
    origin.at,
    costUsd,
  );
  const story = [
    { ...origin, at: startedAt, event: 'assigned', detail: 'attempt 1 to beta' },
    ...toTextEvents({ text: summary }, origin),
    ...(done.resultDetails ? toTextEvents({ resultDetails: done.resultDetails }, origin) : []),
  ];
  const task = taskJson(makeView(title, { state, story }, {}, startedAt));
  const polled = { ...pullRequest, checks: null, review: null, ...circumstances.pull };
  return {
    ...task,
    key: `github:acme/shop#${issue}`,
    repository: 'acme/shop',
    result: task.result && { ...task.result, pullRequest: polled },
  };
}

const names = fc.string({ unit: fc.constantFrom(...'abc-_/é漢'), minLength: 1, maxLength: 70, size: 'max' });
const causeCodes = ['blocked-host', 'missing-program'] as const;
const optional = <Value>(values: fc.Arbitrary<Value>) => fc.option(values, { nil: undefined, freq: 2 });

/** Few kinds of results in each list, so that some lists lack a kind, and in others it comes late. */
const checkLists = fc.subarray([...CheckResults], { minLength: 1 }).chain((results) => {
  const check = fc.record({
    name: names,
    folder: fc.constant(''),
    result: fc.constantFrom(...results),
    cause: optional(fc.record({ code: fc.constantFrom(...causeCodes), subject: fc.constant('example.test') })),
    passedCount: optional(fc.nat(100_000)),
  });
  return fc.oneof(fc.array(check, { maxLength: 8 }), fc.array(check, { maxLength: 100, size: 'max' }));
});

export const failureWith = (failedTests: { count: number; name?: string }) => ({
  command: 'npm test',
  folder: '',
  exitDescription: 'ended with exit code 1',
  output: '',
  failedTests,
});

export const verdicts: fc.Arbitrary<Verdict> = fc
  .record({
    type: fc.constantFrom('passed', 'failed', 'not-run'),
    checks: checkLists,
    failures: fc.array(fc.record({ count: fc.integer({ min: 1, max: 100_000 }), name: names }).map(failureWith), {
      maxLength: 1,
    }),
    problem: fc.option(
      fc.record({ code: fc.constantFrom(...causeCodes, 'removed', 'fails-on-base'), subject: names }),
      { freq: 3 },
    ),
    proof: optional(fc.constantFrom(...Proofs)),
    proofError: optional(names),
    oldTests: optional(fc.constantFrom(...OldTestResults).map((result) => ({ result, paths: [], failureLines: [] }))),
    removedTests: optional(fc.integer({ min: 1, max: 100_000 })),
    untestedPaths: optional(fc.tuple(names)),
    isUpdateBuilt: optional(fc.constant(true)),
    hasEmptyDatabase: optional(fc.constant(true)),
  })
  .map((facts) =>
    createVerdict(facts.type, { ...facts, reason: 'there are no tests', base: { branch: 'main', commit: commit(9) } }),
  );

/** Returns the checks, failing tests and proof that `text` does not show. Layout and markup do not count. */
export function listMissingFacts(verdict: Verdict, text: string, checks = toCheckRows(verdict)): readonly string[] {
  const toLetters = (words: string): string => words.replaceAll(/[\s:|`*]/g, '');
  const shown = toLetters(text);
  return [
    ...checks.map((check) => `${check.command} ${checkResultText(check)}`),
    ...verdict.failures.map(
      ({ failedTests: tests }) => `${tests?.count} ${tests?.count === 1 ? 'fails' : 'fail, such as'} ${tests?.name}`,
    ),
    proofText(verdict) ?? '',
  ].filter((fact) => !shown.includes(toLetters(fact)));
}
