import { toSettingsNotes } from '../../agents/testing/concern-details.ts';
import {
  describeBlockedHosts,
  describeNeededRepositories,
  describeResult,
  unverifiedReasonOf,
} from '../../agents/testing/verdict-text.ts';
import { quoteIfNeeded, sanitizeLine } from '../../base/console-text.ts';
import { inlineCode, stripControlCharacters } from '../../base/lines.ts';
import { mayBeDatabase } from '../../base/service-address.ts';
import { configAddCommand, configSetCommand } from '../../base/user-input/config-command.ts';
import { badFinding, type Check, goodFinding, warningFinding } from '../../daemon/checks/finding.ts';
import type { DryRunResult } from '../../project/dry-run.ts';
import { listWaitingChecks, oldFailuresOf, type Verdict } from '../../project/judge/verdict.ts';
import { formatWithFolder, jobsOf, type Pipeline, type TestRun } from '../../project/pipeline.ts';
import { findSetupStep, findToolWithProgram, tools } from '../../project/read/tools/table.ts';
import type { CommandFailure } from '../../project/results.ts';
import type { SetupStep } from '../../project/run/setup/installer.ts';
import type { TestProblem } from '../../protocol/causes.ts';
import { checksFile } from '../../protocol/checks.ts';
import { describeOldFailures } from '../../view/text/checks/check-text.ts';
import { allowHostsText } from '../../view/text/checks/test-problem-text.ts';
import { awaitedPcsText, listWaitCauses } from '../../view/text/checks/wait-text.ts';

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
export function describePipeline(pipeline: Pipeline, hasOwnCommand: boolean): readonly string[] {
  const { suites, jobs } = pipeline;
  const isIn = (id: string, key: 'primaryStrategy' | 'fallbackStrategy' | 'serviceRuns') =>
    jobsOf(
      pipeline,
      suites.flatMap((suite): readonly TestRun[] => suite[key]),
    ).some((job) => job.id === id);
  return jobs
    .filter(({ steps }) => steps.length > 0)
    .flatMap(({ id, name, declaredIn, services, steps }) => {
      const runsOwnCommand = hasOwnCommand && isIn(id, 'primaryStrategy');
      const roles = [
        isIn(id, 'primaryStrategy') && (runsOwnCommand ? 'tests from the setting `verify`' : 'tests'),
        isIn(id, 'fallbackStrategy') && !isIn(id, 'primaryStrategy') && 'fallback tests',
        services.length > 0 && `with ${services.map((service) => service.image || service.name).join(', ')}`,
        declaredIn !== '' && `${runsOwnCommand ? 'environment ' : ''}from ${declaredIn}`,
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

/** Names the installs that are to blame if no change can be verified. Nothing else works without the packages. */
export function listFaultyInstalls({ setup, verdict }: DryRunResult): readonly string[] {
  if (verdict?.type === 'passed') return [];
  return setup.steps.flatMap((step) => {
    const failure = verdict === null && step.type !== 'failed' ? undefined : failureOf(step);
    return failure ? formatWithFolder(failure.command, step.command.folder) : [];
  });
}

/** Whether this PC lacks something for each command that waits. One that merely fails may be mistyped. */
function isExplainedWait(verdict: Verdict): boolean {
  const waiting = listWaitingChecks(verdict);
  return waiting.length > 0 && waiting.every(({ cause }) => cause !== undefined && !isUnexplained({ problem: cause }));
}

/** Puts the environment between the clone and the commands. A strategy that the other one has replaced is not bad, but `faults` are. */
export function orderChecks(
  checks: readonly Check[],
  { others, environment, verdict }: DryRunResult,
  faults: readonly (Check | undefined)[],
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
    .map((check): Check => {
      if (faults.includes(check)) return { ...check, state: 'bad' };
      const isExcused = verdict !== null && (verdict.type === 'passed' || isExplainedWait(verdict));
      return check.state === 'bad' && isExcused ? { ...check, state: 'warning' } : check;
    })
    .toSpliced(checks.findIndex(({ name }) => name === 'clone') + 1, 0, ...copies, ...rows);
}

const warn = (name: string, text: string): Check => ({ name, ...warningFinding(sanitizeLine(text)) });

/**
 * Summarizes a dry run of a repository's setup and checks. Returns the overall checks for `peer doctor`, and the
 * settings that would help.
 */
export function summarizeDryRun(
  result: DryRunResult,
  repository: string,
  isSandboxed: boolean,
  hasOwnCommand: boolean,
): { readonly checks: readonly Check[]; readonly settings: readonly Suggestion[] } {
  const { verdict } = result;
  // Another repository that the checks need explains the blocked hosts, so no setting would help.
  const advice = verdict && describeNeededRepositories(verdict);
  const settings = advice ? [] : suggestSandboxSettings(result);
  const checks = [
    ...listSetupFindings(result),
    ...(verdict === null ? [] : listChecksNotRun(verdict)),
    ...(verdict === null || advice ? [] : warnOfOtherHosts(verdict, settings)),
    ...describeVerdict(result, isSandboxed, hasOwnCommand),
  ];
  const needsOwnSetup = settings.length === 0 && hasSetupFailed(result) && !advice;
  return { checks, settings: needsOwnSetup ? [suggestSetupCommand(repository)] : settings };
}

const hasSetupFailed = ({ setup, verdict }: DryRunResult): boolean =>
  setup.steps.some(({ type }) => type === 'failed') && verdict?.type !== 'passed';

function listSetupFindings(result: DryRunResult): readonly Check[] {
  const { setup, verdict, gap, installHosts } = result;
  return [
    ...setup.lendResult.missing.map(({ path, why }) => warn('lend', `${path} is not copied into the clone: ${why}`)),
    ...setup.steps.flatMap(({ type, command: { name, program } }) =>
      type === 'lacks-program' ? [warn('install', `\`${name}\` needs \`${program}\`, which is not on this PC`)] : [],
    ),
    ...(verdict?.missingBrowsers ?? []).map((text) => warn('browser', `the checks ran without ${text}`)),
    ...(installHosts.length === 0 ? [] : [warn('install', describeInstallHosts(installHosts))]),
    ...(gap === null ? [] : [warn('test', `${gap}, so a change there cannot be verified`)]),
  ];
}

const listChecksNotRun = ({ checks = [] }: Verdict): readonly Check[] =>
  checks
    .filter(({ result }) => result === 'ci-only' || result === 'not-run')
    .map((check) => warn('check', `${formatWithFolder(check.name, check.folder)}: ${describeResult(check)}`));

function suggestSandboxSettings({ setup, verdict }: DryRunResult): readonly Suggestion[] {
  // What the sandbox denies after another step has failed first is only a fact beside that.
  const hasEarlierFault = verdict?.problem?.code === 'fails-on-base';
  const checkCauses = hasEarlierFault ? [] : [verdict?.problem, ...(verdict?.checks ?? []).map(({ cause }) => cause)];
  const installCauses = verdict?.type === 'passed' ? [] : setup.steps.map((step) => failureOf(step)?.obstacle);
  return suggestSettings([...installCauses, ...checkCauses].flatMap((one) => one ?? []));
}

const suggestSetupCommand = (repository: string): Suggestion => ({
  line: `"setup": { ${JSON.stringify(repository)}: "YOUR COMMAND" }`,
  command: configSetCommand('setup', 'YOUR COMMAND', { repository }),
});

/** A host that may not be the cause is named, but is not offered as the fix. */
function warnOfOtherHosts(verdict: Verdict, settings: readonly Suggestion[]): readonly Check[] {
  const isSuggested = (host: string): boolean => settings.some(({ line }) => line.includes(`"${host}"`));
  const text = verdict.blockedHosts?.some((host) => !isSuggested(host)) && describeBlockedHosts(verdict);
  return text ? [warn('sandbox', text)] : [];
}

const compareWithoutSandboxText =
  'if the checks pass in your own checkout, the sandbox may be the cause: compare after `peer config set sandbox off`';

/** Says whether a harmless change would be verified, and why not. */
function describeVerdict(result: DryRunResult, isSandboxed: boolean, hasOwnCommand: boolean): readonly Check[] {
  const { environment, verdict } = result;
  if (verdict === null) return [{ name: 'test', ...goodFinding('switched off in config.json') }];
  if (verdict.type === 'passed') return [{ name: 'verdict', ...goodFinding('a harmless change would be verified') }];
  // A failed install has its own row, and explains all that breaks after it.
  const fault =
    listFaultyInstalls(result).length > 0 ? undefined : environment.find(({ state }) => state === 'broken')?.text;
  const advice = describeNeededRepositories(verdict);
  // If no test has failed by name, a typo in the setting is the likelier cause.
  const suspectsCommand = hasOwnCommand && !oldFailuresOf(verdict)?.names.length;
  const suspectsSandbox = isSandboxed && !advice && !suspectsCommand && lacksVisibleCause(result, verdict);
  return [
    ...(fault === undefined ? [] : [{ name: 'first fault', ...badFinding(sanitizeLine(fault)) }]),
    // A test can miss a file of the system without naming it. Only a run outside would show that, and the user decides on it.
    ...(suspectsSandbox ? [warn('sandbox', compareWithoutSandboxText)] : []),
    ...listOldFailures(verdict),
    describeCause(result, verdict, isSandboxed),
    ...(advice ? [warn('with', advice)] : []),
  ];
}

/** These two problems say only that a command fails. */
const isUnexplained = ({ problem }: Pick<Verdict, 'problem'>): boolean =>
  problem?.code === 'fails-on-base' || problem?.code === 'not-comparable';

const findSetupError = ({ setup }: DryRunResult): string | undefined =>
  setup.steps.flatMap((step) => failureOf(step)?.summary.errors ?? [])[0];

/** Returns the first error of the tests, if nothing else explains their failure. */
const findTestError = (verdict: Verdict): string | null | undefined =>
  isUnexplained(verdict) && verdict.missingProgram === undefined ? oldFailuresOf(verdict)?.firstError : null;

function lacksVisibleCause(result: DryRunResult, verdict: Verdict): boolean {
  if (!isUnexplained(verdict) || verdict.missingProgram !== undefined) return false;
  if (result.environment.some(({ kind, state }) => kind === 'service' || state === 'broken')) return false;
  return findSetupError(result) === undefined && !verdict.failures.some(({ output }) => namesCause(output));
}

function listOldFailures(verdict: Verdict): readonly Check[] {
  const oldFailures = oldFailuresOf(verdict);
  // `describeCause` shows the first error already.
  const facts = oldFailures && findTestError(verdict) ? { ...oldFailures, firstError: null } : oldFailures;
  return describeOldFailures(facts).map((line) => warn('tests', line));
}

function describeCause(result: DryRunResult, verdict: Verdict, isSandboxed: boolean): Check {
  const { pipeline } = result;
  if (verdict.problem === null) {
    const whyNoTests = (pipeline.suites.some(({ doubt }) => doubt) && verdict.reason) || 'no test command was found';
    return warn('test', `${whyNoTests}, so no change can be verified`);
  }
  if (listWaitingChecks(verdict).length > 0) return describeWait(verdict);
  const reason = `${unverifiedReasonOf(verdict, 'this PC')}${quoteFirstError(result, verdict)}`;
  const text = `a harmless change would not be verified: ${reason}${adviseOnProgram(verdict, pipeline, isSandboxed)}`;
  return { name: 'cause', ...badFinding(sanitizeLine(text)) };
}

function describeWait(verdict: Verdict): Check {
  const notes = { ...toSettingsNotes(verdict), pc: 'this PC' };
  const authors = awaitedPcsText(notes);
  const text = [
    `a harmless change would not be verified here, and would wait for ${authors} to test it.`,
    ...listWaitCauses(notes),
    `If the command is wrong, correct \`verify\` on ${authors}.`,
  ].join(' ');
  return { name: 'cause', ...(isExplainedWait(verdict) ? warningFinding : badFinding)(sanitizeLine(text)) };
}

/** `key` is the repository's name in the setting. */
export const adviseOnOwnCommand = (key: string, command: string): string =>
  [
    `The test command ${inlineCode(command, 200)} comes from the setting \`verify\`, which overrides the repository's tests and those in ${checksFile}.`,
    'To correct the command, run:',
    `  ${configSetCommand('verify', 'COMMAND', { repository: key })}`,
    'To remove the setting, run:',
    `  peer config unset verify --repo ${quoteIfNeeded(key)}`,
  ]
    .map(stripControlCharacters)
    .join('\n');

/** Returns a sentence that follows the cause, or an empty string. */
function quoteFirstError(result: DryRunResult, verdict: Verdict): string {
  const setupError = findSetupError(result);
  if (setupError !== undefined) return `. The install says: ${inlineCode(setupError, 200)}`;
  const testError = findTestError(verdict);
  return testError ? `. First error: ${inlineCode(testError, 300)}` : '';
}
