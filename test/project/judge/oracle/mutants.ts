/** Deliberate mistakes in the main rules of the judge. The oracle must catch each one. */
import type { Edit } from '../../../../scripts/simulate/mutants/mutant.ts';

export interface JudgeMutant extends Edit {
  readonly mistake: string;
  /** The runner that shows it. By default, pytest. */
  readonly runner?: string;
}

export const mutants: readonly JudgeMutant[] = [
  {
    mistake: 'an unknown count is zero',
    file: 'src/project/tally.ts',
    find: '  if (!whole || !narrow) return null;',
    replace: '  if (!whole || !narrow) return whole ? { ...whole, passed: 0 } : null;',
  },
  {
    mistake: 'fewer tests in total are no loss',
    file: 'src/project/judge/suite.ts',
    find: "  if (passed === 'fewer' || hidesLostTests(strategy, input)) return true;\n",
    replace: '',
  },
  {
    mistake: 'new tests make up for an old one that no longer runs',
    file: 'src/project/plan/old-tests.ts',
    find: 'lostCount === 0 ? null',
    replace: 'true ? null',
  },
  {
    mistake: 'a passing test excuses a skipped one',
    file: 'src/project/judge/skipped-tests.ts',
    find: "return unrun === 'more' || (isNoGain(reported) && skipsChangedFiles(strategy, input));",
    replace: "return isNoGain(reported) && (unrun === 'more' || skipsChangedFiles(strategy, input));",
  },
  {
    mistake: 'a change whose only test is skipped is verified',
    file: 'src/project/judge/skipped-tests.ts',
    find: '!input.provenSuiteIds?.includes(suite.id)',
    replace: 'false',
  },
  {
    mistake: 'the proof does not show that an edited test has run',
    file: 'src/project/judge/skipped-tests.ts',
    find: '!input.provenSuiteIds?.includes(suite.id)',
    replace: 'true',
  },
  {
    mistake: 'deselected tests do not count',
    file: 'src/protocol/tally.ts',
    find: ' + (subtract(after.deselected, before.deselected) || 0)',
    replace: '',
  },
  {
    mistake: 'a table whose cases all skip has passed',
    runner: 'Go',
    file: 'src/project/run/output/go-events.ts',
    find: "if (count > 0) this.#counter.add('Go', { passed: -count, skipped: count });",
    replace: '',
  },
  {
    mistake: 'skipped subtests cancel passed tests',
    runner: 'unittest',
    file: 'src/project/run/output/test-count.ts',
    find: 'Math.max(leastPassed, passed)',
    replace: 'Math.max(0, passed)',
  },
  {
    mistake: 'the count of tests makes up for a failed file',
    runner: 'Vitest',
    file: 'src/project/run/output/test-count.ts',
    find: 'this.#isLastSummaryRed = this.#followsFailedFile;',
    replace: 'this.#isLastSummaryRed = false;',
  },
  {
    mistake: 'tests whose names differ in a long number are the same',
    file: 'src/project/judge/failures.ts',
    find: ', ...listRenumberedLines(now, before)]',
    replace: ']',
  },
  {
    mistake: 'a slow job of the checks file is left to CI',
    runner: 'node --test',
    file: 'src/project/pipeline.ts',
    find: 'step.mustFinish === true || ',
    replace: '',
  },
  {
    mistake: 'a job that times out on both commits is an old failure',
    runner: 'node --test',
    file: 'src/project/judge/judge.ts',
    find: 'isUnfinished(job, input)',
    replace: 'false',
  },
  {
    mistake: 'only manifests say which projects a change affects',
    runner: 'node --test',
    file: 'src/project/read/own-commands.ts',
    find: 'folders?.has(command.folder)',
    replace: 'false',
  },
  {
    mistake: 'old failures make a draft',
    file: 'src/project/judge/verdict.ts',
    find: 'addsNoFailure(toFindings(verdict))',
    replace: 'false',
  },
];
