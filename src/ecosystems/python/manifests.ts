/** What the files of a Python project declare. */
import { posix } from 'node:path';
import { z } from 'zod';
import { isInForeignFolder, isInSideFolder } from '../folders.ts';
import { findFoldersMatching } from '../node/package.ts';
import { folderOf, isInFolder, type Tree } from '../tree.ts';

export const requirementsFilePattern =
  /^(?:[\w.-]*requirements[\w.-]*|requirements\/(?:base|tests?|testing|dev|development|local|ci)|tests?\/requirements)\.txt$/;

const requirementsSchema = z.array(z.string()).catch([]);
/** A dependency group as defined in PEP 735. */
const dependencyGroupSchema = z.array(z.union([z.string(), z.object({ 'include-group': z.string() })]));
const projectSchema = z.object({
  name: z.string().catch(''),
  dependencies: requirementsSchema,
  dynamic: z.array(z.string()).catch([]),
  'optional-dependencies': z.record(z.string(), requirementsSchema).catch({}),
});
const poetrySchema = z.object({
  dependencies: z.unknown().optional(),
  group: z.record(z.string(), z.object({ optional: z.boolean().optional() })).catch({}),
});
const uvSchema = z.object({
  'dev-dependencies': requirementsSchema,
  workspace: z.object({ members: z.array(z.string()).catch([]), exclude: z.array(z.string()).catch([]) }).optional(),
});
const pyprojectSchema = z.object({
  project: projectSchema.optional(),
  'dependency-groups': z.record(z.string(), dependencyGroupSchema).catch({}),
  'build-system': z.unknown().optional(),
  tool: z.object({ poetry: poetrySchema.optional(), uv: uvSchema.optional() }).catch({}),
});
export type Pyproject = z.infer<typeof pyprojectSchema>;

export const readPyproject = async (project: Tree): Promise<Pyproject> =>
  pyprojectSchema.safeParse(await project.readToml('pyproject.toml')).data ?? pyprojectSchema.parse({});

/** Applications also call a module of their package `setup.py`, or a script that prepares their database. */
export async function isSetupModule(root: Tree, path: string): Promise<boolean> {
  if (posix.basename(path) !== 'setup.py') return false;
  if (path.includes('/') && root.has(`${folderOf(path)}/__init__.py`)) return true;
  const text = await root.read(path);
  return text.trim() !== '' && !/\b(?:setuptools|distutils|skbuild)\b|^setup\(\s*[^\s)]/m.test(text);
}

export const isPackage = async (project: Tree, pyproject: Pyproject): Promise<boolean> =>
  pyproject.project !== undefined ||
  pyproject['build-system'] !== undefined ||
  (project.has('setup.py') && !(await isSetupModule(project.root, posix.join(project.folder, 'setup.py'))));

/** `requirements.txt` comes first. */
export const listRequirementsFiles = (project: Tree): readonly string[] =>
  project
    .pathsMatching(requirementsFilePattern)
    .filter((path) => !/\bdocs?\b/.test(path))
    .toSorted((a, b) => Number(b === 'requirements.txt') - Number(a === 'requirements.txt'));

/** Selects the test-related names from a list of dependency groups or extras. Falls back to `dev` if there are none. */
export function selectTestGroups(names: readonly string[]): readonly string[] {
  const testGroups = names.filter((name) => /^test(?:s|ing)?$/.test(name));
  return testGroups.length > 0 ? testGroups : names.filter((name) => name === 'dev');
}

/** Returns the requirements of the dependency groups that the tests need. uv's older list belongs to the group `dev`. */
export function collectTestRequirements({ 'dependency-groups': declared, tool }: Pyproject): readonly string[] {
  const groups: typeof declared = {
    ...declared,
    dev: [...(declared.dev ?? []), ...(tool.uv?.['dev-dependencies'] ?? [])],
  };
  const names = new Set(selectTestGroups(Object.keys(groups)));
  const requirements: string[] = [];
  for (const name of names) {
    for (const entry of groups[name] ?? []) {
      if (typeof entry === 'string') requirements.push(entry);
      else names.add(entry['include-group']);
    }
  }
  return requirements;
}

const normalizeName = (name: string): string => name.toLowerCase().replaceAll(/[-_.]+/g, '-');

