import type { Command } from 'commander';
import { aliases } from '../../src/cli/main.ts';
import { wholeProgram } from './help.ts';

/** Rows of the help that many commands share, as [term, description]. The page explains them once, at its top. */
const sharedRows = [
  ['id', 'an issue or pull request (7, acme/shop#7 or a URL), or the beginning of a task id (3f9a)'],
  ['--repo <repository>', "owner/name or a URL (default: the current clone's origin)"],
  ['--json', 'as JSON'],
  ['-h, --help', 'display help for command'],
] as const;

/** docs/reference/commands.md: an index, and then the help of every command, without what it repeats of another. */
export async function commandsPage(): Promise<string> {
  const program = await wholeProgram();
  const groups = Map.groupBy(program.commands, (command) => command.helpGroup());
  const index = [...groups].map(([heading, commands]) => `- **${heading}** ${commands.map(linkTo).join(', ')}`);
  const printer = new HelpPrinter();
  return `<!-- Written by \`npm run docs\` from the code. Do not edit. -->
# Commands

This page lists every command, with the text of \`peer COMMAND --help\`. \`peer --version\` prints the version. For
settings, environment variables and exit codes, see [Configuration](configuration.md).

${index.join('\n')}

## Shared arguments and options

The sections below leave out these rows, unless a command gives them another meaning:

| Name | Commands | Meaning |
| --- | --- | --- |
| \`<id>\` | Those that show it under "Usage" | An issue or pull request (\`7\`, \`acme/shop#7\` or a URL), or the beginning of a task ID (\`3f9a\`) |
| \`--repo <repository>\` | Those that take an \`<id>\`, and \`watch\` | \`owner/name\` or a URL. Default: the current clone's origin. |
| \`--json\` | All except \`start\` and \`completion\` | Prints JSON. |
| \`-h\`, \`--help\` | All | Prints the command's help. |

${program.commands.flatMap((command) => printer.sectionsOf(command, `peer ${command.name()}`)).join('\n\n')}
`;
}

const linkTo = (command: Command): string => `[${command.name()}](#peer-${command.name()})`;

const rowKey = (term: string, description: string): string => `${term} ${description}`;

/** A command that repeats at least this many options of an earlier command refers to that command instead. */
const minInheritedOptions = 5;

/** Prints the commands in order, and refers back to what an earlier command has explained. */
class HelpPrinter {
  /** By the command's name. */
  readonly #optionRows = new Map<string, ReadonlySet<string>>();
  /** The first command that has explained the exit codes of waiting for a task. */
  #explainsExitCodes: string | null = null;

  sectionsOf(command: Command, name: string): readonly string[] {
    // The help of a group such as `peer service` only lists the sections that follow.
    if (command.commands.length > 0)
      return [`## ${name}`, ...command.commands.flatMap((below) => this.sectionsOf(below, `${name} ${below.name()}`))];
    const otherNames = Object.keys(aliases).filter((alias) => `peer ${aliases[alias]}` === name);
    const inherited = this.#inheritedOptions(command, name);
    const hidden = new Set([...sharedRows.map(([term, text]) => rowKey(term, text)), ...(inherited?.rows ?? [])]);
    const paragraphs = helpOf(command, hidden).split('\n\n');
    const exitCodesAt = paragraphs.some(isOnExitCodes) ? this.#explainsExitCodes : null;
    if (paragraphs.some(isOnExitCodes)) this.#explainsExitCodes ??= name;
    const text = paragraphs.filter((paragraph) => exitCodesAt === null || !isOnExitCodes(paragraph)).join('\n\n');
    return [
      `${command.parent?.parent ? '###' : '##'} ${name}`,
      ...(otherNames.length > 0 ? [`Also called ${quoted(otherNames)}.`] : []),
      `\`\`\`text\n${text}\n\`\`\``,
      ...(inherited
        ? [`These options are the same as for ${sectionLink(inherited.name)}: ${quoted(inherited.flags)}.`]
        : []),
      ...(exitCodesAt ? [`The exit codes are the same as for ${sectionLink(exitCodesAt)}.`] : []),
    ];
  }

  #inheritedOptions(command: Command, name: string) {
    const help = command.createHelp();
    const options = command.options.map((option) => ({
      flag: option.long ?? '',
      row: rowKey(help.optionTerm(option), help.optionDescription(option)),
    }));
    const inherited = [...this.#optionRows]
      .map(([earlier, rows]) => ({ name: earlier, same: options.filter(({ row }) => rows.has(row)) }))
      .find(({ same }) => same.length >= minInheritedOptions);
    this.#optionRows.set(name, new Set(options.map(({ row }) => row)));
    if (inherited === undefined) return null;
    return {
      name: inherited.name,
      rows: inherited.same.map(({ row }) => row),
      flags: inherited.same.map(({ flag }) => flag),
    };
  }
}

/** Every command that can wait for a task ends its help with the same paragraph, apart from the example. */
const isOnExitCodes = (paragraph: string): boolean => paragraph.includes('.result.verified');

const quoted = (names: readonly string[]): string => names.map((name) => `\`${name}\``).join(', ');
const sectionLink = (name: string): string => `[\`${name}\`](#${name.replaceAll(' ', '-')})`;

/** The help as a terminal shows it, without the `hidden` rows. `helpInformation` would leave out the examples. */
function helpOf(command: Command, hidden: ReadonlySet<string>): string {
  const help = command.createHelp();
  const options = help
    .visibleOptions(command)
    .filter((option) => !hidden.has(rowKey(help.optionTerm(option), help.optionDescription(option))));
  const args = help
    .visibleArguments(command)
    .filter((argument) => !hidden.has(rowKey(help.argumentTerm(argument), help.argumentDescription(argument))));
  const parts: string[] = [];
  command
    .configureHelp({ ...command.configureHelp(), visibleOptions: () => options, visibleArguments: () => args })
    .configureOutput({ writeOut: (text) => parts.push(text.trimEnd()) })
    .outputHelp();
  return parts.join('\n');
}
