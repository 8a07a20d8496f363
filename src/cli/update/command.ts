import type { Command } from 'commander';
import { pluralize, sanitizeLine } from '../../base/console-text.ts';
import type { Context } from '../context.ts';
import { print } from '../output/print.ts';

interface UpdateFlags {
  readonly all?: boolean;
  readonly yes?: boolean;
  readonly json?: boolean;
}

export function addUpdateCommand(program: Command, context: Context): void {
  program
    .command('update')
    .description('change this program to another version; a running peer hands over its work and starts again')
    .argument('<source>', 'a package file, a checkout, an unpacked package, or a version in the npm registry')
    .option('--all', 'change all PCs of the mesh, one after the other; those that are off follow when they are back')
    .option('--yes', 'with --all: confirm the package without a question')
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      `
Examples:
  peer update ./issue-mesh-0.2.0.tgz
  peer update issue-mesh@0.2.0
  peer update --all ./issue-mesh-0.2.0.tgz

The new version is kept in the state folder, beside the installed one. If it
ends, crashes or hangs on its first day, the peer goes back to the one before. A
version that you install with npm later replaces both.`,
    )
    .action(async (source: string, { all, yes, json }: UpdateFlags) => {
      const { installPackage, activateVersion } = await import('./update-local.ts');
      if (all === true) {
        const { confirmUpdate, countPcs, formatRolloutResult, updateAll } = await import('./update-all.ts');
        const pcCountPhrase = pluralize(await countPcs(context), 'PC');
        const installedPackage = await installPackage(context, source, async (packageInfo) => {
          if (yes === true) return;
          if (packageInfo === null)
            return confirmUpdate(context, 'packing this folder runs its scripts on this PC: go on?');
          context.err(`version ${sanitizeLine(packageInfo.version)}, SHA-256 ${packageInfo.hash}`);
          await confirmUpdate(context, `run it on ${pcCountPhrase} of the mesh?`);
        });
        const result = await updateAll(context, installedPackage);
        return print<'update --all'>(
          context,
          json,
          { ...installedPackage, ...result },
          formatRolloutResult(result, installedPackage),
        );
      }
      const installedPackage = await installPackage(context, source, async () => {});
      const result = await activateVersion(context, installedPackage);
      print<'update'>(context, json, { ...installedPackage, result }, resultMessages[result](installedPackage.version));
    });
}

/** The message for each outcome of a local update. `current` means that the version was already in use. */
const resultMessages = {
  current: (version: string) => `this PC has version ${version} already`,
  updated: (version: string) => `updated: the peer runs version ${version}`,
  'at-next-start': (version: string) => `version ${version} is ready: the next \`peer start\` uses it`,
};
