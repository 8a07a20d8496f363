import { mkdir, rmdir } from 'node:fs/promises';
import { readGitIdentity } from '../../agents/context/identity.ts';
import { entryFor, isNameOf } from '../../agents/settings/lookup.ts';
import { readNamesWithOrigin } from '../../agents/settings/origin-names.ts';
import { resolveRepositorySettings } from '../../agents/settings/repository-settings.ts';
import { pluralize, sanitizeLine } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import { oneLine, stripControlCharacters } from '../../base/lines.ts';
import { badFinding, type Check, goodFinding, warningFinding } from '../../daemon/checks/finding.ts';
import { defaultIdleTimeoutMs, defaultTaskTimeoutMs, resolveRepository } from '../../daemon/requests/draft.ts';
import { loadOtherPcs } from '../../daemon/settings/records.ts';
import { loadNormalizedConfig } from '../../daemon/startup/config.ts';
import { resolveStartOptions, type StartFlags } from '../../daemon/startup/start-options.ts';
import { findIdentitySource } from '../../daemon/work/user-clones.ts';
import { forgeAddress, withServer } from '../../forge/http/address.ts';
import { createForgeResolver, openForge } from '../../forge/open.ts';
import { resolveOtherRepositories } from '../../forge/other-repositories.ts';
import { createVisibleFolder, removeVisibleFolderIfEmpty } from '../../git/workspace/visible-folder.ts';
import { locateHome } from '../../peer/home/home.ts';
import { commandScratchOf } from '../../peer/home/scratch.ts';
import { dryRun } from '../../project/dry-run.ts';
import { listErrors } from '../../project/failure-lines.ts';
import { toFailureReport } from '../../project/judge/failures.ts';
import { listWaitingChecks, type Verdict } from '../../project/judge/verdict.ts';
import { formatWithFolder } from '../../project/pipeline.ts';
import { Programs } from '../../project/run/programs.ts';
import type { ShellEvent } from '../../project/run/shell/shell.ts';
import { noTestsExitCode } from '../../project/run/step.ts';
import { openPackages } from '../../project/run/tools/packages.ts';
import { formatRepository, type Repository } from '../../protocol/task/repository.ts';
import { formatElapsed } from '../../sandbox/limits/time-limits.ts';
import { openPermittedSandboxes } from '../../sandbox/open-permitted.ts';
import { checkOtherPcs } from '../config/doctor-rows.ts';
import { type Context, clientOf } from '../context.ts';
import { findWatchJson, parseOtherRepositories, requireOnForge } from '../forge/other-repositories.ts';
import { fetchNames } from '../forge/repository-names.ts';
import { rememberCloneOrWarn } from '../work/local-work.ts';
import {
  adviseOnOwnCommand,
  describePipeline,
  findErrorLine,
  listFaultyInstalls,
  orderChecks,
  summarizeDryRun,
} from './checks.ts';
import { buildFixPrompt } from './fix-prompt.ts';
import { adviseOnHiddenGpu } from './hidden-gpu.ts';
import { compareWithMesh } from './mesh-findings.ts';

const timeLimits = { wallMs: defaultTaskTimeoutMs, idleMs: defaultIdleTimeoutMs };
/** How many trailing lines of a failed command's output are shown. */
const maxTailLines = 20;
const progressIntervalMs = 10_000;

/**
 * Runs `peer doctor --repo`: clones, sets up and tests a repository without an agent. Progress and the output of failed
 * commands go to stderr. If the user stops it, `onStopped` gets what it has found, and it throws.
 */
