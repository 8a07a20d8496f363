import type { Command } from 'commander';
import type { AgentsFlags } from '../agents.ts';
import type { Context } from '../context.ts';

const helpText = `
A task goes to the specialist for the first specialty that it needs, or to
\`general\` if there is none. If two specialists have the same name, the
repository's file overrides yours, and yours overrides the built-in one. A peer
reads your files when it starts. A specialist from another of your PCs works on
the tasks that ask for it by name.

Examples:
  peer agents
  peer agents --repo ~/src/widgets     # with its .claude/agents/*.md
  peer agents --json | jq '.agents[].name'

The exit code is 0 if all files are valid, and 2 otherwise. An unknown tool, an
unknown model or an empty prompt causes only a warning.`;

export function addAgentsCommand(program: Command, context: Context): void {
  program
    .command('agents')
    .description('list the specialists and where they come from')
    .option('--repo <path>', 'include the specialists of this checkout (default: the current one)')
    .option('--json', 'as JSON')
    .addHelpText('after', helpText)
    .action(async (flags: AgentsFlags) => {
      const { showAgents } = await import('../agents.ts');
      await showAgents(context, flags);
    });
}
