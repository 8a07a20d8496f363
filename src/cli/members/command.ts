import type { Command } from 'commander';
import { usageError } from '../../base/exit.ts';
import { type Context, clientOf } from '../context.ts';
import { print } from '../output/print.ts';
import { describeMembers, describeRemoval } from './describe.ts';
import { fetchMembers } from './fetch-members.ts';

export function addMembersCommand(program: Command, context: Context): void {
  program
    .command('members')
    .description('list the PCs that belong to the mesh, also those that are off')
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExamples:\n  peer members')
    .action(async ({ json }: { readonly json?: boolean }) => {
      const members = await fetchMembers(context);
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
    .description('shut a lost, stolen or sold PC out of the mesh, and change its key')
    .argument('[pc]', 'its name or id, as `peer members` shows it')
    .option('--codes', 'remove no PC, but make all join codes and copies of the key useless')
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      `
Examples:
  peer remove old-laptop
  peer remove --codes        # after a code or a backup got into other hands

The other PCs get the new key by themselves, also those that are off, once they
are back. What the removed PC worked on continues elsewhere. To let it in again,
use \`peer invite\`.`,
    )
    .action(async (pc: string | undefined, { codes = false, json }: RemoveFlags) => {
      if (codes === (pc !== undefined)) throw usageError('name one PC to remove, as in `peer members`, or use --codes');
      // Fail early if the local peer is too old for member commands. Its `not-found` reply to the removal would look
      // like an unknown PC name.
      await fetchMembers(context);
      const result = await clientOf(context).call('removeMember', { body: { name: pc ?? null } });
      print<'remove'>(context, json, result, describeRemoval(result));
    });
}
