/** Guesses which other repositories a project needs. The result is only advice: no file can grant access. */
import { posix } from 'node:path';
import { escapeRegExp } from '../../base/lines.ts';
import { isInSideFolder } from '../../ecosystems/folders.ts';
import { ecosystems } from '../../ecosystems/table.ts';
import { folderOf, type Tree } from '../../ecosystems/tree.ts';
import { cloneFolderName } from '../../git/clone/clone.ts';
import type { OtherRepository } from '../../git/clone/other-repositories.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { Verdict } from '../judge/verdict.ts';
import type { Pipeline } from '../pipeline.ts';

export interface OthersRequest {
  readonly repository: Repository;
  /** The git URL of `repository`. */
  readonly url: string;
  readonly others: readonly OtherRepository[];
  readonly tree: Tree;
  readonly pipeline: Pipeline;
}

/** `file:../api`, `path = "../api"`, `=> ../api` or `-e ../api`. Scripts, which may say `cd ..`, do not match. */
const pathPattern =
  /(?:\b(?:file|link|portal):|\bpath *[=:] *["']|=> *|^(?:-e +|use +|\s*))((?:\.\.\/)+[\w.-]+)(?=[\s"'/,]|$)/gm;

/** Adds the commits of the other repositories to a verdict, and those that the checks may have lacked. */
export async function addOtherRepositories(verdict: Verdict, request: OthersRequest): Promise<Verdict> {
  const others = request.others.map(({ slug, commit }) => ({ repository: slug, commit }));
  const isUnverifiable = verdict.type === 'not-run' || (verdict.type === 'failed' && verdict.problem !== null);
  const output = verdict.failures.map((failure) => failure.output).join('\n');
  const needed = isUnverifiable && verdict.checks.length > 0 ? await findNeededRepositories(request, output) : [];
  return { ...verdict, ...(others.length > 0 && { others }), ...(needed.length > 0 && { neededRepositories: needed }) };
}

/**
 * Returns `owner/name` for each path of a manifest that leaves the clone, each repository that CI checks out, and each
 * repository of the same forge that both a manifest and the failed commands' `output` name.
 */
async function findNeededRepositories(
  { repository, url, others, tree, pipeline }: OthersRequest,
  output: string,
): Promise<readonly string[]> {
  if (repository.type !== 'github' || !URL.canParse(url)) return [];
  const paths = tree.paths.filter(
    (path) => !isInSideFolder(path) && ecosystems.some(({ inputs }) => inputs.test(path)),
  );
  const manifests = await Promise.all(paths.map(async (path) => ({ path, text: await tree.read(path) })));
  const folders = manifests.flatMap(({ path, text }) =>
    [...text.matchAll(pathPattern)].flatMap(
      ([, target = '']) => /^\.\.\/(\w[\w.-]*)/.exec(posix.join(folderOf(path), target))?.[1] ?? [],
    ),
  );
  const presentFolders = [cloneFolderName(repository), ...others.map(({ folder }) => folder)];
  const urlPattern = new RegExp(`${escapeRegExp(new URL(url).hostname)}(?::\\d+)?[:/]([\\w-]+/[\\w.-]*\\w)`, 'g');
  const inOutput = new Set([...output.matchAll(urlPattern)].map(([, slug = '']) => slug.replace(/\.git$/, '')));
  const slugs = [
    ...folders.filter((folder) => !presentFolders.includes(folder)).map((folder) => `${repository.owner}/${folder}`),
    ...[...inOutput].filter((slug) => manifests.some(({ text }) => text.includes(slug))),
    ...(pipeline.otherCheckouts ?? []).map(({ slug }) => slug),
  ];
  const present = [`${repository.owner}/${repository.name}`, ...others.map(({ slug }) => slug)];
  return [...new Set(slugs)]
    .filter((slug) => !present.some((one) => one.toLowerCase() === slug.toLowerCase()))
    .slice(0, Limits.otherRepositories);
}
