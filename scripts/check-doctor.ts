/** Runs the built `peer doctor`, and fails unless the rows with the given names are good: `check-doctor.ts sandbox self-test`. */
import type { Check } from '../src/daemon/checks/finding.ts';
import { runCli } from '../test/support/cli.ts';

const { stdout } = await runCli(['doctor', '--json'], {});
const { checks } = JSON.parse(stdout) as { checks: readonly Check[] };
for (const { state, name, detail } of checks) console.log(`${state.padEnd(8)}${name.padEnd(14)}${detail}`);

const isGood = (name: string): boolean => checks.find((check) => check.name === name)?.state === 'good';
const failed = process.argv.slice(2).filter((name) => !isGood(name));
if (failed.length > 0) {
  console.error(`These rows are missing or not good: ${failed.join(', ')}`);
  process.exitCode = 1;
}
