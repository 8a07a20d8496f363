import { realpathSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { isUnpackedCli } from './choice.ts';

/** In a build, `cli.js` is in the same folder as this module. */
const runningCliPath = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? '../../cli.ts' : './cli.js', import.meta.url),
);

/** Path of the installed `peer` CLI, which selects the version to run. */
export const cliPath = isUnpackedCli(runningCliPath) ? realpathSync(process.argv[1] ?? runningCliPath) : runningCliPath;
