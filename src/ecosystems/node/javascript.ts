import { posix } from 'node:path';
import { memoize } from '../../base/memoize.ts';
import { createCommand, type Ecosystem, type InstallCommand, type TestSuite } from '../ecosystem.ts';
import { jsonManifest } from '../file-parts.ts';
import type { Tree } from '../tree.ts';
import { lacksBuildOutput, needsBuild, testFilePattern, turboBuildsFor } from './build.ts';
import { findImportingFolders, sourcePattern } from './importers.ts';
import { findInstallScripts, findOwnInstallParts, readInstallParts } from './install.ts';
import { createNarrowing } from './narrowing.ts';
import {
  dependenciesOf,
  findAffectedMembers,
  findMemberFolders,
  findTestScript,
  isYarnClassic,
  type NodePackage,
  readMembers,
  readPackage,
} from './package.ts';
import { followScript, listRuns, type ScriptRun, withHooks } from './scripts.ts';
import { findImpliedSuites, hasTestsWithoutManifest } from './test-files.ts';
import { expandWatchingScript, findSingleRunOption } from './watch.ts';
import {
  buildsBeforeTests,
  createRootBuild,
  findBuildCheck,
  findTestBuild,
  findUntestedMembers,
} from './workspace-builds.ts';

const lockFiles = {
  npm: ['package-lock.json', 'npm-shrinkwrap.json'],
  pnpm: ['pnpm-lock.yaml'],
  yarn: ['yarn.lock'],
  bun: ['bun.lock', 'bun.lockb'],
} as const;
type PackageManager = keyof typeof lockFiles;
const packageManagers: readonly PackageManager[] = ['npm', 'pnpm', 'yarn', 'bun'];

const memberFoldersOf = memoize(async (tree: Tree) => new Set(await findMemberFolders(await readPackage(tree))));

