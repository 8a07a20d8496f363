/** Reads what a call of `make` runs. It knows plain variables and explicit rules. */
import { makefileNames } from '../../../ecosystems/makefile.ts';
import type { Tree } from '../../../ecosystems/tree.ts';

/** These can give a recipe another environment, shell or text, or keep it from running. */
const directivePattern =
  /^ *(?:-?include|sinclude|(?:un)?export|override|define|ifn?(?:eq|def))\b|^\.(?!PHONY|DEFAULT_GOAL|SILENT)[A-Z_]+\s*[:=]|\$[({](?:error|eval)\b/m;

/** A pattern such as `%` may set variables for any target. */
const catchAllRulePattern = /^(?!\t)(?:[^:=#\n]* )?[^\s.:=#]*%[^\s.:=#]*(?: [^:=#\n]*)?:/m;

/** Make passes an assignment on to its recipes if the environment has a variable of that name. */
const inheritedNames = ['PATH', 'HOME', 'SHELL', 'MAKEFLAGS', 'CI', 'TZ', 'LANG', 'TMPDIR', 'VIRTUAL_ENV'];

export const readMakefile = (folder: Tree): Promise<string> =>
  folder.read(makefileNames.find((name) => folder.has(name)) ?? '');

export interface Recipe {
  /** A prerequisite is the line `make NAME`. */
  readonly lines: readonly string[];
  /** Whether it is one plain command, which does the same with and without `make`. */
  readonly isCertain: boolean;
}

/** Returns null for another program, and for a target that has no rule. `envNames` are the variables that the caller sets. */
export async function readRecipe(
  [program, ...args]: readonly string[],
  folder: Tree,
  envNames: readonly string[],
): Promise<Recipe | null> {
  const targets = args.filter((word) => !/^(?:-s|--silent|--no-print-directory)$/.test(word));
  if (program !== 'make' || targets.length === 0 || !targets.every((word) => /^\w[\w:.*-]*$/.test(word))) return null;
  const text = (await readMakefile(folder)).replaceAll('\r', '').replaceAll(/\\\n\s*/g, ' ');
  const allRules = [...text.matchAll(/^(\w[^:=#\n]*)::?(?!=)([^;#\n]*)(?:;(.*)|#.*)?((?:\n(?:\t.*|#.*|$))*)/gm)];
  const matches = targets.map((target) => allRules.filter(([, names = '']) => names.split(/\s+/).includes(target)));
  // The lines inside a conditional are not read.
  const isCutOff = (rule: RegExpExecArray): boolean =>
    /^\nifn?(?:eq|def)/.test(text.slice(rule.index + rule[0].length));
  if (matches.some((found) => found.length === 0 || found.some(isCutOff))) return null;

  const variables = new Map([...text.matchAll(/^(\w+) *[:?]?= *(.*)/gm)].map(([, name, value]) => [name, value]));
  const substitute = (line: string): string =>
    line
      .replaceAll(/(?<!\$)\$[({](\w+)[)}]/g, (all, name) => (name === 'MAKE' ? 'make' : (variables.get(name) ?? all)))
      .replaceAll('$$', '$');
  const rules = matches.flat().map(([, , prerequisites = '', inlineRecipe = '', recipe = '']) => ({
    prerequisites: substitute(prerequisites).match(/[^\s|]+/g) ?? [],
    written: [inlineRecipe, ...recipe.split('\n')].filter((line) => !/^\s*(?:#.*)?$/.test(line)),
  }));
  const lines = rules.flatMap(({ prerequisites, written }) => [
    ...prerequisites.filter((name) => !folder.has(name)).map((name) => `make ${name}`),
    ...written.map((line) => substitute(line).replace(/^[\s@+-]+/, '')),
  ]);
  const isPlain = rules.every(
    ({ prerequisites, written }) =>
      prerequisites.length === 0 && written.length === 1 && /^\s*@?\w[\w \t:=.,/-]*$/.test(written[0] ?? ''),
  );
  return { lines, isCertain: rules.length === 1 && isPlain && !mayAlterRecipes(text, envNames) };
}

function mayAlterRecipes(makefile: string, envNames: readonly string[]): boolean {
  const assignedNames = makefile.match(/(?<=^ *)\w+(?=\s*[:+!]*=)/gm) ?? [];
  return (
    directivePattern.test(makefile) ||
    catchAllRulePattern.test(makefile) ||
    assignedNames.some((name) => inheritedNames.includes(name) || envNames.includes(name))
  );
}
