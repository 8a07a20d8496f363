import { clip, stripControlCharacters } from '../../../base/lines.ts';
import { createPathShortener } from '../../../base/text/local-paths.ts';
import { CauseCollector } from './causes.ts';
import { ErrorCollector } from './errors.ts';
import { Excerpt } from './excerpt.ts';
import { FailureCollector } from './failures.ts';
import { GoEvents } from './go-events.ts';
import { LineOrigins, type OutputLine } from './line-origins.ts';
import { MemberBuildCollector } from './member-builds.ts';
import { PrefixStripper } from './prefixes.ts';
import type { LineOrigin } from './runner-blocks.ts';
import { SkippedScriptCollector } from './skipped-scripts.ts';
import { TestCounter } from './test-count.ts';
import { readTestReports } from './test-reports.ts';

/** Playwright fills the heading of a failed test with a rule, whose length depends on the line number. */
const rulePattern = / ─+$/;

const maxMatchedLength = 500;
const setOutputPattern = /^::set-output name=([\w-]{1,100})::(.*)$/;

/** Reads the counts, the failures and an excerpt from the output of one command. */
export class OutputReader {
  readonly #prefixes = new PrefixStripper();
  readonly #origins = new LineOrigins((line, origin) => this.#collect(line, origin));
  readonly #failures = new FailureCollector();
  readonly #errors = new ErrorCollector();
  readonly #causes = new CauseCollector();
  readonly #skippedScripts = new SkippedScriptCollector();
  readonly #members = new MemberBuildCollector();
  readonly #excerpt = new Excerpt();
  readonly #counter = new TestCounter();
  readonly #goEvents = new GoEvents(this.#counter);
  readonly #outputs = new Map<string, string>();
  readonly #shortenPaths: (text: string) => string;
  readonly #show: (line: string) => void;

  /** `clones` are the paths by which a command may know its clone. `show` gets the output as people read it. */
  constructor(clones: readonly string[], show: (line: string) => void) {
    this.#shortenPaths = createPathShortener(clones);
    this.#show = show;
  }

  push(line: string): void {
    const output = setOutputPattern.exec(line);
    if (output !== null) this.#outputs.set(output[1] ?? '', output[2] ?? '');
    const decodedLines = this.#goEvents.push(line);
    if (decodedLines === null) this.#counter.push(this.#read(line));
    else for (const decoded of decodedLines) this.#read(decoded);
  }

  /** Adds the counts of the reports that a runner has written since `sinceMs`, if its output has none. */
  readReports(clone: string, sinceMs: number): void {
    for (const name of this.#counter.uncountedEcosystems)
      for (const counted of readTestReports(name, clone, sinceMs)) this.#counter.add(name, counted);
  }

  hasFailure(key: string): boolean {
    return this.#failures.has(key);
  }

  end() {
    for (const line of this.#goEvents.end()) this.#read(line);
    this.#origins.end();
    const tests = this.#counter.end();
    const { endsInFailure } = this.#counter;
    const summary = {
      ...this.#failures.end(),
      ...this.#causes.end(),
      ...this.#members.end(),
      errors: this.#errors.end(),
    };
    const [outputs, skippedScripts] = [Object.fromEntries(this.#outputs), [...this.#skippedScripts.packages]];
    const { failureLineCount } = this.#failures;
    return { tests, endsInFailure, failureLineCount, summary, excerpt: this.#excerpt.end(), outputs, skippedScripts };
  }

  /** Returns the line without colours, padding and prefix. */
  #read(line: string): string {
    this.#show(line);
    // The output is published, and compared with that of the base commit, which is tested in another folder.
    const raw = this.#shortenPaths(stripControlCharacters(line));
    const whole = raw
      .replaceAll(/[ \t]{2,}|\t/g, ' ')
      .trim()
      .replace(rulePattern, '');
    const text = clip(whole, maxMatchedLength);
    const bare = this.#prefixes.strip(text);
    this.#origins.push({ raw, text, whole, bare });
    return bare;
  }

  #collect({ raw, text, whole, bare }: OutputLine, origin: LineOrigin): void {
    const kind = this.#failures.push(text, bare, origin === 'passed', whole);
    if (kind === 'passed') return;
    this.#excerpt.push(raw, kind === 'failure');
    if (origin !== 'passed') this.#errors.push(bare, kind === 'failure', origin);
    this.#causes.push(bare);
    this.#skippedScripts.push(bare);
    this.#members.push(bare);
  }
}
