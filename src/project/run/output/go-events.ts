import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';
import type { TestCounter } from './test-count.ts';

/** See `go doc cmd/test2json`. */
const eventSchema = z.object({
  Action: z.string(),
  Package: z.string().default(''),
  Test: z.string().default(''),
  Output: z.string().default(''),
});

const results = ['fail', 'skip', 'pass'] as const;
const countOf = { fail: { failed: 1 }, skip: { skipped: 1 }, pass: { passed: 1 } };

/** A panic stands at the start of a long output, and the test's result at its end. */
const maxKeptLength = 64 * 1024;
const shorten = (text: string): string =>
  text.length > 2 * maxKeptLength ? `${text.slice(0, maxKeptLength / 2)}\n…\n${text.slice(-maxKeptLength / 2)}` : text;

const toLines = (text: string): readonly string[] => text.split('\n').filter((line) => line !== '');

/** The lines of `go test -v` about one test, and about its package. */
const resultLinePattern = /^\s*--- (PASS|SKIP|FAIL): (\S+) \(/;
const packageLinePattern = /^(?:ok|FAIL)\s+\S/;

/** By the name of each test of one package. */
type TestResults = Map<string, string>;

/** Go reports a table as passed if all its cases skip. `TestUpload/large/file` is a case of `TestUpload`. */
function countSkippedTables(results: TestResults): number {
  const listParents = (name: string) => [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index));
  const tables = new Set(results.keys().flatMap(listParents));
  const ranCases = results.keys().filter((name) => !tables.has(name) && results.get(name) !== 'skip');
  const skippedTables = tables.difference(new Set(ranCases.flatMap(listParents)));
  return [...skippedTables].filter((name) => results.get(name) === 'pass').length;
}

/** Counts the tests of `go test -json`, and turns its events into text. Like plain `go test`, it shows only what fails. */
export class GoEvents {
  readonly #counter: TestCounter;
  /** What has been printed, by package and test, until the result is known. A package's own output has no test name. */
  readonly #pending = new Map<string, Map<string, string>>();
  /** By package. Plain output does not name it until its end, and has an empty name here. */
  readonly #results = new Map<string, TestResults>();

  constructor(counter: TestCounter) {
    this.#counter = counter;
  }

  /** Returns the lines to show, or null if the line is not an event. */
  push(line: string): readonly string[] | null {
    const event = /^\{"(?:Time|Action|ImportPath)":/.test(line) ? parseJsonAs(eventSchema, line) : null;
    if (!event) {
      this.#readPlainLine(line);
      return null;
    }
    const { Action: action, Package: name, Test: test, Output: output } = event;
    if (action === 'build-output') return toLines(output);
    const outputs = this.#pending.getOrInsertComputed(name, () => new Map<string, string>());
    const printed = outputs.get(test) ?? '';
    if (action === 'run' || action === 'cont') outputs.set(test, printed);
    // A parallel test that waits for its turn has not run if another one crashes.
    if (action === 'pause' && printed === '') outputs.delete(test);
    if (action === 'output' && !output.startsWith('=== ')) outputs.set(test, shorten(printed + output));
    if (action !== 'pass' && action !== 'skip' && action !== 'fail') return [];
    outputs.delete(test);
    if (test !== '') {
      this.#counter.add('Go', countOf[action]);
      this.#results.getOrInsertComputed(name, () => new Map()).set(test, action);
      return action === 'fail' ? toLines(printed) : [];
    }
    this.#pending.delete(name);
    this.#recountSkippedTables(name);
    this.#countUnreported(outputs, action === 'fail');
    if (action === 'fail') this.#counter.fail();
    if (action === 'fail') return [...outputs.values(), printed].flatMap(toLines);
    this.#counter.add('Go', {});
    return toLines(printed).slice(-1);
  }

  #readPlainLine(line: string): void {
    const [, result, test] = resultLinePattern.exec(line) ?? [];
    if (result && test) this.#results.getOrInsertComputed('', () => new Map()).set(test, result.toLowerCase());
    else if (this.#results.has('') && packageLinePattern.test(line)) this.#recountSkippedTables('');
  }

  #recountSkippedTables(name: string): void {
    const count = countSkippedTables(this.#results.get(name) ?? new Map());
    this.#results.delete(name);
    if (count > 0) this.#counter.add('Go', { passed: -count, skipped: count });
  }

  /**
   * A test that crashes or times out ends the process, and has no event for its result. Before Go 1.20, neither has one whose
   * output does not end with a newline.
   */
  #countUnreported(outputs: Map<string, string>, hasPackageFailed: boolean): void {
    for (const [test, output] of outputs) {
      const printed = results.find((one) => output.includes(`--- ${one.toUpperCase()}: ${test} (`));
      const result = printed ?? (hasPackageFailed ? 'fail' : undefined);
      if (result === undefined) continue;
      this.#counter.add('Go', countOf[result]);
      if (result !== 'fail') outputs.delete(test);
    }
  }

  /** Returns what the tests had printed that were still running when the command was stopped. */
  end(): readonly string[] {
    return [...this.#pending.values()].flatMap((outputs) => [...outputs.values()]).flatMap(toLines);
  }
}
