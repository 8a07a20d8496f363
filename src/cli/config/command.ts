import type { Command } from 'commander';
import type { Context } from '../context.ts';
import { type ConfigFlags, keyParser, type SettingKey } from './arguments.ts';

const repoOption = ['--repo <repository>', 'for a setting per repository (default: that of this clone)'] as const;

const examples = `
Examples:
  peer config
  peer config set verify 'make check' --repo acme/widgets
  peer config set planReservePercent 20
  peer config set allowHosts example.org --add
  peer config unset verify --repo acme/widgets

Each PC has its own config.json. Its meshDailyBudgetUsd also applies on your
other PCs. So do its verify, planReservePercent and specialists, on each PC that
has none of its own. A verify marked "also:" runs beside the repository's checks.
Set lend and setup on each PC.`;

const setHelp = `
Examples:
  peer config set capacity 2
  peer config set specialties backend,testing
  peer config set verify 'make check' --repo acme/widgets
  peer config set lend .env=~/code/widgets/.env --repo acme/widgets
  peer config set agentLimits.memoryGiB 8

The command keeps the comments in config.json, and says where and when the value
applies.`;

export function addConfigCommand(program: Command, context: Context): void {
  const config = program
    .command('config')
    .description('show the settings that apply on this PC, or change them')
    .addHelpText('after', examples);
  config
    .command('list', { isDefault: true })
    .description('list the settings that apply on this PC, and those that differ on other PCs')
    .argument('[key]', 'only this setting', keyParser)
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExamples:\n  peer config list\n  peer config list verify')
    .action(async (key: SettingKey | undefined, flags: ConfigFlags) =>
      (await import('./show.ts')).listSettings(context, key, flags),
    );
  config
    .command('get')
    .description('print the value that applies on this PC')
    .argument('<key>', 'the name of a setting', keyParser)
    .option(...repoOption)
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExample:\n  peer config get capacity\n\nThe exit code is 1 if the setting has no value.')
    .action(async (key: SettingKey, flags: ConfigFlags) => (await import('./show.ts')).getSetting(context, key, flags));
  config
    .command('set')
    .description('change a setting in the config.json of this PC')
    .argument('<key>', 'the name of a setting', keyParser)
    .argument('<value...>', 'the value; separate the items of a list with commas')
    .option(...repoOption)
    .option('--add', 'extend a list, instead of replacing it')
    .option('--json', 'as JSON')
    .addHelpText('after', setHelp)
    .action(async (key: SettingKey, words: readonly string[], flags: ConfigFlags) =>
      (await import('./change.ts')).changeSetting(context, key, words.join(' '), flags),
    );
  config
    .command('unset')
    .description('remove a setting from the config.json of this PC')
    .argument('<key>', 'the name of a setting', keyParser)
    .option(...repoOption)
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExample:\n  peer config unset verify --repo acme/widgets')
    .action(async (key: SettingKey, flags: ConfigFlags) =>
      (await import('./change.ts')).changeSetting(context, key, null, flags),
    );
}
