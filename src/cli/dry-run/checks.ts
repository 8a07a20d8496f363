import {
  describeBlockedHosts,
  describeNeededRepositories,
  describeResult,
  unverifiedReasonOf,
} from '../../agents/testing/verdict-text.ts';
import { sanitizeLine } from '../../base/console-text.ts';
import { inlineCode } from '../../base/lines.ts';
import { mayBeDatabase } from '../../base/service-address.ts';
import { configAddCommand, configSetCommand } from '../../base/user-input/config-command.ts';
import { badFinding, type Check, goodFinding, warningFinding } from '../../daemon/checks/finding.ts';
import type { DryRunResult } from '../../project/dry-run.ts';
import { oldFailuresOf, type Verdict } from '../../project/judge/verdict.ts';
import { formatWithFolder, jobsOf, type Pipeline, type TestRun } from '../../project/pipeline.ts';
import { findSetupStep, findToolWithProgram, tools } from '../../project/read/tools/table.ts';
import type { CommandFailure } from '../../project/results.ts';
import type { SetupStep } from '../../project/run/setup/installer.ts';
import type { TestProblem } from '../../protocol/causes.ts';
import { checksFile } from '../../protocol/checks.ts';
import { describeOldFailures } from '../../view/text/checks/check-text.ts';
import { allowHostsText } from '../../view/text/checks/test-problem-text.ts';

/** A setting that would help, as a line of config.json and as the command that writes it. */
export interface Suggestion {
  readonly line: string;
  readonly command: string;
}

const suggestItems = (setting: string, items: readonly string[]): readonly Suggestion[] =>
  items.length === 0
    ? []
    : [{ line: `"${setting}": ${JSON.stringify(items)}`, command: configAddCommand(setting, items) }];

/** Returns the settings that open the sandbox for these. Tests delete what they find in a database. */
function suggestSettings(causes: readonly TestProblem[]): Suggestion[] {
  const subjectsOf = (code: string) => [
    ...new Set(causes.filter((one) => one.code === code).map(({ subject }) => subject)),
  ];
  const [hosts, paths] = [subjectsOf('blocked-host').filter((host) => !mayBeDatabase(host)), subjectsOf('hidden-path')];
  return [...suggestItems('allowHosts', hosts), ...suggestItems('allowPaths', paths)];
}

/** Returns a sentence that follows the cause, or an empty string. */
function adviseOnProgram({ missingProgram }: Verdict, pipeline: Pipeline, isSandboxed: boolean): string {
  if (missingProgram === 'docker' && isSandboxed)
    return `. The sandbox has no Docker: in ${checksFile}, declare the databases as services, or leave out the tests that start containers`;
  const tool = findToolWithProgram(missingProgram ?? '');
  const step = tool && findSetupStep(tool);
  // If the repository asks for the tool already, its own row says why it is not there.
  if (!tool || !step || pipeline.tools.some(({ name }) => tools[name] === tool)) return '';
  return `. To let the peer install ${tool.title}, add the step \`uses: ${step.uses}\` to the job \`test\` of ${checksFile}`;
}

const describeInstallHosts = (hosts: readonly string[]): string =>
  `it downloads from hosts that a change cannot reach; to let changes of dependencies be tested, ${allowHostsText(hosts)}`;

/** Lists each job with its steps, and says which decide. */
export function describePipeline(pipeline: Pipeline): readonly string[] {
  const { suites, jobs } = pipeline;
  const isIn = (id: string, key: 'primaryStrategy' | 'fallbackStrategy' | 'serviceRuns') =>
    jobsOf(
      pipeline,
      suites.flatMap((suite): readonly TestRun[] => suite[key]),
    ).some((job) => job.id === id);
  return jobs
    .filter(({ steps }) => steps.length > 0)
    .flatMap(({ id, name, declaredIn, services, steps }) => {
      const roles = [
        isIn(id, 'primaryStrategy') && 'tests',
        isIn(id, 'fallbackStrategy') && !isIn(id, 'primaryStrategy') && 'fallback tests',
        services.length > 0 && `with ${services.map((service) => service.image || service.name).join(', ')}`,
        declaredIn !== '' && `from ${declaredIn}`,
      ].filter(Boolean);
      const lines = steps.map((step) => `  ${step.role.padEnd(7)}  ${formatWithFolder(step.name, step.folder)}`);
      return [`job ${name}${roles.length > 0 ? ` (${roles.join('; ')})` : ''}`, ...lines].map((line) =>
        line.replace(/\S.*/, sanitizeLine),
      );
    });
}

