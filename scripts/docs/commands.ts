import type { Command } from 'commander';
import { aliases } from '../../src/cli/main.ts';
import { wholeProgram } from './help.ts';

/** docs/reference/commands.md: an index, and then the help of every command as a terminal shows it. */
export async function commandsPage(): Promise<string> {
  const program = await wholeProgram();
  const groups = Map.groupBy(program.commands, (command) => command.helpGroup());
  const index = [...groups].map(([heading, commands]) => `- **${heading}** ${commands.map(linkTo).join(', ')}`);
  return `<!-- Written by \`npm run docs\` from the code. Do not edit. -->
# Commands

This page lists every command and option, as \`peer COMMAND --help\` prints them. For settings and environment variables,
see [Configuration](configuration.md).

${index.join('\n')}

${sectionsOf(program, 'peer').join('\n\n')}
`;
}

const linkTo = (command: Command): string => `[${command.name()}](#peer-${command.name()})`;

function sectionsOf(command: Command, name: string): readonly string[] {
  const otherNames = Object.keys(aliases).filter((alias) => `peer ${aliases[alias]}` === name);
  return [
    `## ${name}`,
    ...(otherNames.length > 0 ? [`Also called ${otherNames.map((alias) => `\`${alias}\``).join(', ')}.`] : []),
    `\`\`\`text\n${helpOf(command)}\n\`\`\``,
    ...command.commands.flatMap((subcommand) => sectionsOf(subcommand, `${name} ${subcommand.name()}`)),
  ];
}

/** `helpInformation` would leave out the examples. */
function helpOf(command: Command): string {
  const parts: string[] = [];
  command.configureOutput({ writeOut: (text) => parts.push(text.trimEnd()) }).outputHelp();
  return parts.join('\n');
}