/** Replaces each requirement of the project itself, such as `shop[test]`, with what that needs. */
export function expandOwnRequirements({ project }: Pyproject, requirements: readonly string[]): readonly string[] {
  const all = new Set(requirements);
  const others: string[] = [];
  // A Set iterator also visits elements added during the loop.
  for (const requirement of all) {
    const [, name = '', extras = ''] = /^([\w.-]*)\s*(?:\[(.*?)\])?/.exec(requirement) ?? [];
    if (project === undefined || (name !== '.' && normalizeName(name) !== normalizeName(project.name))) {
      others.push(requirement);
      continue;
    }
    const optional = extras.split(',').flatMap((extra) => project['optional-dependencies'][extra.trim()] ?? []);
    for (const one of [...project.dependencies, ...optional]) all.add(one);
  }
  return others;
}

/** Without a `[project]` table, only the build backend knows. The root of a workspace may have neither. */
export function mayHaveExtras(tree: Tree, { project, 'build-system': backend }: Pyproject): boolean {
  if (project === undefined) return backend !== undefined || tree.has('setup.py', 'setup.cfg');
  return project.dynamic.includes('optional-dependencies') || Object.keys(project['optional-dependencies']).length > 0;
}

export async function findTestExtras(project: Tree, pyproject: Pyproject): Promise<readonly string[]> {
  // setup.py is code, so its extras can only be guessed. A wrong guess is harmless: installers ignore unknown extras.
  const legacyExtrasText =
    `${await project.read('setup.cfg')}\n${await project.read('setup.py')}`.split('extras_require')[1] ?? '';
  const guessedExtras = legacyExtrasText.match(/\b(?:test|tests|testing|dev)(?=['"]?\s*[=:])/g) ?? [];
  return selectTestGroups([
    ...new Set([...Object.keys(pyproject.project?.['optional-dependencies'] ?? {}), ...guessedExtras]),
  ]);
}

/** Returns the projects that share a uv lock file with this one, and so a virtual environment. Empty without uv. */
export async function findUvProjects(project: Tree): Promise<readonly Tree[]> {
  let { folder } = project;
  while (folder !== '' && !project.root.has(`${folder}/uv.lock`)) folder = folderOf(folder);
  const root = project.root.subtree(folder);
  if (!root.has('uv.lock')) return [];
  const { members = [], exclude = [] } = (await readPyproject(root)).tool.uv?.workspace ?? {};
  const globs = [...members, ...exclude.map((glob) => `!${glob}`)];
  const projects = [root, ...findFoldersMatching(root, /\/pyproject\.toml$/, globs).map((path) => root.subtree(path))];
  return projects.some((one) => one.folder === project.folder) ? projects : [];
}

/** A `pyproject.toml` may hold only the settings of tools. */
async function declaresPackages(project: Tree): Promise<boolean> {
  if (project.has('uv.lock', 'poetry.lock', 'pdm.lock') || listRequirementsFiles(project).length > 0) return true;
  const pyproject = await readPyproject(project);
  const hasRequirements = pyproject.tool.poetry !== undefined || collectTestRequirements(pyproject).length > 0;
  return hasRequirements || isPackage(project, pyproject);
}

/** Returns the project whose manifests apply. Tests without a manifest get those of the repository's only project. */
export async function findManifestOwner(project: Tree): Promise<Tree> {
  if ((await declaresPackages(project)) || (await findUvProjects(project)).length > 0) return project;
  const { root } = project;
  const manifests = root.pathsMatching(/(?:^|\/)(?:pyproject\.toml|setup\.py|requirements[\w.-]*\.txt)$/);
  const owners: Tree[] = [];
  for (const folder of new Set(
    manifests.filter((path) => !isInForeignFolder(path) && !isInSideFolder(path)).map(folderOf),
  )) {
    // A project may have more requirements in a subfolder.
    const isPart = owners.some((one) => isInFolder(folder, one.folder)) && !root.has(`${folder}/pyproject.toml`);
    if (!isPart && (await declaresPackages(root.subtree(folder)))) owners.push(root.subtree(folder));
    if (owners.length > 1) return project;
  }
  return owners[0] ?? project;
}

/** Returns the folder whose `.venv` has the project's packages. */
export async function findEnvironment(project: Tree): Promise<Tree> {
  const owner = await findManifestOwner(project);
  return (await findUvProjects(owner))[0] ?? owner;
}

/** The options of a requirements file that say where packages come from. The build backend is such a package. */
const indexOptionPattern = /^(?:--no-index\b|(?:-[fi]|--find-links|--(?:extra-)?index-url)[ =]\S+)/gm;

export async function readIndexOptions(project: Tree): Promise<readonly string[]> {
  const texts = await Promise.all(project.pathsMatching(requirementsFilePattern).map((path) => project.read(path)));
  return [...new Set(texts.join('\n').match(indexOptionPattern))].flatMap((line) => line.split(' '));
}
