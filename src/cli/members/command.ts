import type { Command } from 'commander';
import { usageError } from '../../base/exit.ts';
import { type Context, clientOf } from '../context.ts';
import { print } from '../output/print.ts';
import { describeMembers, describeRemoval } from './describe.ts';

export function addMembersCommand(program: Command, context: Context): void {
  program
    .command('members')
    .description('list the PCs that belong to the mesh, including those that are offline')
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExamples:\n  peer members')
    .action(async ({ json }: { readonly json?: boolean }) => {
      const members = await clientOf(context).call('members');
      print<'members'>(context, json, members, describeMembers(members, context.columns));
    });
}

interface RemoveFlags {
  /** `--codes`: invalidate all join codes instead of removing a PC. */
  readonly codes?: boolean;
  readonly json?: boolean;
}

export function addRemoveCommand(program: Command, context: Context): void {
  program
    .command('remove')
    .description('remove a lost, stolen or sold PC from the mesh, and change the mesh key')
    .argument('[pc]', 'its name or id, as `peer members` shows it')
    .option('--codes', 'invalidate all join codes and copies of the key, without removing a PC')
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      `
Examples:
  peer remove old-laptop
  peer remove --codes        # after a join code or a backup has leaked

The other PCs get the new key automatically. Offline PCs get it when they
reconnect. The tasks of the removed PC continue on other PCs. To add the removed
PC again, use \`peer invite\`.`,
    )
    .action(async (pc: string | undefined, { codes = false, json }: RemoveFlags) => {
      if (codes === (pc !== undefined)) throw usageError('specify either one PC from `peer members` or --codes');
      const result = await clientOf(context).call('removeMember', { body: { name: pc ?? null } });
      print<'remove'>(context, json, result, describeRemoval(result, context.env));
    });
}
