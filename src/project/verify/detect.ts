import {
  anyMatches,
  javascriptIn,
  javascriptLine,
  namesIn,
  pytestLine,
  pytestSubstitute,
  usesPytest,
} from '../setup/installs.ts';

/** A repository's own test command, found by its files. */
export interface Detected {
  /** The name that people know: `npm test`. */
  readonly name: string;
  /** The shell command, which installs dependencies first if necessary. */
  readonly line: string;
  /** The program that this PC needs for it. */
  readonly program: string;
  /** A shell command that succeeds if the test command can do without the program. It runs outside of the clone. */
  readonly substitute?: string;
  /**
   * A shell command that runs after the test command and succeeds if there are no tests. `$code` is the exit code of
   * the test command.
   */
  readonly noTests?: string;
  readonly folder: string;
}

type Found = Omit<Detected, 'folder'>;

/**
 * Finds the test command of the folder, or else of the whole clone. An agent may have written the files, so only plain
 * files of limited size are read, and the command runs in the agent's sandbox.
 */
export async function detectVerify(clone: string, folder: string): Promise<Detected | null> {
  for (const one of new Set([folder, clone])) {
    for (const look of [javascript, python, cargo, go, make]) {
      const found = await look(one, clone);
      if (found !== null) return { ...found, folder: one };
    }
  }
  return null;
}

async function javascript(folder: string, clone: string): Promise<Found | null> {
  const found = await javascriptIn(folder, clone);
  // The script that `npm init` writes, which always fails.
  if (found === null || found.test === '' || /no test specified/i.test(found.test)) return null;
  const { manager, test, hasNeeds } = found;
  const run = manager === 'bun' ? 'bun run test' : `${manager} test`;
  const setUp = hasNeeds ? `${javascriptLine(found, folder)} && ` : '';
  const noTests = /\b(jest|vitest|react-scripts test)\b/.test(test) ? { noTests: noTestsFor(run) } : {};
  return { name: run, line: `${setUp}${run}`, program: manager, ...noTests };
}

/** By default, jest and vitest run the files with these names. */
const testFiles = ['-name "*.test.*"', '-name "*.spec.*"', '-name "test.*"', '-name "spec.*"', '-path "*/__tests__/*"'];

/**
 * jest and vitest end with the same code for a failing test and for no tests. A second run tells the difference. It is
 * skipped if there are files with the usual names, because it could take as long as the first.
 */
function noTestsFor(run: string): string {
  const find = `find . -name node_modules -prune -o -type f '(' ${testFiles.join(' -o ')} ')' -print`;
  const again = `${run}${run.startsWith('npm') ? ' --' : ''} --passWithNoTests`;
  return `[ $code = 1 ] && ! ${find} | grep -q . && ${again}`;
}

async function python(folder: string): Promise<Found | null> {
  const names = await namesIn(folder);
  if (!(await usesPytest(folder, names))) return null;
  if (names.includes('uv.lock')) return { name: 'uv run pytest', line: uvPytest, program: 'uv', noTests: noPytests };
  return {
    name: 'pytest',
    // Without pytest, the tests count as not run.
    line: `${pytestLine(names)} || exit 127; pytest`,
    program: 'pytest',
    substitute: pytestSubstitute,
    noTests: noPytests,
  };
}

/** If the project's environment lacks pytest, it is probably an extra, like the other needs of the tests. */
const uvPytest =
  'uv run pytest --version > /dev/null 2>&1 || uv sync --inexact --all-extras; uv run --with pytest pytest';
const noPytests = '[ $code = 5 ]';

async function cargo(folder: string): Promise<Found | null> {
  const has = (await namesIn(folder)).includes('Cargo.toml');
  const noTests = '[ $code = 0 ] && [ -z "$(cargo test -q -- --list --format terse)" ]';
  return has ? { name: 'cargo test', line: 'cargo test', program: 'cargo', noTests } : null;
}

async function go(folder: string): Promise<Found | null> {
  const has = (await namesIn(folder)).includes('go.mod');
  const noTests = `[ $code = 0 ] && ! go list -f '{{.TestGoFiles}}{{.XTestGoFiles}}' ./... | grep -q '[a-z]'`;
  return has ? { name: 'go test ./...', line: 'go test ./...', program: 'go', noTests } : null;
}

async function make(folder: string): Promise<Found | null> {
  const has = await anyMatches(folder, { GNUmakefile: testTarget, makefile: testTarget, Makefile: testTarget });
  return has ? { name: 'make test', line: 'make test', program: 'make' } : null;
}

const testTarget = /^test[ \t]*:(?!=)/m;
