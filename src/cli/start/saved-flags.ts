import { Command } from 'commander';
import type { StartFlags } from '../../daemon/startup/start-options.ts';
import { locateHome } from '../../peer/home/home.ts';
import type { Context } from '../context.ts';
import { mergeWithSavedOptions, type RawOption, readSavedOptions } from './last-options.ts';
import { addStartFlags } from './start-flags.ts';

/** Returns the options that the peer was last started with, as they were typed. */
export const readStartOptions = ({ env }: Context): Promise<readonly RawOption[]> =>
  readSavedOptions(locateHome(env), addStartFlags(new Command('start')));

/** Loads the flags that the last `peer start` saved. A `peer start` without arguments reuses them. */
export async function loadSavedStartFlags(context: Context): Promise<StartFlags> {
  const startCommand = addStartFlags(new Command('start'));
  const home = locateHome(context.env);
  // Fall back to the defaults if the saved flags are invalid. One of the doctor's checks reports that problem.
  return mergeWithSavedOptions(home, startCommand, []).catch(() =>
    mergeWithSavedOptions(home, startCommand, [['--defaults']]),
  );
}
