import type { Command } from 'commander';
import { LogFormats } from '../../peer/home/choices.ts';
import { createChoiceParser } from '../../peer/home/settings/flag-parsers.ts';
import { settings } from '../../peer/home/settings/table.ts';
import { addSettingFlags } from './last-options.ts';

/** Declares the flags that configure a peer. Other commands need them to read the flags of the last start. */
export const addStartFlags = (startCommand: Command): Command =>
  addSettingFlags(startCommand, Object.values(settings))
    .option(
      '--log-format <format>',
      'format of the log on stderr: text or json',
      createChoiceParser(LogFormats),
      'text',
    )
    .option('--defaults', 'forget the options of earlier starts')
    .option('--check', 'check the options, show which agent would run, and exit');