/** Picks the last line that names an exception. The whole output has scrolled away by the doctor's end. */
export const findErrorLine = (output: string): string | undefined =>
  output.match(/\b\w*(?:Error|Exception|error): \S.*/g)?.findLast((line) => /: \S+ /.test(line));

/** A failed assertion shows only a symptom. */
const namesCause = (output: string): boolean => findErrorLine(output)?.startsWith('Assertion') === false;

function failureOf(step: SetupStep): CommandFailure | undefined {
  if (step.type === 'failed') return step.failure;
  return step.type === 'ran' ? step.installFailure : undefined;
}

function describeFailedInstall({ steps }: DryRunResult['setup']): string | undefined {
  const step = steps.find(failureOf);
  const failure = step && failureOf(step);
  return (
    failure &&
    `${inlineCode(formatWithFolder(failure.command, step.command.folder), 80)} (it ${failure.exitDescription})`
  );
}

/** Puts the environment between the clone and the commands. A strategy that the other one has replaced is not bad. */
export function orderChecks(
  checks: readonly Check[],
  { others, environment, verdict }: DryRunResult,
): readonly Check[] {
  const copies = others.map(
    ({ slug, folder, commit }): Check => ({
      name: 'with',
      ...goodFinding(`${slug} at ${commit.slice(0, 10)}, in ../${folder}`),
    }),
  );
  const rows = environment.map(({ kind, text, declaredIn, state }): Check => {
    const detail = sanitizeLine(declaredIn === '' ? text : `${text}, from ${declaredIn}`);
    return { name: kind, ...(state === 'works' ? goodFinding(detail) : warningFinding(detail)) };
  });
  return checks
    .map(
      (check): Check => (check.state === 'bad' && verdict?.type === 'passed' ? { ...check, state: 'warning' } : check),
    )
    .toSpliced(checks.findIndex(({ name }) => name === 'clone') + 1, 0, ...copies, ...rows);
}

/**
 * Summarizes a dry run of a repository's setup and checks. Returns the overall checks for `peer doctor`, and the
 * settings that would help.
 */
