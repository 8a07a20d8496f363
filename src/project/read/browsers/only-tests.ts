/** If a project has no other tests, its browser tests are its tests. `npm init playwright` writes no script for them. */
import { posix } from 'node:path';
import { createCommand, type ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { testFilePattern } from '../../../ecosystems/node/build.ts';
import { dependenciesOf, readPackage } from '../../../ecosystems/node/package.ts';
import { listCommands } from '../../../ecosystems/script.ts';
import { folderOf, foldersAround, type Tree } from '../../../ecosystems/tree.ts';
import type { BrowserRequest } from '../../pipeline.ts';
import type { OwnCommand, OwnCommands } from '../own-commands.ts';
import type { Project } from '../projects.ts';
import type { Strategies } from '../strategies.ts';
import { readTestArguments } from './ci-steps.ts';

const configPattern = /(?:^|\/)playwright[\w.-]*\.config\.[cm]?[jt]s$/;

/** Returns the projects that have Playwright, no test command, and no test files of another runner. */
export async function findBrowserOnlyProjects(
  projects: readonly Project[],
  browsers: readonly BrowserRequest[],
): Promise<readonly Project[]> {
  const found: Project[] = [];
  for (const project of projects) {
    const isCandidate =
      project.suites.length === 0 && browsers.some((one) => one.projectId === project.id && one.isNode);
    if (isCandidate && !(await hasOtherTestFiles(project.tree))) found.push(project);
  }
  return found;
}

/** A browser test may import Playwright through a file of fixtures, so its folder counts too. */
async function hasOtherTestFiles(tree: Tree): Promise<boolean> {
  const paths = tree.pathsMatching(testFilePattern);
  const browserTests = new Set<string>();
  for (const path of paths) if ((await tree.read(path)).includes('@playwright/test')) browserTests.add(path);
  const folders = new Set([...browserTests].map(folderOf));
  for (const path of tree.pathsMatching(configPattern)) {
    const [, testDir] = /\btestDir: *['"`]([\w./-]+?)\/?['"`]/.exec(await tree.read(path)) ?? [];
    if (testDir !== undefined) folders.add(posix.join(folderOf(path), testDir));
  }
  const isBrowserTest = (path: string): boolean =>
    browserTests.has(path) || foldersAround(path).some((folder) => folder !== '' && folders.has(folder));
  return !paths.every(isBrowserTest);
}

/**
 * Returns the commands of the browser tests that no suite runs. Beside other tests, they run only for a change of their
 * own project: a folder of end-to-end tests often needs the whole application to be running.
 */
export async function findBrowserCommands(
  browserOnly: readonly Project[],
  suites: Strategies['suites'],
  { sources, untouched }: OwnCommands,
): Promise<readonly OwnCommand[]> {
  const isRequired = suites.length + untouched.length === 0;
  const commands: OwnCommand[] = [];
  for (const project of browserOnly) {
    const isTested = suites.some(({ projectIds }) => projectIds?.includes(project.id) ?? true);
    const isChanged = sources.some(({ testedBy }) => testedBy.includes(project.id));
    const command = !isTested && (isRequired || isChanged) && (await findCommand(project));
    if (command) commands.push({ command, project, isRequired });
  }
  return commands;
}

async function findCommand({ tree, install }: Project): Promise<ProjectCommand | null> {
  const { manifest } = await readPackage(tree);
  const hasConfig = tree.pathsMatching(/^playwright\.config\.[cm]?[jt]s$/).length > 0;
  if (!hasConfig || !('@playwright/test' in dependenciesOf(manifest))) return null;
  const runsAll = ([name, text]: readonly [string, string]): boolean =>
    /^[\w:-]+$/.test(name) && listCommands(text, '').some((command) => readTestArguments(command) === '');
  const [script] = Object.entries(manifest.scripts).find(runsAll) ?? [];
  const manager = install?.program ?? 'npm';
  const launcher = { npm: 'npx', pnpm: 'pnpm exec', bun: 'bunx' }[manager] ?? `${manager} run`;
  const name = script === undefined ? `${launcher} playwright test` : `${manager} run ${script}`;
  return createCommand(tree, name);
}
