/** Runs one step of a workflow in a view, for the preparation and for the jobs. */
import { join, posix } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { isInsideClone } from '../../base/files/inspect.ts';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { oneLine } from '../../base/lines.ts';
import type { Tree } from '../../ecosystems/tree.ts';
import type { Sandbox } from '../../sandbox/sandbox.ts';
import type { RunStep, StepResult, StepRunner } from '../read/workflows/workflow.ts';
import type { Shell } from '../run/shell/shell.ts';

/** What a step needs of a checkout. */
export interface StepHost {
  readonly tree: Tree;
  readonly shell: Shell;
  readonly sandbox: Sandbox;
  /** The clone's path, as commands see it. */
  readonly commandsCloneDir: string;
  readonly lentPaths: readonly string[];
}

export function runnerDirsOf({
  commandsCloneDir: cloneDir,
  sandbox,
}: StepHost): Pick<StepRunner, 'cloneDir' | 'tempDir'> {
  return { cloneDir, tempDir: sandbox.isInPlace ? posix.join(cloneDir, runnerFolder, 'temp') : '/tmp/runner' };
}

/** A script of one line is its own name. */
export const nameOf = ({ name, script }: RunStep): string => oneLine(script.trim().includes('\n') ? name : script, 200);

/** An install that does what the warm checkout has done, and would do all of it again. */
export const plainInstallPattern =
  /^(?:npm (?:ci|i|install|clean-install)|yarn(?: install)?|(?:pnpm|bun) (?:i|install)|(?:bundle|composer) install)(?: +(?!-g|--global|--prefix)-\S+)*$/;

/** Holds each step's script and command files. Every sandbox can write there, and no linter looks there. */
const runnerFolder = '.git/runner';
/** Linux's limit for one argument is 128 KiB, and all variables of a step are passed in one. */
const maxCommandFileBytes = 100 * 1024;

/** The step's folder, as commands see it. */
export const stepDirOf = (checkout: StepHost, { id }: RunStep): string =>
  posix.join(checkout.commandsCloneDir, runnerFolder, id);

export async function readStepFile({ tree: { clone } }: StepHost, { id }: RunStep, name: string): Promise<string> {
  const folder = join(clone, runnerFolder, id);
  if (!(await isInsideClone(clone, folder))) return '';
  return (await readRegularFile(join(folder, name), maxCommandFileBytes)) ?? '';
}

export async function readCommandFiles(checkout: StepHost, step: RunStep): Promise<Omit<StepResult, 'hasPassed'>> {
  const read = (name: string) => readStepFile(checkout, step, name);
  return { env: await read('ENV'), path: await read('PATH'), output: await read('OUTPUT') };
}

/** In CI, `actions/setup-python` gives a job a Python that it can install into. Here, that is the clone's `.venv`. */
const pythonSetup = `export VIRTUAL_ENV="$PWD/.venv"
[ -x "$VIRTUAL_ENV/bin/pip" ] || {
  { [ -d "$VIRTUAL_ENV" ] || python3 -m venv --without-pip "$VIRTUAL_ENV"; } &&
  { uv pip install pip || "$VIRTUAL_ENV/bin/python" -m ensurepip --default-pip; }
} > /dev/null 2>&1`;

const quoteAll = (...words: readonly string[]): string => words.map(shellQuote).join(' ');

/** Runs a step from a file, as GitHub's runner does. The line starts at the top of the clone. */
export function toShellLine(step: RunStep, checkout: StepHost): string {
  const folder = stepDirOf(checkout, step);
  const scriptFile = posix.join(folder, 'script');
  const files = ['ENV', 'PATH', 'OUTPUT', 'STEP_SUMMARY'].map((name) => [`GITHUB_${name}`, posix.join(folder, name)]);
  const variables = Object.entries({ ...step.runnerEnv, ...Object.fromEntries(files), ...step.env });
  const words = [
    ...variables.map(([name, value]) => `${name}=${value}`),
    ...step.shell.map((word) => word.replace('{0}', () => scriptFile)),
  ];
  return [
    `mkdir -p ${quoteAll(folder, step.runnerEnv.RUNNER_TEMP ?? folder, posix.dirname(step.checkoutDir))}`,
    `[ -e ${shellQuote(step.checkoutDir)} ] || ln -s "$PWD" ${shellQuote(step.checkoutDir)}`,
    ...files.map(([, path = '']) => `: > ${shellQuote(path)}`),
    `printf '%s\\n' ${shellQuote(step.script)} > ${shellQuote(scriptFile)}`,
    `printf '%s\\n' ${shellQuote(step.event)} > ${shellQuote(step.runnerEnv.GITHUB_EVENT_PATH ?? '/dev/null')}`,
    // CI has no lent files, so a step may write its own `.env`.
    ...checkout.lentPaths.map((path) => `chmod -f u+w ${shellQuote(`./${path}`)}`),
    ...(step.hasPython ? [pythonSetup] : []),
    `PATH=${step.pathDirs.map((dir) => `${shellQuote(dir)}:`).join('')}${shellQuote(step.dir)}/.venv/bin:"$PWD/.venv/bin:$HOME/.local/bin:$HOME/go/bin:$PATH:$HOME/.cargo/bin"`,
    `cd ${shellQuote(step.dir)} || exit`,
    `exec env -- ${quoteAll(...words)}${step.isBackground ? ' &' : ''}`,
  ].join('\n');
}
