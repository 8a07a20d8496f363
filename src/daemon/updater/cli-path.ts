import { realpathSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { isUnpackedCli } from './version-choice.ts';

/** Path of the running CLI's entry point. A build puts `cli.js` in the same folder as this module. */
const runningCliPath = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? '../../cli.ts' : './cli.js', import.meta.url),
);

/** The state folder whose updater is trying this program before it accepts it. Null for any other run. */
export const stagingHome =
  /^(.*)\/programs\/[0-9a-f]{64}\.new\/package\/dist\/cli\.js$/.exec(runningCliPath)?.[1] ?? null;

/** Path of the `peer` CLI that npm installed, even if this process runs an unpacked update. */
export const cliPath = isUnpackedCli(runningCliPath) ? realpathSync(process.argv[1] ?? runningCliPath) : runningCliPath;
