/** Makes Jest, Vitest and `node --test` run only some files, and none that the written command leaves out. */
import { posix } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import type { Narrowing, NarrowRequest } from '../ecosystem.ts';
import { foldersAround, isInFolder, type Tree } from '../tree.ts';
import { unquote } from './calls.ts';
import type { Workspace } from './install.ts';
import { matchesGlob, type NodePackage, readPackage } from './package.ts';
import { createScriptEditor } from './script-editor.ts';
import { type FollowedCommand, followLine, listProgramsOf } from './scripts.ts';

const caseFiles = /[._-](?:test|spec)\.[cm]?[jt]sx?$/;

/** A runner's new words, and the lines that must run before the script. */
type Edit = { readonly call: readonly string[]; readonly prelude?: readonly string[] } | null;

const toArgument = (folder: string, path: string): string => shellQuote(`./${posix.relative(folder, path)}`);

/** Paths would add to the patterns that the script names, so a filter is used. Before version 30, Jest expects objects from it. */
function narrowJest({ call }: FollowedCommand, { folder, paths }: NarrowRequest): Edit {
  const filter = `const { existsSync, realpathSync } = require('fs'), { resolve } = require('path');
const wanted = ${JSON.stringify(paths.map((path) => posix.relative(folder, path)))}
  .map((path) => resolve(realpathSync(__dirname + '/start'), path)).filter(existsSync).map((path) => realpathSync(path));
module.exports = () => ({ filtered: wanted.flatMap((test) => [test, { test }]) });
`;
  return {
    call: [...call, '--filter="$PEER_NARROW_DIR/filter.cjs"'],
    prelude: [
      'export PEER_NARROW_DIR="$(mktemp -d)"',
      'ln -s "$PWD" "$PEER_NARROW_DIR/start"',
      `printf %s ${shellQuote(filter)} > "$PEER_NARROW_DIR/filter.cjs"`,
    ],
  };
}

/** `--filter` would replace a filter of the settings, and so run a file that the suite leaves out. */
const hasJestFilter = (root: Tree): Promise<boolean> =>
  root.anyContentMatches(
    root.pathsMatching(/(?:^|\/)(?:package\.json|[^/]*jest[^/]*\.(?:[cm]?[jt]s|json))$/),
    /\bfilter["']?\s*:/,
  );

const vitestValuePattern =
  /^(?:-[cr]|--(?:config|root|dir|project|reporter|environment|pool|mode|exclude|maxWorkers))$/;

/** Vitest runs each file of its suite whose path contains an argument. So the script must have none of its own. */
function narrowVitest({ call, folder }: FollowedCommand, { root, paths }: NarrowRequest): Edit {
  const start = call[1] === 'run' ? 2 : 1;
  const options = call.slice(start);
  if (options.some((word, at) => !word.startsWith('-') && !vitestValuePattern.test(options[at - 1] ?? ''))) return null;
  const filters = paths.map((path) => posix.relative(folder, path).toLowerCase());
  const isAlsoSelected = (path: string): boolean =>
    isInFolder(path, folder) && !paths.includes(path) && filters.some((one) => path.toLowerCase().includes(one));
  if (root.pathsMatching(caseFiles).some(isAlsoSelected)) return null;
  return { call: [...call.slice(0, start), ...paths.map((path) => toArgument(folder, path)), ...options] };
}

const nodeValuePattern =
  /^(?:-[rC]|--(?:import|require|conditions|env-file|(?:experimental-)?loader|test-(?:reporter\S*|global-setup|concurrency|timeout|\w+-pattern|coverage-\w+)))$/;
const nodeDefaultGlobs = ['**/*[._-]test.{js,cjs,mjs,ts,cts,mts}', '**/test/**/*.{js,cjs,mjs,ts,cts,mts}'];

/** Node runs every file that it is given. So the files that its own patterns select replace those patterns. */
function narrowNode({ call, folder }: FollowedCommand, { root, paths }: NarrowRequest): Edit {
  const start = call.findIndex(
    (word, at) => at > 0 && !word.startsWith('-') && !nodeValuePattern.test(call[at - 1] ?? ''),
  );
  const [options, patterns] = start === -1 ? [call, []] : [call.slice(0, start), call.slice(start)];
  if (patterns.some((word) => /^-|[$`{]/.test(word) || !/\*|\.[cm]?[jt]sx?["']?$/.test(word))) return null;
  // The shell reads `**` as `*`, and passes the pattern on to Node only if nothing matches.
  const toGlob = (word: string): string => {
    const ofShell = word.replaceAll('**', '*');
    const isExpanded =
      ofShell !== word && !/["']/.test(word) && root.subtree(folder).paths.some((path) => matchesGlob(path, ofShell));
    return isExpanded ? ofShell : unquote(word);
  };
  const globs = patterns.length === 0 ? nodeDefaultGlobs : patterns.map(toGlob);
  const isSelected = (path: string): boolean => globs.some((glob) => matchesGlob(posix.relative(folder, path), glob));
  // A file that is not selected may still run in its compiled form. Node would take a bracket for a pattern.
  if (paths.some((path) => (isInFolder(path, folder) && !isSelected(path)) || /[*?[{(]/.test(path))) return null;
  return { call: [...options, ...paths.filter(isSelected).map((path) => toArgument(folder, path))] };
}

const runners = [
  { pattern: /^(?:\S*\/)?(?:jest|react-scripts test|node (?:-\S+ )*\S*\/jest(?:\.js)?)(?: |$)/, narrow: narrowJest },
  { pattern: /^(?:\S*\/)?vitest(?: |$)/, narrow: narrowVitest },
  { pattern: /^(?:node|tsx) (?:\S+ )*--test(?: |$)/, narrow: narrowNode },
];

/** With these, the files that a runner selects depend on the other files, or on the history. */
const selectingOptionPattern = /^--(?:$|(?:test-)?shard|filter|changed|onlyChanged|findRelatedTests)/;

export const createNarrowing = (detectManager: (root: NodePackage) => Workspace['manager']): Narrowing => ({
  caseFiles,
  runners: new RegExp(runners.map(({ pattern }) => pattern.source).join('|')),
  async narrow(request) {
    const { script, folder, root: tree } = request;
    const commands = await followLine({ root: await readPackage(tree.subtree(folder)), members: [] }, script, folder);
    const findRunner = ({ call }: FollowedCommand) => runners.find(({ pattern }) => pattern.test(call.join(' ')));
    const [program, ...others] = commands.flatMap(listProgramsOf).filter(findRunner);
    if (program === undefined || others.length > 0 || program.hasHereDoc) return null;
    const edit = program.call.some((word) => selectingOptionPattern.test(word))
      ? null
      : findRunner(program)?.narrow(program, request);
    if (!edit || (findRunner(program)?.narrow === narrowJest && (await hasJestFilter(tree)))) return null;
    const top = foldersAround(`${program.folder}/.`).findLast((one) => tree.subtree(one).has('package.json'));
    const root = await readPackage(tree.subtree(top ?? folder));
    const { toScript } = await createScriptEditor(
      { root, manager: detectManager(root) },
      (one) => findRunner(one) && [...one.written.slice(0, -one.call.length), ...edit.call],
    );
    return [...(edit.prelude ?? []), toScript(script, commands)].join('\n');
  },
});
