/** Follows a detected command through package scripts and Make targets, to the programs that it runs. */
import { escapeRegExp } from '../../../base/lines.ts';
import type { ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { makefileNames } from '../../../ecosystems/makefile.ts';
import { readPackage } from '../../../ecosystems/node-package.ts';
import { listCommands, type ScriptCommand } from '../../../ecosystems/script.ts';
import type { Tree } from '../../../ecosystems/tree.ts';

/** Bounds the work for scripts that call each other in a cycle. */
const maxExpansions = 100;

/** Returns the scripts that a command stands for. Null if it is a program, or if they are not known for sure. */
type Expander = (words: readonly string[], folder: Tree) => Promise<readonly string[] | null>;

const isPlainName = (word: string): boolean => /^\w[\w:.*-]*$/.test(word);

const expandPackageScripts: Expander = async ([program = '', ...args], folder) => {
  const isManager = /^(?:p?npm|yarn)$/.test(program) || (program === 'bun' && args[0] === 'run');
  if (!isManager && !/^(?:run-[sp]|npm-run-all2?)$/.test(program)) return null;
  const patterns = args.filter((word) => !/^(?:run|-[sp]|--silent|--parallel|--serial)$/.test(word));
  if (!patterns.every(isPlainName)) return null;
  const { scripts } = (await readPackage(folder)).manifest;
  const matches = patterns.map((pattern) => {
    const regExp = new RegExp(`^(?:pre|post)?${pattern.split(/\*+/, 3).map(escapeRegExp).join('.*')}$`);
    return Object.entries(scripts).flatMap(([name, script]) => (regExp.test(name) ? [script] : []));
  });
  return matches.length > 0 && matches.every((found) => found.length > 0) ? matches.flat() : null;
};

/** Knows plain variables and explicit rules. A prerequisite becomes `make NAME`, and stays that if it has no rule. */
const expandMakeTargets: Expander = async ([program, ...args], folder) => {
  const targets = args.filter((word) => !/^(?:-s|--silent|--no-print-directory)$/.test(word));
  if (program !== 'make' || targets.length === 0 || !targets.every(isPlainName)) return null;
  const file = await folder.read(makefileNames.find((name) => folder.has(name)) ?? '');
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
};

/** What cannot be followed stays as it is, such as `./run.sh` or `make $(TESTS)`. */
export async function expandCommand(
  root: Tree,
  { name, folder }: Pick<ProjectCommand, 'name' | 'folder'>,
): Promise<readonly ScriptCommand[]> {
  let expansionCount = 0;
  const expand = async (command: ScriptCommand): Promise<readonly ScriptCommand[]> => {
    if (expansionCount >= maxExpansions || command.text.includes('|')) return [command];
    const [{ words }, tree] = [command, root.subtree(command.folder)];
    const scripts = (await expandPackageScripts(words, tree)) ?? (await expandMakeTargets(words, tree));
    if (scripts === null) return [command];
    expansionCount += 1;
    return expandAll(scripts, command.folder);
  };
  const expandAll = async (scripts: readonly string[], start: string): Promise<readonly ScriptCommand[]> => {
    const expanded: ScriptCommand[] = [];
    for (const command of scripts.flatMap((script) => listCommands(script, start)))
      expanded.push(...(await expand(command)));
    return expanded;
  };
  return expandAll([name], folder);
}
