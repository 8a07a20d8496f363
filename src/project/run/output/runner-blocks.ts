/** How Go, Vitest, Jest, pytest and cargo show which test has printed a line. In doubt, a line belongs to no test. */

/** `passed` includes skipped. `message` is the line with which a JavaScript runner explains a failed test. */
export type LineOrigin = 'passed' | 'failed' | 'message' | 'unknown';

/** The lines of one test. `origin` is null until the runner has reported the test's result. */
export interface Block {
  origin: LineOrigin | null;
}

/** Returns the block that the line belongs to. `line` has no prefix, no indentation and single spaces. */
type BlockReader = (line: string, isIndented: boolean) => Block | null;

/** Blocks that wait for their result, by the names of their tests. */
class OpenBlocks {
  readonly #blocks = new Map<string, Block>();

  get names(): readonly string[] {
    return [...this.#blocks.keys()];
  }

  open(name: string): Block {
    return this.#blocks.getOrInsertComputed(name, () => ({ origin: null }));
  }

  close(name: string, origin: LineOrigin): void {
    const block = this.#blocks.get(name);
    if (block !== undefined) block.origin = origin;
    this.#blocks.delete(name);
  }

  closeAll(origin: LineOrigin): void {
    for (const name of this.names) this.close(name, origin);
  }
}

/** With `-v`, a test's lines stand between `=== RUN` and its result. Without it, they follow `--- FAIL`. */
function createGoReader(): BlockReader {
  const tests = new OpenBlocks();
  let current: Block | null = null;
  let isAlone = false;
  return (line, isIndented) => {
    const [, action, running] = /^=== (RUN|CONT|NAME|PAUSE) (\S+)$/.exec(line) ?? [];
    const [, result, ended] = /^--- (PASS|SKIP|FAIL): (\S+) \(/.exec(line) ?? [];
    if (running !== undefined) {
      current = action === 'PAUSE' ? null : tests.open(running);
      isAlone = action === 'RUN';
    } else if (ended !== undefined) {
      tests.close(ended, result === 'FAIL' ? 'failed' : 'passed');
      current = result === 'FAIL' ? { origin: 'failed' } : null;
      isAlone = false;
    } else if (/^(?:PASS$|FAIL$|(?:ok|FAIL) \S+ (?:\d|\[|\())/.test(line)) {
      tests.closeAll('unknown');
      current = null;
    } else if (/^# \S/.test(line) && !isIndented) {
      // The compiler reports on another package meanwhile.
      current = null;
    } else {
      // Go indents what `t.Log` prints. Any of several parallel tests may have printed another line.
      return isIndented || isAlone ? current : null;
    }
    return null;
  };
}

const vitestLogPattern = /^std(?:out|err) \| (\S+ > .+)$/;
const vitestFilePattern = /^([✓❯↓]) (?:\S+ )?(\S+\.[cm]?[jt]sx?) \(\d+ tests?\b/;
const vitestTestPattern = /^([✓↓×❯]) (.+?)(?: \d+m?s)?$/;

/** A log has the heading `stderr | FILE > TEST`, and ends with an empty line. The results follow later. */
function createVitestLogReader(): BlockReader {
  const tests = new OpenBlocks();
  let current: Block | null = null;
  /** Below a failed file, tests have only the last part of their names, which several may share. */
  let listing: { readonly file: string; readonly passed: Set<string>; readonly failed: Set<string> } | null = null;
  const closeFile = (file: string, hasPassed: (title: string) => boolean): void => {
    for (const name of tests.names.filter((one) => one.startsWith(`${file} > `)))
      tests.close(name, hasPassed(name.split(' > ').at(-1) ?? '') ? 'passed' : 'unknown');
  };
  return (line) => {
    const [, fileMark, file] = vitestFilePattern.exec(line) ?? [];
    const [, mark, title] = (file === undefined && vitestTestPattern.exec(line)) || [];
    if (listing !== null && title === undefined && !line.startsWith('→ ')) {
      const { passed, failed } = listing;
      closeFile(listing.file, (one) => passed.has(one) && !failed.has(one));
      listing = null;
    }
    const [, logging] = vitestLogPattern.exec(line) ?? [];
    if (logging !== undefined) current = tests.open(logging);
    if (line === '' || file !== undefined || title !== undefined) current = null;
    if (file !== undefined && fileMark !== '❯') closeFile(file, () => true);
    else if (file !== undefined) listing = { file, passed: new Set(), failed: new Set() };
    if (title === undefined) return current;
    const hasPassed = mark === '✓' || mark === '↓';
    (hasPassed ? listing?.passed : listing?.failed)?.add(title);
    // The verbose reporter gives the whole name, after that of a project.
    tests.close(title.replace(/^\|\S+\| /, ''), hasPassed ? 'passed' : 'unknown');
    return null;
  };
}

/** Vitest's `FAIL FILE > TEST` and Jest's `● TEST` are followed by the error's message, and then by its details. */
function createJavaScriptFailureReader(): BlockReader {
  let next: 'message' | 'failed' | null = null;
  let isJest = false;
  return (line, isIndented) => {
    const isJestHeading = /^● (?!Console$)/.test(line);
    if (isJestHeading || /^FAIL .*(?: > .| \[ \S+ \]$)/.test(line)) {
      [next, isJest] = ['message', isJestHeading];
      return null;
    }
    if (line === '' || next === null) return null;
    const hasEnded = isJest ? !isIndented || line === '● Console' : /^(?:⎯|Test Files )/.test(line);
    const origin = hasEnded ? null : next;
    next = origin && 'failed';
    return origin && { origin };
  };
}

/** Jest indents what a file has logged below `PASS FILE`. Below `FAIL FILE`, it does not say which test has logged. */
function createJestLogReader(): BlockReader {
  let isInPassedFile = false;
  return (line, isIndented) => {
    if (/^PASS (?:\S+ )?\S+\.[cm]?[jt]sx?\b/.test(line)) isInPassedFile = true;
    else if ((line !== '' && !isIndented) || /^(?:FAIL |● (?!Console$))/.test(line)) isInPassedFile = false;
    return isInPassedFile ? { origin: 'passed' } : null;
  };
}

/** With `-v`, live output stands between a test's id and its result. The report has a section for each result. */
function createPytestReader(): BlockReader {
  let current: Block | null = null;
  let isInPasses = false;
  const begin = (origin: LineOrigin, next: Block | null): void => {
    if (current !== null) current.origin ??= origin;
    [current, isInPasses] = [next, false];
  };
  return (line) => {
    const [, section] = /^=+ (.+) =+$/.exec(line) ?? /^(\d+ (?:passed|failed)\b.* in [\d.]+s)/.exec(line) ?? [];
    if (section !== undefined) {
      // Only its end shows that nothing else has been taken for a part of the section.
      begin(isInPasses ? 'passed' : 'unknown', null);
      isInPasses = /^(?:PASSES|XFAILURES)$/.test(section);
      if (isInPasses || /^(?:FAILURES|ERRORS)$/.test(section)) current = { origin: isInPasses ? null : 'failed' };
      return null;
    }
    if (isInPasses || current?.origin === 'failed') return current;
    if (/^\S+\.py::\S/.test(line)) begin('unknown', { origin: null });
    const block = current;
    const [, result] =
      /(?:^|\.py::\S+ )(PASSED|SKIPPED|XFAIL|FAILED|ERROR)(?: \(.*\))?(?: \[ ?\d+%\])?$/.exec(line) ?? [];
    if (result !== undefined) begin(result === 'FAILED' || result === 'ERROR' ? 'unknown' : 'passed', null);
    return block;
  };
}

/** The report has the sections `successes:` and `failures:`. With `--nocapture`, output comes before the result. */
function createCargoReader(): BlockReader {
  const tests = new OpenBlocks();
  let section: Block | null = null;
  let running: string | null = null;
  let panicked: Block | null = null;
  return (line) => {
    if (/^(?:successes:|failures:|test result: .*)$/.test(line)) {
      if (section !== null) section.origin ??= 'passed';
      tests.closeAll('unknown');
      section = line.startsWith('test') ? null : { origin: line === 'failures:' ? 'failed' : null };
      running = null;
    }
    if (section !== null) return section;
    const [, name = running, rest = line] = /^test (\S+)(?: - should panic)? \.\.\.(?: (.*))?$/.exec(line) ?? [];
    if (name !== null && /^(?:ok|FAILED|ignored(?:, .*)?)$/.test(rest)) {
      tests.close(name, rest === 'FAILED' ? 'failed' : 'passed');
      running = null;
      return null;
    }
    running = name;
    // A thread has the name of its test, and the panic's message follows on the next line.
    const [previous, thread] = [panicked, /^thread '(\S+)' .*panicked at /.exec(line)?.[1]];
    panicked = thread === undefined ? null : tests.open(thread);
    return panicked ?? previous ?? (name === null ? null : tests.open(name));
  };
}

export const createBlockReaders = (): readonly BlockReader[] => [
  createGoReader(),
  createVitestLogReader(),
  createJavaScriptFailureReader(),
  createJestLogReader(),
  createPytestReader(),
  createCargoReader(),
];
