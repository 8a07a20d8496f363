/** Follows a detected command through package scripts and Make targets, to the programs that it runs. */

import type { ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { readPackage } from '../../../ecosystems/node/package.ts';
import { followLine, withHooks } from '../../../ecosystems/node/scripts.ts';
import { listCommands, type ScriptCommand } from '../../../ecosystems/script.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import { readMakefile } from './make-recipes.ts';

/** Bounds the work for scripts that call each other in a cycle. */
const maxExpansions = 100;

const isPlainName = (word: string): boolean => /^\w[\w:.*-]*$/.test(word);

/** Returns null if the command is a program, or if it is not known for sure what it runs. */
async function expandPackageScripts(root: Tree, { text, folder }: ScriptCommand) {
  const workspace = { root: await readPackage(root.subtree(folder)), members: [] };
  const [command, ...others] = await followLine(workspace, text, folder);
  if (command === undefined || others.length > 0 || command.runs.length === 0) return null;
  // A wrapper such as `nyc` does work of its own.
  if (command.wrapper.some((word) => !/=|^env$/.test(word))) return null;
  return command.runs.flatMap(withHooks).flatMap(({ script, pkg }) => listCommands(script, pkg.tree.folder));
}

/** Knows plain variables and explicit rules. A prerequisite becomes `make NAME`, and stays that if it has no rule. */
async function expandMakeTargets([program, ...args]: readonly string[], folder: Tree) {
  const targets = args.filter((word) => !/^(?:-s|--silent|--no-print-directory)$/.test(word));
  if (program !== 'make' || targets.length === 0 || !targets.every(isPlainName)) return null;
  const file = await readMakefile(folder);
  const text = file.replaceAll('\r', '').replaceAll(/\\\n\s*/g, ' ');
  const variables = new Map([...text.matchAll(/^(\w+) *[:?]?= *(.*)/gm)].map(([, name, value]) => [name, value]));
  const substitute = (line: string): string =>
    line
      .replaceAll(/(?<!\$)\$[({](\w+)[)}]/g, (all, name) => (name === 'MAKE' ? 'make' : (variables.get(name) ?? all)))
      .replaceAll('$$', '$');
  const rules = [...text.matchAll(/^(\w[^:=#\n]*)::?(?!=)([^;#\n]*)(?:;(.*)|#.*)?((?:\n(?:\t.*|#.*|$))*)/gm)];
  const matches = targets.map((target) => rules.filter(([, names = '']) => names.split(/\s+/).includes(target)));
  // The lines inside a conditional are not read.
  const isCutOff = (rule: RegExpExecArray): boolean =>
    /^\nifn?(?:eq|def)/.test(text.slice(rule.index + rule[0].length));
  if (matches.some((found) => found.length === 0 || found.some(isCutOff))) return null;
  return matches
    .flat()
    .flatMap(([, , prerequisites = '', inlineRecipe = '', recipe = '']) => [
      ...(substitute(prerequisites).match(/[^\s|]+/g) ?? [])
        .filter((name) => !folder.has(name))
        .map((name) => `make ${name}`),
      ...[inlineRecipe, ...recipe.split('\n')].map((line) => substitute(line).replace(/^[\s@+-]+/, '')),
    ]);
}

/** What cannot be followed stays as it is, such as `./run.sh` or `make $(TESTS)`. */
export async function expandCommand(
  root: Tree,
  { name, folder }: Pick<ProjectCommand, 'name' | 'folder'>,
): Promise<readonly ScriptCommand[]> {
  let expansionCount = 0;
  const expand = async (command: ScriptCommand): Promise<readonly ScriptCommand[]> => {
    if (expansionCount >= maxExpansions || command.text.includes('|')) return [command];
    const programs = await expandPackageScripts(root, command);
    const recipes = programs ? null : await expandMakeTargets(command.words, root.subtree(command.folder));
    const inner = programs ?? recipes?.flatMap((recipe) => listCommands(recipe, command.folder));
    if (inner === undefined) return [command];
    expansionCount += 1;
    return expandAll(inner);
  };
  const expandAll = async (commands: readonly ScriptCommand[]): Promise<readonly ScriptCommand[]> => {
    const expanded: ScriptCommand[] = [];
    for (const command of commands) expanded.push(...(await expand(command)));
    return expanded;
  };
  return expandAll(listCommands(name, folder));
}
