/** Finds the packages that depend on Playwright, and the browsers that they need. */
import { javascript } from '../../../ecosystems/node/javascript.ts';
import { dependenciesOf, findMemberFolders, type NodePackage, readPackage } from '../../../ecosystems/node/package.ts';
import { python } from '../../../ecosystems/python/python.ts';
import { type BrowserInstall, browserNames } from '../../browser-kinds.ts';
import type { BrowserRequest } from '../../pipeline.ts';
import type { Project } from '../projects.ts';
import { joinInstalls, listInstalls } from './installs.ts';

/** Other packages may do without Playwright's browsers, as `playwright-core` and `eslint-plugin-playwright` do. */
const browserPackagePattern =
  /^(?:playwright(?:-chromium|-firefox|-webkit)?|@playwright\/(?:test|browser-.+|experimental-ct-.+)|@vitest\/browser-playwright|@storybook\/test-runner|@web\/test-runner-playwright)$/;

const pythonManifestPattern = /^(?:pyproject\.toml|setup\.(?:py|cfg)|(?:[\w-]+\/)?[\w.-]*requirements[\w./-]*\.txt)$/;
const pythonPackagePattern = /(?:^[ \t]*|["'])(?:[a-z]+[-_])?playwright(?:[-_]asyncio)?[ \t]*(?:$|["'=<>~![;@#])/im;

/** The scripts that run as a part of the install or the tests. */
const automaticScriptPattern = /^(?:(?:pre|post)?(?:install|test)|prepare)$/;

/** `ciInstalls` are the `playwright install` commands of CI. */
export async function findBrowserRequests(
  projects: readonly Project[],
  ciInstalls: readonly BrowserInstall[],
): Promise<readonly BrowserRequest[]> {
  const found = await Promise.all(
    projects.map((project) => {
      if (project.ecosystem === javascript) return findNodeRequests(project, ciInstalls);
      return project.ecosystem === python ? findPythonRequests(project, ciInstalls) : [];
    }),
  );
  return found.flat();
}

async function findNodeRequests({ id, tree }: Project, ciInstalls: readonly BrowserInstall[]) {
  const root = await readPackage(tree);
  const members: NodePackage[] = [];
  // A subtree costs a pass over all files, which most members need not pay.
  for (const folder of await findMemberFolders(root))
    if (/playwright|test-runner/.test(await tree.read(`${folder}/package.json`)))
      members.push(await readPackage(tree.subtree(folder)));
  const needsBrowser = (name: string): boolean =>
    browserPackagePattern.test(name) || (ciInstalls.length > 0 && name.includes('playwright'));
  const users = [root, ...members]
    .map((pkg) => ({
      pkg,
      versions: Object.entries(dependenciesOf(pkg.manifest)).filter(([name]) => needsBrowser(name)),
    }))
    .filter(({ versions }) => versions.length > 0);
  const scripts = users.flatMap(({ pkg }) => Object.entries(pkg.manifest.scripts));
  const ownInstalls = scripts.flatMap(([name, text]) => (automaticScriptPattern.test(name) ? listInstalls(text) : []));
  // A package such as `@playwright/browser-firefox` would download its browser in an install script.
  const packages = users.flatMap(({ versions }) => versions.map(([name]) => name));
  const names = browserNames.filter((name) => packages.some((one) => one.endsWith(`-${name}`)));
  const browsers = joinInstalls([...ciInstalls, ...ownInstalls, { names, options: [] }]);
  // The members of a workspace that ask for the same versions share their builds.
  return [...Map.groupBy(users, ({ versions }) => JSON.stringify(versions)).values()].flatMap(([first]) =>
    first ? [{ projectId: id, folder: first.pkg.tree.folder, isNode: true, ...browsers }] : [],
  );
}

async function findPythonRequests({ id, tree, install }: Project, ciInstalls: readonly BrowserInstall[]) {
  const pattern = ciInstalls.length > 0 ? /playwright/i : pythonPackagePattern;
  if (!(await tree.anyContentMatches(tree.pathsMatching(pythonManifestPattern), pattern))) return [];
  return [
    { projectId: id, folder: install?.environmentFolder ?? tree.folder, isNode: false, ...joinInstalls(ciInstalls) },
  ];
}