export const javascript: Ecosystem = {
  name: 'JavaScript',
  registries: {
    filtered: ['registry.npmjs.org', 'registry.yarnpkg.com'],
    // corepack gets Yarn 2 and later, node-gyp its headers, and `next build` the fonts of `next/font/google`.
    open: ['repo.yarnpkg.com', 'nodejs.org', 'fonts.googleapis.com', 'fonts.gstatic.com'],
    forSetup: ['codeload.github.com', 'binaries.prisma.sh', 'download.cypress.io', 'cdn.cypress.io'],
  },
  markerFilePattern: /^package\.json$/,
  sources: sourcePattern,
  // The pattern also matches the sources of native addons, so that this project's tests count for them.
  inputs:
    /(?:^|\/)(?:package\.json|package-lock\.json|npm-shrinkwrap\.json|pnpm-(?:lock|workspace)\.yaml|yarn\.lock|bun\.lockb?|\.npmrc|\.yarnrc(?:\.yml)?|\.?bunfig\.toml|\.?pnpmfile\.[cm]?js|\.yarnclean)$|\.(?:patch|tgz|gyp|cc)$/,
  // Yarn's own program and plugins, pnpm's hooks with what they load, and patches and archives with other endings
  includePattern:
    /(?:\byarn-?[pP]ath|\b[pP]npmfile|- path)"?[:= ]+["']?([^\s"']+)|^[^"\n]{0,200}\b(?:require\(|from )["'](\.[^\s"']+)|\b([\w.@+%-]{1,200}\.(?:diff|tar|tar\.gz))["'\s]/gm,
  testFiles: testFilePattern,
  inlineTests: null,
  runners: /^(?:p?np[mx]|yarn|bunx?|node|deno|jest|vitest|mocha)$/,
  narrowing: createNarrowing(detectPackageManager),
  ciWords: {
    installers: /p?npm|yarn|bun|corepack/,
    ownInstalls: null,
    taskRunners: /turbo|nx/,
    testWords: /jest|vitest|mocha|ava|tap|--test/,
    lintWords: /prettier|biome|--noEmit/,
    linters:
      /prettier|biome|standard|xo|jshint|knip|tsc|vue-tsc|svelte-check|(?:next|ng|deno) lint|astro check|node (?:--check|-c)(?= )/,
    builders: /vite|next|nuxt|astro|ng|react-scripts/,
    builds:
      /(?:p?npm|yarn|bun)(?: run)? (?:build(?: |$)|docs?\b|bench|size|pack)|(?:npx )?(?:tsc|playwright install)\b/,
    setupActions: /pnpm\/(?:action-)?setup|oven-sh\/setup-bun|biomejs\/setup-biome/,
    versionKeys: /node(?:js)?|bun|deno/,
  },
  plainCommands: {
    bareInstalls: /npm (?:ci|i|install|clean-install)|yarn(?: install)?|(?:pnpm|bun) (?:ci|i|install)/,
    installs: null,
    taskLists: /turbo/,
  },
  compileErrorLine: /\berror TS\d{4,5}: /,
  testSettings: [
    /(?:jest|vite|vitest|ava|karma|playwright)[.-](?:[\w-]+\.)?(?:config|conf|setup|workspace)\.\w+/,
    /\.(?:mocha|nyc|c8|tap)rc(?:\.\w+)?|(?:turbo|nx|jasmine)\.json|bunfig\.toml/,
  ],
  lintSettings: [
    /\.?(?:eslint|prettier|stylelint|oxlint|markdownlint)(?:rc|ignore|\.config|-suppressions)(?:\.\w+)?/,
    /biome\.jsonc?|tsconfig[\w.-]*\.json/,
  ],
  sharedFiles: [jsonManifest(/package\.json/)],
  lockFiles: Object.fromEntries(
    packageManagers.flatMap((manager) =>
      lockFiles[manager].map((name) => [name, { manifest: 'package.json', manager }]),
    ),
  ),
  ignored: ['node_modules', '.nyc_output', '.next', '.nuxt', '.turbo', '*.tsbuildinfo'],
  homeCaches: [
    '.npm/_cacache',
    '.npm/_prebuilds',
    '.npm/_libvips',
    '.local/share/pnpm',
    'Library/pnpm',
    '.yarn/berry',
    '.bun/install/cache',
  ],
  sharedCaches: ['yarn', 'Yarn', 'pnpm', 'node', 'node-gyp', 'ms-playwright', 'Cypress', 'puppeteer', 'prisma'],
  // Yarn 1, on Linux and on macOS
  unpackedCaches: ['yarn', 'Yarn'],
  summaryLines: [
    // node:test and tape; mocha, ava and Bun; jest and vitest; Jasmine; Playwright
    /^[#ℹ] pass (?<tests>\d+)$/,
    /^(?<tests>\d+) (?:passing(?: \(|$)|tests? passed$|pass$)/,
    /^Tests:? (?:\d+ [a-z ]+(?:,| \|) )*?(?:(?<tests>\d+) passed|\d+ (?:failed|expected fail|skipped|todo)(?:, \d+ total| \(\d+\))$)/,
    /^(?<tests>\d+) specs?, (?<failed>\d+) failures?(?:, (?<skipped>\d+) pending spec)?/,
    /^(?<tests>\d+) passed \([\d.]+(?:ms|[smh])\)$/,
  ],
  skipLines: [
    /^[#ℹ] (?:skip|skipped|todo) (?<skipped>\d+)$/,
    /^(?:✔|ok \d+ -) .* # EXPECTED FAILURE(?<expected>)/,
    /^(?<skipped>\d+) (?:pending|(?:tests? )?(?:skipped|todo)|skip|known failures?|did not run)$/,
    /^Tests:? (?=\d)(?=(?:.*\b(?<expected>\d+) expected fail)?)(?=(?:.*\b(?<skipped>\d+) skipped)?)(?:.*\b(?<todo>\d+) todo)?/,
  ],
  // An expected failure of node:test, and what tape skips. Other runners put a dash before the name, or after `SKIP`.
  miscountedLine: /^(?:✔|ok \d+ -) .* # EXPECTED FAILURE|^(?:not )?ok \d+ (?!- ).* # (?:SKIP(?! -$)|TODO)/,
  // After a failure, ava leaves the passed tests out of its summary.
  uncountedLine: /^[1-9]\d* tests? failed$/,
  passLine: /^✔ (?!\[expected fail\])/,
  // node:test, for a plain script and for a file that exits before its tests run
  silentFileLine: /^(?:✔|ok \d+ -) (\S+\.[cm]?[jt]sx?)(?: \([\d.]+ms\))?$/,
  failLines: [
    /^[#ℹ] (?:fail|cancelled) (?<failed>\d+)$/,
    /^(?<failed>\d+) (?:failing|(?:tests? )?failed|fail|interrupted|tests? remained pending after a timeout)$/,
    /^Tests:? (?<failed>\d+) failed/,
  ],
  // Vitest, Jest
  failedFileLine: /^Test (?:Files|Suites:) \d+ failed/,
  installed: ['**/node_modules', '.yarn', '.pnp.cjs', '.pnp.loader.mjs', ...Object.values(lockFiles).flat()],
  installsOnlyPackages: true,
  managerFiles: /\/?node_modules\/\.[^/]+$/,
  ownInstalledFiles: ['.prisma', '.{pnpm,bun}/@prisma+client*/node_modules/.prisma'],
  isSeparateProject: async (inner, outer) => {
    const { manifest } = await readPackage(inner);
    // A manifest may only set the `type` of its folder's files.
    const isPackage =
      manifest.name !== '' || Object.keys({ ...manifest.scripts, ...dependenciesOf(manifest) }).length > 0;
    return isPackage && !(await memberFoldersOf(outer)).has(posix.relative(outer.folder, inner.folder));
  },
  findImportingFolders,
  isImplicitRootProject: hasTestsWithoutManifest,
  findLints: async (project) => findLints(await readPackage(project)),
  findUntestedFolders: async (project) => {
    const root = await readPackage(project);
    return (await findUntestedMembers(root, await readMembers(root))).map(({ tree }) => tree.folder);
  },
  findInstallCommand: async (project) => findInstallCommand(await readPackage(project)),
  readInstallParts,
  findSuites: async (project, changedPaths, unbuiltPaths) => {
    const fromRoot = (paths?: readonly string[] | null) =>
      paths?.map((path) => posix.join(project.folder, path)) ?? null;
    return findSuites(await readPackage(project), fromRoot(changedPaths), fromRoot(unbuiltPaths));
  },
};

/**
 * Detects the package manager. The `packageManager` field wins, because a repository may have a stray second lock file.
 */
function detectPackageManager({ tree, manifest }: NodePackage): PackageManager {
  const declaredManager = packageManagers.find((manager) => manager === manifest.packageManager.split('@')[0]);
  const lockFileManager = packageManagers.find((manager) => tree.has(...lockFiles[manager]));
  return declaredManager ?? lockFileManager ?? (tree.has('pnpm-workspace.yaml') ? 'pnpm' : 'npm');
}

/** Returns a strict and a lenient install command. The strict command rejects an outdated lock file, as CI would. */
async function getInstallCommandLines(
  root: NodePackage,
  manager: PackageManager,
): Promise<readonly [strict: string, lenient: string]> {
  switch (manager) {
    case 'npm':
      return ['npm ci', root.tree.has(...lockFiles.npm) ? 'npm install --no-save' : 'npm install --no-package-lock'];
    case 'pnpm':
      return ['pnpm install --frozen-lockfile', 'pnpm install --no-frozen-lockfile'];
    case 'bun':
      return ['bun install --frozen-lockfile', 'bun install --no-save'];
    case 'yarn':
      return (await isYarnClassic(root))
        ? ['yarn install --frozen-lockfile', 'yarn install --pure-lockfile']
        : ['yarn install --immutable', 'yarn install --no-immutable'];
  }
}

async function findInstallCommand(root: NodePackage): Promise<InstallCommand | null> {
  const { tree, manifest } = root;
  const manager = detectPackageManager(root);
  const hasLockFile = tree.has(...lockFiles[manager]);
  const members = await readMembers(root);
  const hasDependencies = Object.keys(dependenciesOf(manifest)).length > 0 || members.length > 0;
  const isModernYarn = manager === 'yarn' && !(await isYarnClassic(root));
  const ownParts = await findOwnInstallParts({ root, members, manager, isModernYarn });
  if (!hasLockFile && !hasDependencies && ownParts.ownScripts === undefined) return null;
  const [strictLine, lenientLine] = await getInstallCommandLines(root, manager);
  // Yarn Plug'n'Play creates `.pnp.cjs` instead of node_modules.
  const isPnp =
    tree.has('.yarnrc.yml') &&
    !(await tree.anyContentMatches(['.yarnrc.yml'], /^nodeLinker:\s*["']?(?:node-modules|pnpm)/m));
  return {
    ...createCommand(tree, hasLockFile ? strictLine : lenientLine),
    ...(hasDependencies && { outputPath: manager === 'yarn' && isPnp ? '.pnp.cjs' : 'node_modules' }),
    ...(hasLockFile
      ? { fallbacks: [{ ...createCommand(tree, lenientLine), isUnlocked: true }] }
      : { isUnlocked: true }),
    ...ownParts,
  };
}

/** Yarn 2 and later run no `pretest` or `posttest`, unlike every other package manager. */
async function toTestLine(root: NodePackage, { manifest }: NodePackage, script: string, command: string) {
  if (!command.startsWith('yarn') || (await isYarnClassic(root))) return command;
  const hook = (name: string) => (manifest.scripts[name] ? [`yarn run ${name}`] : []);
  return [...hook(`pre${script}`), command, ...hook(`post${script}`)].join(' && ');
}

const lintScripts = ['format:check', 'lint', 'typecheck', 'type-check', 'build'];

/** Leaves out a script that the tests run anyway, and a build that comes before them. */
async function findLints(root: NodePackage): Promise<readonly TestSuite[]> {
  const { scripts } = root.manifest;
  const manager = detectPackageManager(root);
  const members = await readMembers(root);
  const workspace = { root, members, manager };
  const follow = (name: string) => followScript(workspace, root, name);
  const earlier = await Promise.all([findTestScript(root) ?? [], findInstallScripts(root.manifest)].flat().map(follow));
  const done = earlier.flatMap(listRuns).filter(({ mustPass, args }) => mustPass && args.length === 0);
  // A script such as `turbo run lint` does nothing but call others.
  const isDone = (run: ScriptRun): boolean =>
    done.some(({ pkg, name }) => pkg === run.pkg && name === run.name && run.args.length === 0) ||
    withHooks(run).every(({ commands }) => commands.every(({ runs }) => runs.length > 0 && runs.every(isDone)));
  const isBuilt = scripts.build !== undefined && (await needsBuild(root, members));
  const lints = await Promise.all(lintScripts.filter((name) => scripts[name]).map(follow));
  const declared = lints
    .filter((run) => !isDone(run) && !(run.name === 'build' && isBuilt))
    .map(({ name }) =>
      name === 'build' ? createRootBuild(workspace) : createCommand(root.tree, `${manager} run ${name}`),
    );
  return [await Promise.all(declared), (await findBuildCheck(workspace)) ?? []].flat();
}

/** Unlike `test:types` or `test:e2e`, these scripts run a package's usual tests. */
const wholeTestScriptPattern = /^(?:test(?::(?:ci|unit|run|all|cov|coverage))?|coverage)$/;

/** Any other argument may select some of the tests. */
const wholeRunArgumentPattern =
  /^--(?:run|ci|no-watch|watch(?:All)?=false|(?:code-)?coverage|passWithNoTests|runInBand|silent|verbose|reporters?=.*)$/;

/** Returns the folders of the packages whose tests must pass for the root's test script to pass. */
async function listTestedFolders(root: NodePackage, members: readonly NodePackage[]): Promise<readonly string[]> {
  const script = findTestScript(root);
  return (script === undefined ? [] : listRuns(await followScript({ root, members }, root, script)))
    .filter(({ name, mustPass }) => mustPass && wholeTestScriptPattern.test(name))
    .filter(({ args }) => args.every((arg) => wholeRunArgumentPattern.test(arg)))
    .map(({ pkg }) => pkg.tree.folder);
}

async function findSuites(
  root: NodePackage,
  changedPaths: readonly string[] | null,
  unbuiltPaths: readonly string[] | null,
): Promise<readonly TestSuite[]> {
  const manager = detectPackageManager(root);
  const members = await readMembers(root);
  const testedByRoot = new Set(await listTestedFolders(root, members));
  const affectedMembers = (changedPaths === null ? members : findAffectedMembers(members, changedPaths)).filter(
    (member) => !testedByRoot.has(member.tree.folder),
  );
  const workspace = { root, members, manager };
  const hasSharedBuild = await buildsBeforeTests(workspace);
  const affectedSinceBuild = unbuiltPaths === null ? members : findAffectedMembers(members, unbuiltPaths);
  const outdatedMembers = members.filter((member) => affectedSinceBuild.includes(member) || lacksBuildOutput(member));
  const sharedBuild = hasSharedBuild ? await findTestBuild(workspace, outdatedMembers) : null;
  const findOwnBuild = async (member: NodePackage) => {
    const alone = { root: member, members: [], manager };
    return outdatedMembers.includes(member) && (await buildsBeforeTests(alone)) ? findTestBuild(alone, []) : null;
  };
  const suites: TestSuite[] = [];
  for (const pkg of [root, ...affectedMembers]) {
    const script = findTestScript(pkg);
    const implied = (script ?? findTestScript(root)) === undefined ? await findImpliedSuites(pkg, root, manager) : [];
    if (script === undefined && implied.length === 0) continue;
    const build = hasSharedBuild || pkg === root ? sharedBuild : await findOwnBuild(pkg);
    const ownSuites = script === undefined ? implied : [await createScriptSuite(root, members, pkg, script)];
    suites.push(...ownSuites.map((suite) => ({ ...suite, ...(build !== null && { build }) })));
  }
  return suites;
}

/** Runs a package's test script once, even if the script would otherwise watch for changes. */
async function createScriptSuite(
  root: NodePackage,
  members: readonly NodePackage[],
  pkg: NodePackage,
  script: string,
): Promise<TestSuite> {
  const manager = detectPackageManager(root);
  const testCommand = script === 'test' && manager !== 'bun' ? `${manager} test` : `${manager} run ${script}`;
  const run = await followScript({ root, members }, pkg, script);
  const option = findSingleRunOption(run);
  const expanded = option === undefined ? await expandWatchingScript({ root, manager }, run) : null;
  if (expanded !== null) return { ...createCommand(pkg.tree, testCommand, expanded), promptLine: expanded };
  const singleRun = option === undefined ? testCommand : withOption(testCommand, option);
  const failsWithoutTests = /\b(?:jest|vitest|react-scripts test)\b/.test(pkg.manifest.scripts[script] ?? '');
  return {
    ...createCommand(pkg.tree, testCommand, await toTestLine(root, pkg, script, singleRun)),
    ...(option !== undefined && { promptLine: singleRun }),
    ...((await turboBuildsFor(run)) && { buildsItself: true }),
    ...(failsWithoutTests && { noTestsCheck: createNoTestsCheck(singleRun) }),
  };
}

/** Passes an option to a script. npm would take it for its own, and so would `pnpm test` before version 10. */
function withOption(command: string, option: string): string {
  const separator = /^npm (?!.* -- )/.test(command) ? ' --' : '';
  return `${command.replace(/^pnpm test\b/, 'pnpm run test')}${separator} ${option}`;
}

/** `find` expressions for the default test file names of jest and vitest. */
const testFileExpressions = [
  '-name "*.test.*"',
  '-name "*.spec.*"',
  '-name "test.*"',
  '-name "spec.*"',
  '-path "*/__tests__/*"',
];

/**
 * Builds a shell check that succeeds if there are no tests. jest and vitest exit with code 1 both for a failing test
 * and for no tests. To tell these apart, the check reruns the test command with `--passWithNoTests`. The rerun is slow,
 * so the check fails without it if test files exist.
 */
function createNoTestsCheck(testCommand: string): string {
  const findCommand = `find . -name node_modules -prune -o -type f '(' ${testFileExpressions.join(' -o ')} ')' -print`;
  const rerunCommand = withOption(testCommand, '--passWithNoTests');
  return `[ $code = 1 ] && ! ${findCommand} | grep -q . && ${rerunCommand}`;
}
