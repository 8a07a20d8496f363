/** Gives a program other arguments, however deep in the package scripts it starts. The scripts on the way are written out. */
import { posix } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import type { Workspace } from './install.ts';
import type { NodePackage } from './package.ts';
import { type FollowedCommand, listPrograms, loadShellParser, type ScriptRun, withHooks } from './scripts.ts';

/** `findWords` returns the words that replace the `written` ones of a program, or undefined if it stays. */
export async function createScriptEditor(
  { manager, root }: Pick<Workspace, 'root' | 'manager'>,
  findWords: (command: FollowedCommand) => readonly string[] | undefined,
) {
  const { replaceCommands } = await loadShellParser();
  const edits = (run: ScriptRun): boolean => listPrograms(run).some((one) => findWords(one) !== undefined);
  const toScript = (script: string, commands: readonly FollowedCommand[]) => replaceCommands(script, commands, toText);

  function toLine(run: ScriptRun): string {
    const separator = manager === 'npm' && run.args.length > 0 ? ['--'] : [];
    if (!edits(run)) return [manager, 'run', shellQuote(run.name), ...separator, ...run.args].join(' ');
    const commands = toScript(run.script, run.commands);
    // A comment at the end would hide the parenthesis.
    const body = `(${toPathLine(root, run.pkg)} && ${commands}${commands.includes('#') ? '\n' : ''})`;
    return withHooks(run)
      .map((one) => (one === run ? body : toLine(one)))
      .join(' && ');
  }

  function toText(command: FollowedCommand): string {
    const { redirects, wrapper, runs, folder, text } = command;
    const words = runs.length === 0 ? findWords(command) : undefined;
    if (words !== undefined) return [...words, ...redirects].join(' ');
    if (!runs.some(edits)) return text;
    const toPath = ({ pkg }: ScriptRun) => shellQuote(`./${posix.relative(folder, pkg.tree.folder)}`);
    const line = runs.map((run) => `(cd ${toPath(run)} && ${toLine(run)})`).join(' && ');
    return [...wrapper, wrapper.length > 0 ? `sh -c ${shellQuote(line)}` : `{ ${line}; }`, ...redirects].join(' ');
  }

  return { edits, toLine, toScript };
}

/** A package manager gives a script the programs of its package and of the workspace. */
function toPathLine(root: NodePackage, { tree }: NodePackage): string {
  const folders = new Set(['', posix.relative(tree.folder, root.tree.folder)]);
  const dirs = [...folders].map((folder) => `"$PWD"/${shellQuote(posix.join(folder, 'node_modules/.bin'))}`);
  return `PATH=${dirs.join(':')}:"$PATH"`;
}
