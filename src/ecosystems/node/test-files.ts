/** Finds the test command of a package that has test files, but no test script. Their imports name the runner. */
import { shellQuote } from '../../base/console-text.ts';
import { createCommand, type TestSuite } from '../ecosystem.ts';
import { findMakeTestCommand, makefileNames } from '../makefile.ts';
import { folderOf, foldersAround, type Tree } from '../tree.ts';
import { dependenciesOf, type NodePackage } from './package.ts';

const runners = [
  { module: 'bun:test', scriptPattern: /\bbun test\b/ },
  { module: 'node:test', scriptPattern: /\b(?:node|tsx) .*--test\b/ },
  { module: 'vitest', scriptPattern: /\bvitest\b/ },
] as const;
type Runner = (typeof runners)[number];

const candidatePattern = /(?:^|[/._-])(?:tests?|spec|__tests__)(?:[/_-].*|\..*)?\.[cm]?[jt]sx?$/;
const foreignPattern = /(?:^|\/)(?:node_modules|vendor|(?:__)?fixtures?(?:__)?|templates?|\.[^/]+)\//;
/** A plain `vitest run` leaves these out, and fails if it finds no others. */
const typeTestPattern = /\.(?:test|spec)-d\.[cm]?[jt]sx?$/;
const importPattern = /\b(?:from|import|require)[ (]*['"](bun:test|node:test|vitest)['"]/;

/** A command line has a limit. With more files than this, the runner searches for them itself. */
const maxListedFiles = 500;

const launchers: Readonly<Record<string, string>> = { npm: 'npx', pnpm: 'pnpm exec', yarn: 'yarn run', bun: 'bunx' };

/** Scripts that need no packages may have tests without any manifest. */
export const hasTestsWithoutManifest = (root: Tree): boolean =>
  root.pathsMatching(/(?:^|\/)package\.json$/).length === 0 &&
  root.pathsMatching(/(?:\.test|^tests?\/[^/]+)\.[cm]?[jt]s$/).length > 0;

/** A script of the repository may do anything, so it counts as running them. */
const mayMakeRunThem = async (folder: Tree): Promise<boolean> =>
  (await findMakeTestCommand(folder)) !== null &&
  folder.anyContentMatches(makefileNames, /\b(?:bunx?|node|npx|vitest)\b|\.sh\b/);

/** `root` is the package itself, or the root of its workspace. */
export async function findImpliedSuites(
  pkg: NodePackage,
  root: NodePackage,
  manager: string,
): Promise<readonly TestSuite[]> {
  const { tree, manifest } = pkg;
  const innerFolders = new Set(tree.pathsMatching(/\/package\.json$/).map(folderOf));
  const candidates = tree
    .pathsMatching(candidatePattern)
    .filter((path) => !foreignPattern.test(path) && !typeTestPattern.test(path));
  const ownFiles = candidates.filter((path) => !foldersAround(path).some((folder) => innerFolders.has(folder)));
  if (ownFiles.length === 0 || (await mayMakeRunThem(tree)) || (await mayMakeRunThem(tree.root))) return [];
  const modules = new Map<string, string | undefined>();
  for (const path of ownFiles) modules.set(path, importPattern.exec(await tree.read(path))?.[1]);
  const filesOf = ({ module }: Runner) => ownFiles.filter((path) => modules.get(path) === module);
  const used = runners.filter((runner) => filesOf(runner).length > 0);
  const dependencies = { ...dependenciesOf(root.manifest), ...dependenciesOf(manifest) };
  return used.flatMap((runner): readonly TestSuite[] => {
    const [script] =
      Object.entries(manifest.scripts).find(
        ([, text]) => runner.scriptPattern.test(text) && !/\b(?:watch|ui|dev|bench|u|update[\w-]*)\b/.test(text),
      ) ?? [];
    if (script !== undefined && /^[\w:-]+$/.test(script))
      return [{ ...createCommand(tree, `${manager} run ${script}`), isImplied: true }];
    if (runner.module === 'vitest' && !('vitest' in dependencies)) return [];
    const name = {
      'bun:test': 'bun test',
      'node:test': `node ${'tsx' in dependencies ? '--import tsx ' : ''}--test`,
      vitest: `${launchers[manager]} vitest run`,
    }[runner.module];
    // Node's own search misses `a.spec.js`. The other runners would also find the files of another runner or package.
    const needsFiles = runner.module === 'node:test' || used.length > 1 || ownFiles.length < candidates.length;
    const files = needsFiles && ownFiles.length <= maxListedFiles ? filesOf(runner) : [];
    const line = [name, ...files.map((path) => shellQuote(`./${path}`))].join(' ');
    return [{ ...createCommand(tree, name, line), isImplied: true }];
  });
}
