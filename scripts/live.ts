/**
 * Runs the main story against a real forge, with the user's own token and a scratch repository. It prints one line for
 * each step, and writes a report without secrets. docs/guides/live-test.md is its manual.
 */
import { writeFileSync } from 'node:fs';
import { ExitCodes, messageOf } from '../src/base/exit.ts';
import { secrets } from '../src/base/secrets/secrets.ts';
import { normalizeEnv } from '../src/base/user-input/variables.ts';
import { signalled } from './demo/signalled.ts';
import { readOptions } from './live/options.ts';
import { formatReport, formatResult, formatSummary, formatUntried } from './live/report.ts';
import { runLiveTest } from './live/run.ts';
import { StepRunner } from './live/step-runner.ts';

// The test gives commands as a person, and the mesh takes no `/peer merge` from a GitHub App.
const env = normalizeEnv({ ...process.env, GITHUB_APP_ID: undefined, GITHUB_APP_PRIVATE_KEY_FILE: undefined });
secrets.registerVariables(env);
const print = (text: string): void => console.log(secrets.redact(text));

const options = readOptions(env);
const interruption = new AbortController();
let signalNumber = 0;
void signalled().then((number) => {
  signalNumber = number;
  print('\nStopping the peer, and writing the report …');
  interruption.abort();
});

const steps = new StepRunner(interruption.signal, (result) => print(formatResult(result)));
const attachments = await runLiveTest(options, env, steps);
const report = formatReport(options, env, steps.results, attachments);
print(`\n${formatSummary(steps.results)}`);
try {
  writeFileSync(options.reportPath, report);
  print(`The report is in ${options.reportPath}. It contains no token, so you can attach it to a bug report.`);
} catch (error) {
  print(`The report cannot be saved (${messageOf(error)}), so it follows here.\n\n${report}`);
}
const untried = formatUntried(steps.results);
if (untried !== null) print(untried);

const hasFailed = steps.results.some(({ outcome }) => outcome === 'failed');
const exitCode = signalNumber > 0 ? 128 + signalNumber : hasFailed ? ExitCodes.failed : ExitCodes.done;
// An interrupted step may still be waiting for an answer.
process.stdout.write('', () => process.exit(exitCode));
