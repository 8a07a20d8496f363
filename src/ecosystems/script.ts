/** The commands of a step's script. The shell runs the script; the peer only finds its parts, and leaves some out. */
import { posix } from 'node:path';
import { type PipelineNode, parse, type Statement } from 'unbash';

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
}

export function listCommands(script: string, stepFolder: string): readonly ScriptCommand[] {
  const { commands: statements, errors = [] } = parse(script);
  if (errors.length > 0) return [toOpaqueCommand(script, stepFolder)];
  const commands: ScriptCommand[] = [];
  let folder = stepFolder;
  for (const node of statements.flatMap(splitAtAnd)) {
    const text = script.slice(node.pos, node.end);
    const command = { text, start: node.pos, folder, hasHereDoc: /(?<!<)<<(?!<)/.test(text), ...readWords(node) };
    commands.push(command);
    const [program, path = ''] = command.words;
    if (program === 'cd') folder = toFolder(posix.join(folder, path));
  }
  return commands;
}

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
  return toFolder(posix.join(folder, path));
}

const toFolder = (path: string): string => path.replace(/^\.\/?$|\/$/, '');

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
export const replaceCommands = (
  script: string,
  commands: readonly ScriptCommand[],
  toText: (command: ScriptCommand) => string,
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
