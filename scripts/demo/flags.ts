import { parseArgs } from 'node:util';

export const helpText = `Usage: npm run demo -- [options]

Five peers solve four issues on this machine, with a fake GitHub and a scripted agent.

Options:
  --keep      leave the peers running until Ctrl-C, and print the commands to look around with
  --json      print one line of JSON; without npm's own lines: npm run demo --silent -- --json
  -h, --help  show this`;

export interface DemoFlags {
  readonly json: boolean;
  readonly keep: boolean;
}

/** Ends the script after `--help` or a wrong option. */
export function demoFlags(): DemoFlags {
  try {
    const { json, keep, help } = parseArgs({
      options: { json: { type: 'boolean' }, keep: { type: 'boolean' }, help: { type: 'boolean', short: 'h' } },
    }).values;
    if (help !== true) return { json: json === true, keep: keep === true };
    console.log(helpText);
    process.exit(0);
  } catch (error) {
    console.error(`demo: ${(error as Error).message}: see \`npm run demo -- --help\``);
    process.exit(2);
  }
}
