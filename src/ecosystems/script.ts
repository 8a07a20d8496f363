/** The commands of a shell script. The shell runs the script; the peer only finds its parts, and leaves some out. */
import { posix } from 'node:path';
import { type Command, type PipelineNode, parse, type Statement } from 'unbash';
import { print } from 'unbash/printer';

/** A command that runs whenever all before it have passed. A loop, an `if` or an `a || b` is one command. */
export interface ScriptCommand {
  readonly text: string;
  /** Its offset in the script. */
  readonly start: number;
  /** The program and its arguments, without quotes. Empty for a loop or an `if`. */
  readonly words: readonly string[];
  /** The `NAME=value` before the program, without quotes. */
  readonly assignments: readonly string[];
  /** Where it runs, after each `cd` before it. Relative to the clone. */
  readonly folder: string;
  /** A here-document lies outside `text`, so such a command cannot be cut out. */
  readonly hasHereDoc: boolean;
  /** What its package scripts are known to do, whatever their names say. */
  readonly knownRole?: 'test' | 'lint' | undefined;
}

export function listCommands(script: string, stepFolder: string): readonly ScriptCommand[] {
  const { commands: statements, errors = [] } = parse(script);
  if (errors.length > 0) return [toOpaqueCommand(script, stepFolder)];
  const commands: ScriptCommand[] = [];
  let folder = stepFolder;
  for (const node of statements.flatMap(splitAtAnd)) {
    const command = toCommand(script, node, folder);
    commands.push(command);
    folder = folderAfter(command);
  }
  return commands;
}

/** One program with its arguments. A loop or an `if` is not taken apart, and has no words. */
export interface SimpleCommand extends ScriptCommand {
  /** The assignments, the program and its arguments, with their quotes. */
  readonly written: readonly string[];
  readonly redirects: readonly string[];
  /** Whether the script can pass only if this command has run and passed. Not so for `a` in `a; b` and `a || b`. */
  readonly mustPass: boolean;
}

/** Unlike `listCommands`, it also looks into pipes, parentheses and `a || b`. The shell is one without `-e`. */
export function listSimpleCommands(script: string, startFolder: string): readonly SimpleCommand[] {
  const { commands: statements, errors = [] } = parse(script);
  if (errors.length > 0) return [{ ...toOpaqueCommand(script, startFolder), ...readWritten(script), mustPass: true }];
  const commands: SimpleCommand[] = [];
  let folder = startFolder;
  const visitAll = (list: readonly Statement[], mustPass: boolean): void => {
    for (const one of list) visit(one.command, mustPass && one === list.at(-1) && !one.background);
  };
  const visit = (node: Statement['command'], mustPass: boolean): void => {
    if (node.type === 'AndOr') {
      for (const one of node.commands) visit(one, mustPass && !node.operators.includes('||'));
    } else if (node.type === 'Pipeline') {
      const isNegated = node.prefixes.some(({ type }) => type === 'Negation');
      for (const one of node.commands) visit(one, mustPass && !isNegated && one === node.commands.at(-1));
    } else if (node.type === 'Subshell') {
      const outerFolder = folder;
      visitAll(node.body.commands, mustPass);
      folder = outerFolder;
    } else {
      const command = toCommand(script, node, folder);
      commands.push({ ...command, ...readWritten(script, node.type === 'Command' ? node : undefined), mustPass });
      folder = folderAfter(command);
    }
  };
  visitAll(statements, true);
  return commands;
}

function readWritten(script: string, node?: Command): Pick<SimpleCommand, 'written' | 'redirects'> {
  if (node === undefined) return { written: [], redirects: [] };
  const textOf = ({ pos, end }: Pick<Command, 'pos' | 'end'>): string => script.slice(pos, end);
  const assignments = node.prefix.filter(({ type }) => type === 'Assignment');
  const written = [...assignments, ...(node.name ? [node.name] : []), ...node.args].map(textOf);
  return { written, redirects: node.redirects.map(textOf) };
}

function toCommand(script: string, node: Statement['command'], folder: string): ScriptCommand {
  const text = script.slice(node.pos, node.end);
  return { text, start: node.pos, folder, hasHereDoc: /(?<!<)<<(?!<)/.test(text), ...readWords(node) };
}

const folderAfter = ({ words: [program, path = ''], folder }: ScriptCommand): string =>
  program === 'cd' ? joinFolder(folder, path) : folder;

/** For a script in another language, or one that does not parse. */
export const toOpaqueCommand = (text: string, folder: string): ScriptCommand => ({
  text,
  start: 0,
  words: [],
  assignments: [],
  folder,
  hasHereDoc: false,
});

/** Returns the folder in which a command works, also after an option as in `npm --prefix web` or `make -C api`. */
export function findWorkFolder({ words, folder }: ScriptCommand): string {
  const [, path = ''] = / (?:-C|--(?:prefix|cwd|dir|directory|project))[ =](\S+)/.exec(words.join(' ')) ?? [];
  return joinFolder(folder, path);
}

export const joinFolder = (folder: string, path: string): string => posix.join(folder, path).replace(/^\.\/?$|\/$/, '');

const splitAtAnd = ({ command }: Statement): readonly Statement['command'][] =>
  command.type === 'AndOr' && !command.operators.includes('||') ? command.commands : [command];

/** Of `a | b` and `a || b`, the words are those of `a`. */
function readWords(
  node: Statement['command'] | PipelineNode | undefined,
): Pick<ScriptCommand, 'words' | 'assignments'> {
  if (node?.type === 'AndOr' || node?.type === 'Pipeline') return readWords(node.commands[0]);
  if (node?.type !== 'Command' || node.name === undefined) return { words: [], assignments: [] };
  const words = [node.name, ...node.suffix].filter((one) => one.type === 'Word');
  const assignments = node.prefix
    .filter((one) => one.type === 'Assignment')
    .map(({ name, value }) => `${name}=${'value' in value ? value.value : '$'}`);
  if (node.name.value === 'env' && !words[1]?.text.startsWith('-')) {
    words.shift();
    while (/^\w+=/.test(words[0]?.text ?? '')) assignments.push(words.shift()?.value ?? '');
  }
  return { words: words.map(({ value }) => value), assignments };
}

/** Gives each of `commands` another text. They are in the order of the script. */
export const replaceCommands = <Replaced extends ScriptCommand>(
  script: string,
  commands: readonly Replaced[],
  toText: (command: Replaced) => string,
): string =>
  commands
    .filter(({ hasHereDoc }) => !hasHereDoc)
    .reduceRight(
      (rest, one) => rest.slice(0, one.start) + toText(one) + rest.slice(one.start + one.text.length),
      script,
    );

/** Puts the shell's empty command in the place of each of `commands`. */
export const withoutCommands = (script: string, commands: readonly ScriptCommand[]): string =>
  replaceCommands(script, commands, () => ':');

/** Each comment costs one more parse of the whole script. */
const maxComments = 100;

/** A `#` may also stand in quotes or in a here-document. It begins a comment only if the commands stay the same without it. */
export function withoutComments(script: string): string {
  const candidates = [...script.matchAll(/^[ \t]*#.*\n?|[ \t]+#.*/gm)].slice(0, maxComments);
  if (candidates.length === 0) return script;
  const commands = print(parse(script));
  return candidates.reduceRight((rest, { index, 0: comment }) => {
    const shorter = rest.slice(0, index) + rest.slice(index + comment.length);
    return print(parse(shorter)) === commands ? shorter : rest;
  }, script);
}
