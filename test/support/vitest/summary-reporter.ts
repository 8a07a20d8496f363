import { writeFileSync } from 'node:fs';
import type { Reporter, TestCase, TestModule, TestSuite } from 'vitest/node';
import { leftToLongRun } from './long-run.ts';

const slowestFileCount = 10;
const maxErrorLength = 1_500;

/** Writes the end of `.ci/run`'s output to SUMMARY_FILE: the slowest files, causes of skips, failures and counts. */
// biome-ignore lint/style/noDefaultExport: Vitest loads a reporter by its default export.
export default class SummaryReporter implements Reporter {
  /** Vitest prints errors only after the last file, and the long run takes more than an hour. */
  onTestModuleEnd(module: TestModule): void {
    for (const failure of failuresOf(module)) console.log(failure);
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const inState = (state: string) => tests.filter((test) => test.result().state === state);
    const slowest = modules
      .toSorted((a, b) => b.diagnostic().duration - a.diagnostic().duration)
      .slice(0, slowestFileCount)
      .map((module) => row(`${Math.round(module.diagnostic().duration / 1_000)} s`, module.relativeModuleId));
    const unguarded = inState('skipped').filter(leavesPromiseUnguarded);
    if (unguarded.length > 0) process.exitCode = 1;
    const skipped = inState('skipped').filter((test) => !unguarded.includes(test));
    const causes = [...Map.groupBy(skipped, causeOfSkip)].map(([cause, { length }]) => row(`${length}`, cause));
    const failedCount = inState('failed').length + unguarded.length;
    const counts = `${inState('passed').length} passed, ${failedCount} failed, ${skipped.length} skipped`;
    const failures = [
      ...modules.flatMap(failuresOf),
      ...new Set(
        unguarded.map(
          (test) => `Failed: a promise's test in ${test.module.relativeModuleId} is skipped\n${causeOfSkip(test)}`,
        ),
      ),
    ];
    const lines = ['The slowest files:', ...slowest, 'Skipped:', ...causes, ...failures, counts];
    writeFileSync(process.env.SUMMARY_FILE ?? '/dev/stdout', `${lines.join('\n')}\n`);
  }
}

/** As root, `.ci/run` installs every program that these tests need. Other users may lack one. */
const leavesPromiseUnguarded = (test: TestCase): boolean =>
  process.getuid?.() === 0 && test.tags.includes('promise') && !causeOfSkip(test).startsWith(leftToLongRun);

const row = (figure: string, text: string): string => `${figure.padStart(7)}  ${text}`;

/** A CI service may show only the end of the output, so the start of each error stands there too. */
function failuresOf(module: TestModule): readonly string[] {
  const parts = [
    { name: '', errors: module.errors() },
    ...[...module.children.allSuites()].map((suite) => ({ name: suite.fullName, errors: suite.errors() })),
    ...[...module.children.allTests()].map((test) => ({ name: test.fullName, errors: test.result().errors ?? [] })),
  ];
  return parts.flatMap(({ name, errors }) =>
    errors.map(({ message }) => `Failed: ${module.relativeModuleId} > ${name}\n${message.slice(0, maxErrorLength)}`),
  );
}

/** `skipIf` takes no note. The name of the outermost suite that it skips then says what is missing. */
function causeOfSkip(test: TestCase): string {
  const result = test.result();
  if (result.state === 'skipped' && result.note !== undefined) return result.note;
  let outermost: TestCase | TestSuite = test;
  while (outermost.parent.type === 'suite' && outermost.parent.options.mode === 'skip') outermost = outermost.parent;
  return `${test.module.relativeModuleId}: ${outermost.name}`;
}
