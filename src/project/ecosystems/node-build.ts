import { z } from 'zod';
import type { Tree } from '../tree.ts';
import { type Manifest, type Package, yamlIn } from './node-package.ts';

const builds = /\b(?:build|compile|generate|tsc|tshy|tsup|tsdown|rollup|babel|unbuild)\b/;
const outputFolder = '(?:dist|build|lib|out|cjs|esm)';

/** The scripts that run at the install and make something from the sources. A change makes their results stale. */
export const generatingScripts = ({ scripts }: Manifest): readonly string[] =>
  ['postinstall', 'prepare'].filter((name) => builds.test(scripts[name] ?? ''));

/**
 * Whether the tests need the `build` script to run first. Many projects have one that their tests do not need, and that
 * takes minutes or wants a network.
 */
export async function needsBuild(one: Package, members: readonly Package[] = []): Promise<boolean> {
  const { scripts } = one.manifest;
  const runsAnyway = [scripts.pretest, scripts.test, ...generatingScripts(one.manifest).map((name) => scripts[name])];
  if (runsAnyway.some((script) => /\b(?:run|yarn|pnpm|run-s|npm-run-all)\s.*\bbuild(?![\w:/-])/.test(script ?? '')))
    return false;
  return (
    members.some(isImportedAsBuilt(members)) || (await ciBuildsFirst(one.tree.top)) || (await testsReadOutput(one))
  );
}

/** Whether the package's entry points are not in the repository. */
function hasBuiltEntry({ tree, manifest: { main, exports } }: Package): boolean {
  const entries = JSON.stringify([main, exports]).match(new RegExp(`(?<="(?:\\./)?)${outputFolder}/`, 'g')) ?? [];
  return entries.some((folder) => tree.matching(new RegExp(`^${folder}`)).length === 0);
}

const isImportedAsBuilt =
  (members: readonly Package[]) =>
  (member: Package): boolean =>
    hasBuiltEntry(member) &&
    members.some(
      ({ manifest }) =>
        member.manifest.name in manifest.dependencies || member.manifest.name in manifest.devDependencies,
    );

const workflowSchema = z.object({
  jobs: z.record(z.string(), z.object({ steps: z.array(z.object({ run: z.string().catch('') })).catch([]) })),
});
const script = (name: string): string => `\\b(?:npm|pnpm|yarn|bun|turbo)(?: run)? ${name}`;
const buildThenTest = new RegExp(`${script('build')}(?![\\w:-])[^]*${script('test')}`);

async function ciBuildsFirst(top: Tree): Promise<boolean> {
  for (const path of top.matching(/^\.github\/workflows\/[^/]+\.ya?ml$/).slice(0, 30)) {
    const jobs = Object.values(workflowSchema.safeParse(yamlIn(await top.read(path))).data?.jobs ?? {});
    if (jobs.some(({ steps }) => buildThenTest.test(steps.map(({ run }) => run).join('\n')))) return true;
  }
  return false;
}

/** Whether the test script names a built folder, or the tests import one, or the package itself as it is built. */
async function testsReadOutput(one: Package): Promise<boolean> {
  const { tree, manifest } = one;
  const built = ['dist', 'build', 'lib', 'out'].filter(
    (name) => name === 'dist' || tree.matching(new RegExp(`^${name}/`)).length === 0,
  );
  const folders = `(?:${built.join('|')})`;
  if (new RegExp(`(?:^|[\\s'"])(?:\\./)?${folders}/`).test(manifest.scripts.test ?? '')) return true;
  const itself = hasBuiltEntry(one) ? `|\\.\\./?['"]|${manifest.name.replaceAll(/\W/g, '\\$&')}['"]` : '';
  const imports = new RegExp(`(?:from |import |require\\(|import\\()['"](?:(?:\\.\\.?/)+${folders}['"/]${itself})`);
  return tree.contains(tree.matching(/(?:^|[/.])(?:tests?|spec|__tests__)(?:[/.].*)?\.[cm]?[jt]sx?$/), imports);
}
