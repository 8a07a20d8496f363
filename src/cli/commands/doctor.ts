import type { Command } from 'commander';
import { ExitCodes, usageError } from '../../base/exit.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { type Check, skippedFinding } from '../../daemon/checks/finding.ts';
import { type Context, clientOf } from '../context.ts';
import { withOption } from '../option-parsers.ts';
import { print } from '../output/print.ts';
import { withProgress } from '../output/progress.ts';
import { formatTable, wrapLines } from '../output/table.ts';
import { loadSavedStartFlags } from '../start/saved-flags.ts';

interface DoctorFlags {
  readonly json?: boolean;
  readonly repo?: string;
  readonly with?: readonly string[];
  readonly fix?: boolean;
}

export function addDoctorCommand(program: Command, context: Context): void {
  program
    .command('doctor')
    .description('check the setup of this PC and say how to fix problems')
    .option('--repo <repository>', 'clone, install and test this repository as a task would, but without an agent')
    .option(...withOption)
    .option('--fix', 'with --repo: if the tests do not work, let an agent write .peer/checks.yml')
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      '\nExamples:\n  peer doctor\n  peer doctor --repo acme/widgets\n  peer doctor --repo acme/widgets --fix\n\nThe exit code is 1 if a row is marked BAD, and 0 otherwise, even with warnings.\nIf --fix starts a task, the output and the exit code are those of `peer run`.',
    )
    .action(async (doctorFlags: DoctorFlags) => {
      const { json, repo, with: others, fix = false } = doctorFlags;
      if (fix && repo === undefined)
        throw usageError('--fix needs --repo, such as `peer doctor --repo acme/widgets --fix`');
      if (others !== undefined && repo === undefined)
        throw usageError('--with needs --repo, such as `peer doctor --repo acme/web --with acme/api`');
      const { checks, settings, advice, fixPrompt, checksFile } = await runChecks(context, doctorFlags);
      const isHealthy = checks.every(({ state }) => state !== 'bad');
      const startsTask = fix && repo !== undefined && fixPrompt !== null;
      // Pass `columns: null` to skip wrapping: the table already fits the terminal.
      print<'doctor'>(
        { ...context, columns: null, out: startsTask ? context.err : printWithChecksFile(context, checksFile) },
        json && !startsTask,
        { ok: isHealthy, checks, ...(settings && { settings }), ...(checksFile && { checksFile }) },
        formatChecks(context, checks) + advice,
      );
      if (startsTask) {
        const { run } = await import('../run/run.ts');
        const flags = {
          repo,
          ...(others && { with: others }),
          prompt: [fixPrompt],
          priority: 'normal',
          writesChecks: true,
          json: json === true,
        } as const;
        await run(context, flags, () => loadSavedStartFlags(context));
      } else if (!isHealthy) context.setExitCode(ExitCodes.failed);
    });
}

const testAdvice = {
  skipped: 'All tests have skipped themselves. Their conditions say what they lack, such as a GPU or a key.',
  missing:
    'The mesh also works without tests, but you must then check each change yourself. If the peer has missed your tests, add --fix to let an agent write .peer/checks.yml.',
  broken: 'If the tests need a service, a variable or a setup step, add --fix to let an agent write .peer/checks.yml.',
} as const;

/**
 * Checks this PC, or dry-runs `repo` if given. `settings` holds the lines that the user should add to the config file.
 */
async function runChecks(context: Context, { json, repo, with: others, fix }: DoctorFlags) {
  const flags = await loadSavedStartFlags(context);
  if (repo === undefined) {
    const { describeWhatIsMissing, runDoctorChecks } = await import('../doctor.ts');
    const checks = await withProgress(context, 'checking', runDoctorChecks(context, clientOf(context), flags));
    const summary = await describeWhatIsMissing(context, clientOf(context), checks);
    const advice = summary === null ? '' : `\n\n${wrapLines(summary, context.columns)}`;
    return { checks, settings: null, advice, fixPrompt: null, checksFile: null };
  }
  const { dryRunRepository } = await import('../dry-run/dry-run-repository.ts');
  const { checks, settings, isVerified, lacksRepository, testFault, fixPrompt, checksFile, stepsAdvice } =
    await dryRunRepository(context, repo, flags, others, (found) =>
      (json ? context.err : context.out)(formatChecks(context, found)),
    );
  const settingsText = settings.map(({ command }) => `\n  ${command}`).join('');
  const advice = [
    stepsAdvice,
    settingsText && `To fix this, run on this PC:${settingsText}`,
    !fix && fixPrompt !== null && testAdvice[testFault],
    fix &&
      fixPrompt === null &&
      `No task was started: ${isVerified ? 'the tests already work' : lacksRepository ? 'the tests need another repository, which only --with can allow' : 'the cause is on this PC, not in the repository'}.`,
  ];
  return {
    checks,
    settings: settings.map(({ line }) => line),
    fixPrompt,
    checksFile,
    advice: advice.map((text) => (text ? `\n\n${text}` : '')).join(''),
  };
}

/**
 * The checks file repeats the repository's workflows, and must work as printed. So a password that only looks secret, as
 * in `postgres://app:app@localhost`, stays in that file.
 */
const printWithChecksFile =
  ({ printUnredacted }: Context, checksFile: string | null) =>
  (text: string): void => {
    const forms = checksFile === null ? [] : [checksFile.trimEnd(), JSON.stringify(checksFile)];
    const file = forms.find((form) => text.includes(form));
    const parts = file === undefined ? [text] : text.split(file);
    printUnredacted(parts.map((part) => secrets.redact(part)).join(secrets.redactRegistered(file ?? '')));
  };

const formatChecks = ({ columns }: Context, checks: readonly Check[]): string =>
  formatTable(['', 'CHECK', 'FOUND'], checks.map(toRow), { terminalWidth: columns, overflow: 'wrap' });

const stateLabels: Readonly<Record<Check['state'], string>> = { good: 'ok', warning: '!', bad: 'BAD' };

/** The check `executor` keeps that name in JSON. People know it as the agent. */
function toRow({ state, name, detail }: Check): readonly string[] {
  const shownDetail = detail === skippedFinding('executor').detail ? skippedFinding('agent').detail : detail;
  return [stateLabels[state], name === 'executor' ? 'agent' : name, shownDetail];
}
