import type { Command } from 'commander';
import { LogFormats } from '../../peer/home/choices.ts';
import { createChoiceParser } from '../../peer/home/settings/flag-parsers.ts';
import { settings } from '../../peer/home/settings/table.ts';
import { addSettingFlags } from './last-options.ts';

/** The first heading in the help of `peer start`. */
export const startGroup = 'Starting:';

const settingGroups = {
  'Work and agents:': [
    settings.specialties,
    settings.capacity,
    settings.executor,
    settings.command,
    settings.sandbox,
    settings.dailyBudgetUsd,
    settings.checkpointEvery,
  ],
  'Network:': [settings.http, settings.webhook, settings.listen, settings.peers, settings.mdns],
  // `addSettingFlags` skips the flags that an earlier group has.
  'This PC:': Object.values(settings),
};

/** Declares the flags that configure a peer. Other commands need them to read the flags of the last start. */
export function addStartFlags(startCommand: Command): Command {
  startCommand
    .optionsGroup(startGroup)
    .option('--defaults', 'forget the options of earlier starts')
    .option('--check', 'check the options, show which agent would run, and exit')
    .helpOption(true);
  for (const [heading, rows] of Object.entries(settingGroups))
    addSettingFlags(startCommand.optionsGroup(heading), rows);
  return startCommand.option(
    '--log-format <format>',
    'format of the log on stderr: text or json',
    createChoiceParser(LogFormats),
    'text',
  );
}
