/** Says which scripts of a workspace's members a command of the root runs, such as `pnpm --filter web test`. */
import { posix } from 'node:path';
import { inDependencyOrder, matchesGlob, type NodePackage } from './package.ts';

export interface MemberRun {
  readonly member: NodePackage;
  readonly script: string;
}

const recursiveOptionPattern = /\s(?:-r|--recursive|-ws?|--filter|-F|(?:--)?workspaces?)\b/;
/** These select by the history or by dependencies. */
const unknownFilterPattern = /\s(?:(?:--)?affected|--since|--from)\b/;
const includePattern = /\s(?:--(?:filter|scope|projects|include)|-[Fw]|(?:--)?workspace|(?<=\bnx .*)-p)[ =](\S+)/g;
const excludePattern = /\s--(?:exclude|ignore)[ =](\S+(?: [^\s-]\S*)*)/g;

/** In `yarn mocha --recursive test`, the option belongs to the runner. */
function isRecursive(text: string, members: readonly NodePackage[]): boolean {
  if (/^(?:turbo|lerna|nx) /.test(text)) return true;
  const [, verb = ''] =
    /^(?:p?npm|yarn|bun)(?:\s+(?:-\S+|\d+|run(?:-script)?))*\s+(\S+)/.exec(text.replaceAll(includePattern, '')) ?? [];
  const runsScript = verb === 'workspaces' || members.some(({ manifest }) => Object.hasOwn(manifest.scripts, verb));
  return runsScript && recursiveOptionPattern.test(text);
}

/** `words` begin with the program. A member counts only if the command's filters are known to select it. */
export function listMemberRuns(
  words: readonly string[],
  root: NodePackage,
  members: readonly NodePackage[],
): readonly MemberRun[] {
  const text = words.join(' ').replace(/ -- .*/, '');
  if (!isRecursive(text, members) || unknownFilterPattern.test(text)) return [];
  const valuesOf = (pattern: RegExp) =>
    [...text.matchAll(pattern)].flatMap(([, value = '']) => value.split(/[, ](?![^{]*\})/));
  // In `nx test web`, the project needs no option.
  const filters = [...valuesOf(includePattern), ...valuesOf(/\bnx test (\w\S*|@\S+)/g)];
  const includes = filters.filter((filter) => !filter.startsWith('!'));
  const excludes = [...valuesOf(excludePattern), ...filters.flatMap((filter) => /^!(.+)/.exec(filter)?.[1] ?? [])];
  const scriptNames = text.replaceAll(includePattern, '').split(/[\s=,]+/);
  return inDependencyOrder(members).flatMap((member) => {
    const { name, scripts } = member.manifest;
    const names = [name, posix.basename(name), posix.relative(root.tree.folder, member.tree.folder)];
    const selects = (filter: string) => names.some((one) => matchesGlob(one, filter.replaceAll(/^\.{3}|\.{3}$/g, '')));
    if ((includes.length > 0 && !includes.some(selects)) || excludes.some(selects)) return [];
    return scriptNames.filter((word) => Object.hasOwn(scripts, word)).map((script) => ({ member, script }));
  });
}
