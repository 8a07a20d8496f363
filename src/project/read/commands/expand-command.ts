/** Says what a command runs: it follows package scripts and Make targets to their programs. */

import type { ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { readPackage } from '../../../ecosystems/node/package.ts';
import { type FollowedCommand, followLine, listProgramsOf } from '../../../ecosystems/node/scripts.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import { readMakefile, readRecipe } from './make-recipes.ts';

/** Bounds the work for targets that call each other in a cycle. */
const maxRecipes = 100;

/** What a certain expansion depends on besides its commit. */
export interface Certainty {
  /** The base commit. An edit anywhere in a Makefile can break its targets. */
  readonly start: Tree;
  /** The variables that CI sets. */
  readonly envNames: readonly string[];
}

/**
 * What cannot be followed stays as it is, such as `./run.sh` or `make $(TESTS)`. With `certainty`, so does each target that
 * may do more or less than its recipe shows.
 */
export function expandCommand(
  root: Tree,
  command: Pick<ProjectCommand, 'name' | 'folder'>,
  certainty?: Certainty,
): Promise<readonly FollowedCommand[]> {
  let recipeCount = 0;
  async function findRecipe({ words, folder }: FollowedCommand): Promise<readonly string[] | undefined> {
    const recipe = await readRecipe(words, root.subtree(folder), certainty?.envNames ?? []);
    if (recipe === null || ++recipeCount > maxRecipes) return undefined;
    if (certainty === undefined) return recipe.lines;
    const [before, now] = await Promise.all([certainty.start, root].map((one) => readMakefile(one.subtree(folder))));
    return recipe.isCertain && before === now ? recipe.lines : undefined;
  }
  async function expand(line: string, folder: string): Promise<readonly FollowedCommand[]> {
    const packages = { root: await readPackage(root.subtree(folder)), members: [] };
    const programs: FollowedCommand[] = [];
    for (const program of (await followLine(packages, line, folder)).flatMap(listProgramsOf)) {
      const recipe = await findRecipe(program);
      if (recipe === undefined) programs.push(program);
      for (const inner of recipe ?? [])
        programs.push(...(await expand(inner, program.folder)).map((one) => asCalledBy(program, one)));
    }
    return programs;
  }
  return expand(command.name, command.folder);
}

const asCalledBy = (caller: FollowedCommand, program: FollowedCommand): FollowedCommand => ({
  ...program,
  wrapper: [...caller.wrapper, ...program.wrapper],
  redirects: [...caller.redirects, ...program.redirects],
  mustPass: caller.mustPass && program.mustPass,
});
