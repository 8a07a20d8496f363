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
    .description('update issue-mesh; a running peer hands over its tasks and restarts')
    .argument('<source>', 'a package file, a checkout, or an unpacked package')
    .option('--all', 'update all PCs of the mesh, one at a time; offline PCs update when they come back')
    .option('--yes', 'with --all: do not ask for confirmation')
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      `
Examples:
  peer update ./issue-mesh-VERSION.tgz
  peer update --all ./issue-mesh-VERSION.tgz

The new version is stored in the state folder, and the installed version stays.
If the new version exits, crashes or hangs on its first day, the peer rolls back
to the previous version. A version that you install with npm later replaces
both.`,
    )
    .action(async (source: string, { all, yes, json }: UpdateFlags) => {
      const { installPackage, activateVersion } = await import('./update-local.ts');
      if (all === true) {
        const { confirmUpdate, countPcs, formatRolloutResult, updateAll } = await import('./update-all.ts');
        const pcCountPhrase = pluralize(await countPcs(context), 'PC');
        const installedPackage = await installPackage(context, source, async (packageInfo) => {
          if (yes === true) return;
          if (packageInfo === null)
            return confirmUpdate(context, 'packing this folder runs its npm scripts on this PC. Continue?');
          context.err(`version ${sanitizeLine(packageInfo.version)}, SHA-256 ${packageInfo.hash}`);
          await confirmUpdate(context, `install this version on ${pcCountPhrase} of the mesh?`);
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
  current: (version: string) => `this PC already has version ${version}`,
  updated: (version: string) => `updated: the peer runs version ${version}`,
  'at-next-start': (version: string) => `version ${version} is ready: the next \`peer start\` uses it`,
};
