/** Finds the one command that a Make target stands for. In doubt, it stands for none. */
import { makefileNames } from '../../../ecosystems/makefile.ts';
import { listCommands, type ScriptCommand } from '../../../ecosystems/script.ts';
import type { Tree } from '../../../ecosystems/tree.ts';

/** These can give a recipe another environment, shell or text, or keep it from running. */
const directivePattern =
  /^ *(?:-?include|sinclude|(?:un)?export|override|define|ifn?(?:eq|def))\b|^\.(?!PHONY|DEFAULT_GOAL|SILENT)[A-Z_]+\s*[:=]|\$[({](?:error|eval)\b/m;

/** Make passes an assignment on to its recipes if the environment has a variable of that name. */
const inheritedNames = ['PATH', 'HOME', 'SHELL', 'MAKEFLAGS', 'CI', 'TZ', 'LANG', 'TMPDIR', 'VIRTUAL_ENV'];

export const readMakefile = (folder: Tree): Promise<string> =>
  folder.read(makefileNames.find((name) => folder.has(name)) ?? '');

/** For `make test`, returns the recipe of `test` if that is one plain command. `envNames` are the variables that CI sets. */
export function findSoleRecipe(
  { text, folder }: ScriptCommand,
  makefile: string,
  envNames: readonly string[],
): ScriptCommand | undefined {
  const [, target] = /^make (\w[\w-]*)$/.exec(text) ?? [];
  if (target === undefined || directivePattern.test(makefile)) return undefined;
  const assignedNames = makefile.match(/(?<=^ *)\w+(?=\s*[:+!]*=)/gm) ?? [];
  if (assignedNames.some((name) => inheritedNames.includes(name) || envNames.includes(name))) return undefined;
  const rules = [...makefile.matchAll(/^([^\t:=#\n][^:=#\n]*):(.*)((?:\n(?:\t.*|#.*|$))*)/gm)];
  // A pattern such as `%` may set variables for the target too.
  const [rule, ...otherRules] = rules.filter(
    ([, names = '']) => names.split(/\s+/).includes(target) || /(?:^|\s)[^\s.]*%[^\s.]*(?:\s|$)/.test(names),
  );
  const [, names = '', prerequisites = '', recipe = ''] = rule ?? [];
  if (otherRules.length > 0 || names.trim() !== target || !/^\s*(?:#.*)?$/.test(prerequisites)) return undefined;
  const lines = recipe.split('\n').filter((line) => !/^\s*(?:#.*)?$/.test(line));
  const [, line] = (lines.length === 1 && /^\t\s*@?(\w[\w \t:=.,/-]*?)\s*$/.exec(lines[0] ?? '')) || [];
  return line === undefined ? undefined : listCommands(line, folder)[0];
}
