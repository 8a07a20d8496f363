import { access, readdir, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { isIn } from './files/visible-files.ts';
import type { ProcessLimits } from './limits/limits.ts';
import { certificateVariables } from './processes/environment.ts';
import type { Sandboxes } from './sandbox.ts';

/** What a person shares with agents in config.json, and how much of this PC they may use. */
export interface Shared {
  /** Names of environment variables. */
  readonly passEnv: readonly string[];
  readonly allowPaths: readonly string[];
  readonly limits: ProcessLimits;
}

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Extends the sandboxes so that agents and tests also see what the person shares, and this PC's certificates, and stay
 * within the limits.
 */
export async function sharing(sandboxes: Sandboxes, shared: Shared, env: Environment): Promise<Sandboxes> {
  const passed = shared.passEnv.flatMap((name) => (env[name] === undefined ? [] : [[name, env[name]] as const]));
  const paths = shared.allowPaths.map((path) => path.replace(/^~(?=\/)/, homedir()));
  const readable = await existing([...paths, ...certificateVariables.flatMap((name) => env[name] ?? [])]);
  return {
    ...sandboxes,
    open: (onDenied) => {
      const sandbox = sandboxes.open(onDenied);
      return {
        name: sandbox.name,
        isInPlace: sandbox.isInPlace === true,
        confine: (command, needs, places) =>
          sandbox.confine(
            { ...command, env: { ...Object.fromEntries(passed), ...command.env }, limits: shared.limits },
            { ...needs, readable: [...needs.readable, ...readable] },
            places,
          ),
        pathOf: (path, places) => sandbox.pathOf(path, places),
        blockedHosts: () => sandbox.blockedHosts(),
        close: () => sandbox.close(),
      };
    },
  };
}

async function existing(paths: readonly string[]): Promise<readonly string[]> {
  const found = await Promise.all(
    [...new Set(paths)].map((path) =>
      access(path).then(
        () => path,
        () => null,
      ),
    ),
  );
  return found.filter((path) => path !== null);
}

/** What only a person may decide to show: the output may come from a program that a stranger wrote. */
const keysAtHome = [
  ...['.ssh', '.gnupg', '.netrc', '.git-credentials', '.config/gh', '.npmrc', '.pypirc', '.docker'],
  ...['.aws', '.azure', '.kube', '.config/gcloud', '.claude', '.claude.json', '.codex', '.issue-mesh'],
];

/** The files below this folder that the line names. */
const pathsIn = (line: string, folder: string): readonly string[] =>
  line
    .split(`${folder}/`)
    .slice(1)
    .flatMap((rest) => /^[^\s:;,'"`()<>]*[^\s:;,'"`()<>.]/.exec(rest) ?? [])
    .map((name) => join(folder, name));

/** Says which file of the person's home the sandbox hides, if the agent's output names one. */
export async function hiddenAtHome(output: readonly string[], visible: readonly string[]): Promise<string | null> {
  const path = await hiddenPathIn(output, visible);
  return path && `the sandbox hides ${path}: if the agent needs it, add it to allowPaths in config.json`;
}

/** The first file of the person's home that the output names and the sandbox hides. */
export async function hiddenPathIn(output: readonly string[], visible: readonly string[]): Promise<string | null> {
  const home = homedir();
  const keys = keysAtHome.map((name) => join(home, name));
  // Of a folder that the agent sees in part, the output may name that part.
  const isHidden = (path: string): boolean => !visible.some((one) => isIn(path, one) || isIn(one, path));
  const named = output.flatMap((line) => pathsIn(line, home));
  const [path] = await existing(
    named.filter((one) => isHidden(one) && !keys.some((key) => isIn(one, key) || isIn(key, one))),
  );
  return path ?? null;
}

/**
 * Says which files beside an agent's own program the sandbox hides, and how to fix it: `main.py` may import
 * `helper.py`. Null if it hides none.
 */
export async function hiddenBeside(programs: readonly string[], visible: readonly string[]): Promise<string | null> {
  for (const program of programs) {
    if (!(await stat(program).catch(() => null))?.isFile()) continue;
    const folder = dirname(program);
    const hidden = (await readdir(folder)).filter((name) => name !== basename(program));
    const named = hidden.slice(0, 3).join(', ');
    if (hidden.length === 0 || visible.some((one) => isIn(folder, one))) continue;
    return `the sandbox hides what lies beside ${program} (${named}): if the agent needs it, add "${folder}" to allowPaths in config.json`;
  }
  return null;
}