export async function dryRunRepository(
  context: Context,
  repo: string,
  flags: StartFlags,
  otherTexts: readonly string[] | undefined,
  onStopped: (checks: readonly Check[]) => void,
) {
  const { env, err } = context;
  const home = locateHome(env);
  const options = resolveStartOptions(flags, await loadNormalizedConfig(env, home), null);
  const repository = await resolveRepository(context, { repo }, {});
  const sandboxSupport = await openPermittedSandboxes(options, home.folder, env);
  const { sandboxes } = sandboxSupport;
  if (sandboxSupport.type === 'none' && options.sandbox === 'require')
    throw usageError(`no sandbox: ${sandboxSupport.reason}`);
  const forge = (await createForgeResolver(env))(withServer({ repository }, env).repository);
  const { name, loginAdvice } = forgeAddress(env);
  if ('noAccess' in forge) throw usageError(`no ${name} credentials: ${loginAdvice}`);
  const otherIds = await findOtherIds(context, repository, otherTexts);
  const otherRemotes = (await forge.resolveOthers?.(otherIds)) ?? [];

  const isSandboxed = sandboxSupport.type === 'sandbox';
  const checks: Check[] = [
    {
      name: 'sandbox',
      ...(isSandboxed ? goodFinding(sandboxes.name ?? '') : warningFinding(sandboxSupport.reason)),
    },
  ];
  const ownScratch = commandScratchOf(home);
  await mkdir(ownScratch, { recursive: true, mode: 0o700 });
  const scratchFolder = sandboxes.isInPlace
    ? await createVisibleFolder(home.folder, 'rehearsals', ownScratch)
    : ownScratch;
  const abortController = new AbortController();
  const onSignal = (): void => {
    // Deleting the installed packages of a large project takes a while.
    err('stopping, and deleting the temporary clone …');
    abortController.abort(usageError('the test run was stopped'));
  };
  const checkByCommand = new Map<string, Check>();
  const listener = createCommandListener(context, checks, checkByCommand);
  let isWarmingUp = false;
  process.once('SIGINT', onSignal).once('SIGTERM', onSignal);
  try {
    // The warm checkout has the git identity, so it is of use only to a task with the same one.
    await rememberCloneOrWarn(context, repository);
    err(`cloning ${sanitizeLine(formatRepository(repository))} …`);
    const identity = await forge.identify?.();
    const names = await readNamesWithOrigin(repository, env, (one) => fetchNames(clientOf(context), one, identity));
    const isRepository = (key: string): boolean => isNameOf(names, key);
    const otherPcRows = (await checkOtherPcs(context, isRepository)).map((row) => ({ name: 'other PCs', ...row }));
    const settings = resolveRepositorySettings(names, { ...options, otherPcs: await loadOtherPcs(env) });
    const hasOwnCommand = settings.verify !== null;
    const dryRunResult = await dryRun({
      repository,
      remote: await forge.remote(),
      otherRemotes,
      settings,
      openSandbox: () => sandboxes.open((detail) => err(`  ${sanitizeLine(detail)}`)),
      sandboxName: sandboxes.name,
      allowDevices: options.allowDevices,
      stateDir: home.folder,
      identity: await readGitIdentity(names, options.signOff, await findIdentitySource(names, env)),
      isInPlace: sandboxes.isInPlace === true,
      programs: new Programs(openPackages(home.folder, options.setup)),
      scratchFolder,
      limits: timeLimits,
      signal: abortController.signal,
      onCloned: (branch, tookMs) =>
        checks.push({ name: 'clone', ...goodFinding(`${sanitizeLine(branch)} (${formatElapsed(tookMs)})`) }),
      onRead: (pipeline) =>
        err(describePipeline(pipeline, hasOwnCommand).join('\n') || 'found no tests or other checks to run'),
      onJob: ({ name }, number, count) => err(`job ${number} of ${count}: ${sanitizeLine(name)}`),
      onWarmingUp: () => {
        isWarmingUp = true;
        err('preparing the warm checkout for the first task …');
      },
      onEvent: (event) => isWarmingUp || listener(event),
      onNotice: (text) => err(`  ${sanitizeLine(text)}`),
    });
    const summary = summarizeDryRun(dryRunResult, formatRepository(repository), isSandboxed, hasOwnCommand);
    const broken = dryRunResult.environment.find(({ tail }) => tail);
    if (broken?.tail)
      err([sanitizeLine(broken.text), ...broken.tail.split('\n').slice(-maxTailLines).map(sanitizeLine)].join('\n  '));
    const ownFaults = await compareWithMesh(clientOf(context), formatRepository(repository), dryRunResult.verdict);
    const faults = listFaultyInstalls(dryRunResult).map((name) => checkByCommand.get(sanitizeLine(name)));
    const allChecks = [
      ...orderChecks(checks, dryRunResult, faults),
      ...otherPcRows,
      ...adviseOnHiddenGpu(dryRunResult.verdict, sandboxes),
      ...summary.checks,
      ...ownFaults,
    ];
    const { verdict, environment, checksFile } = dryRunResult;
    const awaitsOtherPc = verdict !== null && listWaitingChecks(verdict).length > 0;
    const [verifyKey = '', ownCommand] = entryFor(names, options.verify.commands) ?? [];
    // No file of the repository gives this PC a sandbox or a server, or overrides its own test command.
    const isPcAtFault =
      !isSandboxed ||
      verdict?.missingBrowsers !== undefined ||
      hasOwnCommand ||
      awaitsOtherPc ||
      ownFaults.length > 0 ||
      environment.some(({ kind, state }) => kind === 'service' && state === 'broken');
    const lacksRepository = verdict?.neededRepositories !== undefined;
    const isVerified = verdict?.type === 'passed';
    const fixPrompt =
      verdict === null || isVerified || isPcAtFault || lacksRepository
        ? null
        : buildFixPrompt(allChecks, verdict, checksFile);
    return {
      checks: allChecks,
      settings: summary.settings,
      isVerified,
      lacksRepository,
      testFault: nameTestFault(verdict),
      fixPrompt,
      checksFile,
      stepsAdvice: ownCommand
        ? adviseOnOwnCommand(verifyKey, ownCommand)
        : adviseOnFile(awaitsOtherPc ? null : checksFile),
    };
  } catch (error) {
    if (abortController.signal.aborted) onStopped(checks);
    throw error;
  } finally {
    process.off('SIGINT', onSignal).off('SIGTERM', onSignal);
    if (sandboxes.isInPlace) await removeVisibleFolderIfEmpty(scratchFolder);
    await rmdir(ownScratch).catch(() => {});
  }
}