export function summarizeDryRun(
  { setup, pipeline, environment, verdict, gap, installHosts }: DryRunResult,
  repository: string,
  isSandboxed: boolean,
): { readonly checks: readonly Check[]; readonly settings: readonly Suggestion[] } {
  const warn = (name: string, text: string): Check => ({ name, ...warningFinding(sanitizeLine(text)) });
  const hasSetupFailed = setup.steps.some(({ type }) => type === 'failed') && verdict?.type !== 'passed';
  const checks = [
    ...setup.lendResult.missing.map(({ path, why }) => warn('lend', `${path} is not copied into the clone: ${why}`)),
    ...setup.steps.flatMap(({ type, command: { name, program } }) =>
      type === 'lacks-program' ? [warn('install', `\`${name}\` needs \`${program}\`, which is not on this PC`)] : [],
    ),
    ...(verdict?.missingBrowsers ?? []).map((text) => warn('browser', `the checks ran without ${text}`)),
    ...(installHosts.length === 0 ? [] : [warn('install', describeInstallHosts(installHosts))]),
    ...(gap === null ? [] : [warn('test', `${gap}, so a change there cannot be verified`)]),
    ...(hasSetupFailed ? [{ name: 'setup', ...badFinding('it has failed') }] : []),
    ...(verdict?.checks ?? [])
      .filter(({ result }) => result === 'ci-only' || result === 'not-run')
      .map((check) => warn('check', `${formatWithFolder(check.name, check.folder)}: ${describeResult(check)}`)),
  ];
  const advice = verdict && describeNeededRepositories(verdict);
  // What the sandbox denies after another step has failed first is only a fact beside that.
  const hasEarlierFault = verdict?.problem?.code === 'fails-on-base';
  const checkCauses = hasEarlierFault ? [] : [verdict?.problem, ...(verdict?.checks ?? []).map(({ cause }) => cause)];
  const installCauses = verdict?.type === 'passed' ? [] : setup.steps.map((step) => failureOf(step)?.obstacle);
  const settings = suggestSettings(advice ? [] : [...installCauses, ...checkCauses].flatMap((one) => one ?? []));
  // A host that may not be the cause is named, but is not offered as the fix.
  const hasOtherHosts = verdict?.blockedHosts?.some((host) => !settings.some(({ line }) => line.includes(`"${host}"`)));
  const otherHosts = verdict && hasOtherHosts && !advice && describeBlockedHosts(verdict);
  if (otherHosts) checks.push(warn('sandbox', otherHosts));
  if (settings.length === 0 && hasSetupFailed && !advice)
    settings.push({
      line: `"setup": { ${JSON.stringify(repository)}: "YOUR COMMAND" }`,
      command: configSetCommand('setup', 'YOUR COMMAND', { repository }),
    });
  if (verdict === null)
    return { checks: [...checks, { name: 'test', ...goodFinding('switched off in config.json') }], settings };
  if (verdict.type === 'passed')
    return {
      checks: [...checks, { name: 'verdict', ...goodFinding('a harmless change would be verified') }],
      settings,
    };
  const broken = environment.find(({ state }) => state === 'broken');
  // Nothing else works without the packages.
  const fault = describeFailedInstall(setup) ?? broken?.text;
  if (fault !== undefined) checks.push({ name: 'first fault', ...badFinding(sanitizeLine(fault)) });
  const [setupError] = setup.steps.flatMap((step) => failureOf(step)?.summary.errors ?? []);
  // These two problems say only that a command fails.
  const isUnexplained = ['fails-on-base', 'not-comparable'].includes(verdict.problem?.code ?? '');
  // A test can miss a file of the system without naming it. Only a run outside would show that, and the user decides on it.
  if (
    isSandboxed &&
    !advice &&
    environment.every(({ kind }) => kind !== 'service') &&
    broken === undefined &&
    verdict.missingProgram === undefined &&
    setupError === undefined &&
    !verdict.failures.some(({ output }) => namesCause(output)) &&
    isUnexplained
  )
    checks.push(
      warn(
        'sandbox',
        'if the checks pass in your own checkout, the sandbox may be the cause: compare after `peer config set sandbox off`',
      ),
    );
  const oldFailures = oldFailuresOf(verdict);
  const testError = isUnexplained && verdict.missingProgram === undefined ? oldFailures?.firstError : null;
  const detail =
    setupError !== undefined
      ? `. The install says: ${inlineCode(setupError, 200)}`
      : testError
        ? `. First error: ${inlineCode(testError, 300)}`
        : '';
  const prediction = `a harmless change would not be verified: ${unverifiedReasonOf(verdict, 'this PC')}${detail}`;
  const whyNoTests = (pipeline.suites.some(({ doubt }) => doubt) && verdict.reason) || 'no test command was found';
  const summary =
    verdict.problem === null
      ? warn('test', `${whyNoTests}, so no change can be verified`)
      : { name: 'cause', ...badFinding(sanitizeLine(prediction + adviseOnProgram(verdict, pipeline, isSandboxed))) };
  const facts = describeOldFailures(oldFailures && testError ? { ...oldFailures, firstError: null } : oldFailures).map(
    (line) => warn('tests', line),
  );
  return { checks: [...checks, ...facts, summary, ...(advice ? [warn('with', advice)] : [])], settings };
}