const adviseOnFile = (checksFile: string | null): string | null =>
  checksFile &&
  `To change these steps, save this as .peer/checks.yml and edit it:\n\n${checksFile.trimEnd().split('\n').map(stripControlCharacters).join('\n')}`;

/** Without `--with`, the dry run gets what a task would: the repositories of the watch, if a running peer knows one. */
async function findOtherIds(context: Context, repository: Repository, texts?: readonly string[]): Promise<number[]> {
  if (texts !== undefined) {
    const own = openForge(context.env).repository(requireOnForge(context, repository));
    return (await resolveOtherRepositories(own, await parseOtherRepositories(context, texts))).map(({ id }) => id);
  }
  const client = clientOf(context);
  if (repository.type !== 'github' || !(await client.isPeerRunning())) return [];
  return (await findWatchJson(client, repository))?.with?.map(({ id }) => id) ?? [];
}

/**
 * Creates a listener for the dry run's commands. The listener prints progress, and appends each command's result to
 * `checks`.
 */
function createCommandListener(
  { err, isTerminal }: Context,
  checks: Check[],
  checkByCommand: Map<string, Check>,
): (event: ShellEvent) => void {
  let lastPrintedAt = 0;
  const installErrors = new Set<string>();
  return (event) => {
    const name = sanitizeLine(formatWithFolder(event.command.name, event.command.folder));
    if (event.type === 'output') {
      if (!isTerminal || event.line.trim() === '' || performance.now() - lastPrintedAt < progressIntervalMs) return;
      err(`  ${oneLine(event.line, 100)}`);
    } else if (event.type === 'started') {
      err(`${name} …`);
    } else {
      const { stage, failure } = event;
      const check = toCheck(name, event);
      err(`  ${check.state === 'good' ? 'passed: ' : ''}${check.detail}`);
      // Each job has a setup of its own. The preparing steps are listed with the environment.
      if (checkByCommand.has(name) || stage === 'prepare') return;
      // The fallback of an install often fails for the same reason.
      const installError = stage === 'install' && failure && `${event.command.folder} ${listErrors(failure)[0]}`;
      if (installError && installErrors.has(installError)) return;
      if (installError) installErrors.add(installError);
      checkByCommand.set(name, check);
      checks.push(check);
      if (failure !== null && !hasNoTests(event)) {
        const { output } = toFailureReport(failure, '', failure.tail.split('\n').slice(-maxTailLines).join('\n'));
        if (output !== '') err(output.replaceAll(/^/gm, '  '));
      }
    }
    lastPrintedAt = performance.now();
  };
}

type EndEvent = Extract<ShellEvent, { type: 'ended' }>;

const hasNoTests = ({ stage, failure, tests }: EndEvent): boolean =>
  stage === 'test' && (failure === null ? tests?.passed === 0 : failure.exitCode === noTestsExitCode);

function toCheck(name: string, event: EndEvent): Check {
  const { stage, failure, durationMs, tests } = event;
  const skips = tests?.skipped ? `, ${pluralize(tests.skipped, 'test')} skipped` : '';
  const durationText = `(${formatElapsed(durationMs)}${skips})`;
  if (hasNoTests(event)) return { name: stage, ...warningFinding(`${name} ran no test ${durationText}`) };
  if (failure === null) return { name: stage, ...goodFinding(`${name} ${durationText}`) };
  // The verdict says whether the failure of an install or of a step of CI matters.
  const toFinding = stage === 'install' || stage === 'check' ? warningFinding : badFinding;
  const errorLine = (stage === 'install' ? failure.summary.errors[0] : undefined) ?? findErrorLine(failure.tail);
  const quote = errorLine === undefined ? '' : `: ${sanitizeLine(oneLine(errorLine, 200))}`;
  return { name: stage, ...toFinding(`${name} ${failure.exitDescription} ${durationText}${quote}`) };
}

function nameTestFault(verdict: Verdict | null): 'skipped' | 'missing' | 'broken' {
  if (verdict?.problem?.code === 'no-tests' && verdict.checks.some(({ skippedCount }) => skippedCount))
    return 'skipped';
  const lacksTests = verdict?.problem === null && verdict.checks.every(({ result }) => result === 'passed');
  return lacksTests ? 'missing' : 'broken';
}
