import { existsSync } from 'node:fs';
import { PriceList } from '../../agents/executors/api-proxy/prices.ts';
import {
  type ChosenAgents,
  chooseAgents,
  chooseReviewer,
  type ExecutorChoiceFailure,
  formatExecutor,
  type Reviewer,
} from '../../agents/executors/choose.ts';
import {
  readCatalogue,
  resolveSpecialists,
  type SpecialistCatalogue,
  specialistWarningsOf,
} from '../../agents/specialists/catalogue.ts';
import { readPersonalConfig } from '../../agents/specialists/personal.ts';
import { formatSpecialistProblem } from '../../agents/specialists/specialist.ts';
import { formatCliNames } from '../../base/agents/profiles.ts';
import { sanitizeLine, sanitizeName } from '../../base/console-text.ts';
import { CliError } from '../../base/exit.ts';
import { clip } from '../../base/lines.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { isDeviceSpecialty } from '../../base/systems/devices.ts';
import { findClosestWord } from '../../base/text/closest-word.ts';
import { configSetCommand } from '../../base/user-input/config-command.ts';
import { forgeAddress } from '../../forge/http/address.ts';
import { tokenFromEnv } from '../../peer/control/http/token.ts';
import type { Log } from '../../peer/driver.ts';
import { toMultiaddr } from '../../peer/home/address.ts';
import { type Config, locateSetting } from '../../peer/home/config.ts';
import { HomeError } from '../../peer/home/errors.ts';
import type { Home } from '../../peer/home/home.ts';
import { readIdentity } from '../../peer/home/identity.ts';
import { loadMesh } from '../../peer/home/mesh.ts';
import { readSavedName } from '../../peer/home/name.ts';
import { isDialable } from '../../peer/network/address.ts';
import { formatProblem as problemLine, withoutSandboxHint } from '../../peer/problems.ts';
import { indexSpecialists } from '../../protocol/mesh/shared-settings.ts';
import { anyPublicHost } from '../../sandbox/network/allow-list.ts';
import { openPermittedSandboxes } from '../../sandbox/open-permitted.ts';
import { explainRefusedLogin, type SandboxFactory } from '../../sandbox/sandbox.ts';
import { loadOtherPcs } from '../settings/records.ts';
import { loadNormalizedConfig } from '../startup/config.ts';
import type { Offer } from '../startup/offer.ts';
import { resolveStartOptions, type StartFlags, type StartOptions } from '../startup/start-options.ts';
import { findCommandProblem } from '../startup/validate-command.ts';
import { requireWebhookSecret } from '../watching/webhooks.ts';
import { checkDevices } from './device-checks.ts';
import { badFinding, type Check, type Finding, goodFinding, skippedFinding, warningFinding } from './finding.ts';
import { lostSandboxFailure } from './lost-sandbox.ts';

export interface StartReport {
  readonly checks: readonly Check[];
  readonly hasSandbox: boolean;
  /** The resolved options and the agents, sandbox and specialists that the peer starts with. Null if a check failed. */
  readonly startup: { readonly config: Config; readonly options: StartOptions; readonly offer: Offer } | null;
}

interface CheckContext {
  readonly context: Pick<ProcessContext, 'env' | 'cwd'>;
  readonly home: Home;
  readonly flags: StartFlags;
  /** True for `peer run`, which runs a task on this PC without a mesh. */
  readonly isAlone: boolean;
  readonly log: Log;
}

interface ResolvedContext extends CheckContext {
  readonly config: Config;
  readonly options: StartOptions;
  readonly prices: PriceList;
}

/** A check's findings, plus whatever the check loaded or computed for the peer's startup. */
type CheckResult<T> = readonly [findings: readonly Finding[], value: T];

/** Runs one check, records its findings and returns its value. Returns null if the check throws a user-facing error. */
type RunCheck = <T>(name: string, check: () => Promise<CheckResult<T>>) => Promise<T | null>;

/**
 * Checks everything that a peer needs to start, without side effects. Shared by `peer doctor`, `peer start --check` and
 * `peer start`, so their results agree.
 */
export async function checkStart(checkContext: CheckContext): Promise<StartReport> {
  const checks: Check[] = [];
  const runCheck: RunCheck = async (name, check) => {
    const [findings, value] = await check().catch(errorToResult);
    checks.push(...findings.map((finding) => ({ name, ...finding })));
    return value;
  };
  const resolvedContext = await resolveOptions(checkContext, runCheck);
  const offer = resolvedContext && (await checkOffer(resolvedContext, runCheck));
  if (resolvedContext === null) {
    const finding = skippedFinding(`${checks.find(({ state }) => state === 'bad')?.name}`);
    const skippedChecks = ['executor', 'sandbox'].filter((name) => checks.every((check) => check.name !== name));
    checks.push(...skippedChecks.map((name) => ({ name, ...finding })));
  }
  // Run these checks even if the options are invalid, so the user sees all problems at once.
  const catalogue = await runCheck('specialists', () =>
    checkSpecialists(checkContext, resolvedContext?.options.specialties ?? []),
  );
  await runCheck('identity', () => checkIdentity(checkContext));
  await runCheck('mesh', () => checkMesh(checkContext));
  await runCheck(forgeAddress(checkContext.context.env).name, () => checkForgeUrls(checkContext));
  if (resolvedContext !== null) await runCheck('secrets', () => checkServerSecrets(resolvedContext));
  const hasPassed = checks.every(({ state }) => state !== 'bad');
  const hasSandbox = offer !== null && offer.sandboxes.name !== null;
  if (!hasPassed || resolvedContext === null || offer === null || catalogue === null)
    return { checks, hasSandbox, startup: null };
  const { config, options } = resolvedContext;
  return { checks, hasSandbox, startup: { config, options, offer: { ...offer, catalogue } } };
}

async function resolveOptions(checkContext: CheckContext, runCheck: RunCheck): Promise<ResolvedContext | null> {
  const config = await runCheck('config.json', () => checkConfig(checkContext));
  const options = config && (await runCheck('executor', () => checkOptions(checkContext, config)));
  if (config === null || options === null) return null;
  const prices = new PriceList(options.modelPrices, (model) =>
    checkContext.log('warn', 'unknown-price', {
      reason: `the cost of ${model} is an estimate: set its price with \`${configSetCommand(`modelPrices.${model}`, '{"input": 2, "output": 10}')}\`, in US dollars per million tokens`,
    }),
  );
  return { ...checkContext, config, options, prices };
}

/**
 * Checks this PC's addresses, agents, reviewer and sandbox. Returns what the PC can offer to the mesh, or null if a
 * check throws.
 */
async function checkOffer(
  resolvedContext: ResolvedContext,
  runCheck: RunCheck,
): Promise<Omit<Offer, 'catalogue'> | null> {
  await runCheck('addresses', () => checkAddresses(resolvedContext));
  const agentChoice = await runCheck('executor', () => checkAgents(resolvedContext));
  const reviewerChoice = await runCheck('review', () => checkReviewer(resolvedContext));
  const sandboxSetup = await runCheck('sandbox', () => checkSandbox(resolvedContext));
  await runCheck('devices', async () => [await checkDevices(resolvedContext.options), null]);
  if (agentChoice === null || sandboxSetup === null) return null;
  await runCheck('sandbox', async () => [findRefusedLogins(agentChoice, sandboxSetup.sandboxes), null]);
  if (sandboxSetup.problems.length === 0) return { agentChoice, reviewerChoice, ...sandboxSetup };
  // A PC without an agent, which only polls and stores tasks, loses nothing.
  if ('reason' in agentChoice) return { agentChoice, reviewerChoice: null, ...sandboxSetup, problems: [] };
  return { agentChoice: lostSandboxFailure, reviewerChoice: null, ...sandboxSetup };
}

/** Converts user-facing errors into findings. Rethrows any other error, because it is a bug. */
function errorToResult(error: unknown): CheckResult<null> {
  if (error instanceof HomeError) return [error.problems.map(badFinding), null];
  if (error instanceof CliError) return [[badFinding(error.message)], null];
  throw error;
}

async function checkConfig({ context, home }: CheckContext): Promise<CheckResult<Config>> {
  const warnings: Finding[] = [];
  const config = await loadNormalizedConfig(context.env, home, (reason) => void warnings.push(warningFinding(reason)));
  const names = Object.keys(config);
  const { missingItems } = await readPersonalConfig(config.personal ?? [], context.env, '');
  if (missingItems.length > 0)
    warnings.push(
      warningFinding(
        `"personal" lists ${missingItems.join(', ')}, which your configuration of ${formatCliNames('and')} does not have`,
      ),
    );
  return [warnings.length > 0 ? warnings : [goodFinding(names.join(', ') || 'empty: the defaults apply')], config];
}

const checkOptions = async ({ home, flags }: CheckContext, config: Config): Promise<CheckResult<StartOptions>> => [
  [],
  resolveStartOptions(flags, config, await readSavedName(home)),
];

/** Validates the listen and peer addresses. This is separate from option parsing because it needs libp2p. */
async function checkAddresses({ home, flags, config }: ResolvedContext): Promise<CheckResult<null>> {
  const findings: Finding[] = [];
  const isInvalid = (address: string): boolean => !isDialable(toMultiaddr(address));
  const reportInvalid = (location: string, invalidAddress: string): void =>
    void findings.push(
      badFinding(
        `${location} '${clip(sanitizeLine(invalidAddress), 60)}' is not valid: expected an address such as 192.168.1.10:4001`,
      ),
    );
  for (const flag of ['listen', 'peer'] as const)
    for (const invalidAddress of (flags[flag] ?? []).filter(isInvalid)) reportInvalid(`--${flag}`, invalidAddress);
  for (const name of ['listen', 'peers'] as const) {
    for (const [index, address] of (config[name] ?? []).entries())
      if (isInvalid(address)) reportInvalid(`${await locateSetting(home, [name, index])}: "${name}":`, address);
  }
  return [findings, null];
}

async function checkAgents(
  resolvedContext: ResolvedContext,
): Promise<CheckResult<ChosenAgents | ExecutorChoiceFailure>> {
  const { context, home, flags, config, options, prices, isAlone } = resolvedContext;
  const { env } = context;
  const startedBy = isAlone ? 'peer run' : 'peer start';
  const agentChoice = await chooseAgents(options.executors, {
    command: options.command,
    personal: options.personal,
    env,
    prices,
    startCommand: startedBy,
    isUnattended: flags.isUnattended === true,
  });
  if ('reason' in agentChoice && agentChoice.isFatal) {
    if (options.executors.includes('auto')) return [[badFinding(agentChoice.reason)], agentChoice];
    const setting = config.executors === undefined ? 'executor' : 'executors';
    const isFromFlag = flags.executor !== undefined;
    const fix = isFromFlag ? 'start with --executor auto' : `remove "${setting}"`;
    const location = isFromFlag ? '' : `${await locateSetting(home, [setting])}: `;
    return [[badFinding(`${location}${agentChoice.reason}; or ${fix}`)], agentChoice];
  }
  const isFromFlag = flags.command !== undefined;
  const problem = await findCommandProblem(options, isFromFlag ? context.cwd : home.folder);
  if (problem !== null) {
    const location = isFromFlag ? '--command' : `${await locateSetting(home, ['command'])}: "command"`;
    return [[badFinding(`${location}: ${problem}`)], agentChoice];
  }
  if (!('reason' in agentChoice)) {
    const agentFindings = agentChoice.agents.map((agent) =>
      goodFinding(`${formatExecutor(agent)} (${agent.choiceReason})${agent.paidBy ? `, paid by ${agent.paidBy}` : ''}`),
    );
    const warnings = [
      ...agentChoice.agents.flatMap(({ warning }) => warning ?? []),
      ...agentChoice.unavailable.map(({ reason }) => reason),
    ];
    return [[...agentFindings, ...warnings.map((text) => warningFinding(text))], agentChoice];
  }
  if (isAlone) return [[badFinding(`this PC has no agent to run: ${agentChoice.fixes.join(', or ')}`)], agentChoice];
  return [[warningFinding(`this PC takes no work: ${agentChoice.reason}`)], agentChoice];
}

async function checkReviewer({ context, options, prices }: ResolvedContext): Promise<CheckResult<Reviewer | null>> {
  const { reviewer: name, executors, command } = options;
  if (name === null) return [[], null];
  const selection = await chooseReviewer(name, executors, { command, env: context.env, prices });
  return [
    [
      'reason' in selection
        ? warningFinding(`other PCs review the changes made here, if they can: ${selection.reason}`)
        : goodFinding(`by ${selection.name}`),
    ],
    selection,
  ];
}

/** Otherwise the user would learn of it only from a task, after its setup. */
export function findRefusedLogins(
  agentChoice: ChosenAgents | ExecutorChoiceFailure,
  { name, isInPlace }: SandboxFactory,
): readonly Finding[] {
  if ('reason' in agentChoice || name === null || isInPlace !== true) return [];
  return agentChoice.agents.flatMap(({ executor, storedLogin }) =>
    storedLogin
      ? [warningFinding(`${executor.name} cannot work on tasks: ${explainRefusedLogin(name, storedLogin).message}`)]
      : [],
  );
}

const publicHostsWarning =
  'allowHosts has "*", so an agent can send to any public host: your code, lent files, the values of passEnv, the files in allowPaths, and any credentials that it can read';

async function checkSandbox(
  resolvedContext: ResolvedContext,
): Promise<CheckResult<Pick<Offer, 'sandboxes' | 'sandboxWarning' | 'problems'>>> {
  const { context, home, flags, options, isAlone } = resolvedContext;
  const { sandbox: mode, allowHosts } = options;
  const sandboxResult = await openPermittedSandboxes(options, home.folder, context.env);
  const { sandboxes } = sandboxResult;
  if (sandboxResult.type === 'sandbox') {
    const { weakness = null } = sandboxResult;
    return [
      [
        weakness === null ? goodFinding(sandboxes.name ?? '') : warningFinding(weakness),
        ...(allowHosts.includes(anyPublicHost) ? [warningFinding(publicHostsWarning)] : []),
      ],
      { sandboxes, sandboxWarning: weakness, problems: [] },
    ];
  }
  if (mode === null || (mode === 'auto' && existsSync(home.sandboxMarker))) {
    const problem = { type: 'sandbox-gone', reason: sandboxResult.reason } as const;
    const finding = isAlone
      ? badFinding(`no agent starts without a sandbox: ${sandboxResult.reason}. ${withoutSandboxHint}`)
      : warningFinding(problemLine(problem));
    return [[finding], { sandboxes, sandboxWarning: null, problems: [problem] }];
  }
  const sandboxWarning = `agents can read all your files: ${sandboxResult.reason}`;
  const unsandboxed = { sandboxes, sandboxWarning, problems: [] };
  if (mode !== 'require') return [[warningFinding(sandboxWarning)], unsandboxed];
  const isFromFlag = flags.sandbox !== undefined;
  const text = isFromFlag
    ? `no sandbox: ${sandboxResult.reason}; or start with --sandbox auto`
    : `${await locateSetting(home, ['sandbox'])}: "sandbox" requires one: ${sandboxResult.reason}`;
  return [[badFinding(text)], unsandboxed];
}

/**
 * Checks the specialist definition files. A malformed file is an error, because skipping it could run an agent with the
 * wrong prompt or too many tools.
 */
async function checkSpecialists(
  { context, home }: CheckContext,
  specialties: readonly string[],
): Promise<CheckResult<SpecialistCatalogue>> {
  const catalogue = await readCatalogue(home.folder);
  const customCount = catalogue.specialists.filter(({ origin }) => origin === 'home').length;
  const borrowed = indexSpecialists(await loadOtherPcs(context.env));
  const unshared = specialties.filter((name) => !borrowed.has(name));
  const missingWarning = missingSpecialistWarning(unshared, catalogue);
  const findings = [
    goodFinding(`${catalogue.specialists.length - customCount} built in, ${customCount} of your own`),
    ...catalogue.problems.map((problem) => badFinding(`${formatSpecialistProblem(problem)}: fix or remove it`)),
    // Put this warning before the other warnings: startup logs only the first few.
    ...(missingWarning === null ? [] : [warningFinding(missingWarning)]),
    ...specialistWarningsOf(catalogue).map((warning) => warningFinding(formatSpecialistProblem(warning))),
  ];
  return [findings, catalogue];
}

async function checkMesh({ context, home }: CheckContext): Promise<CheckResult<null>> {
  const credentials = await loadMesh(home, context.env);
  const noMeshText = 'none yet: create a mesh with `peer init`, or join one with `peer join CODE`';
  return [[credentials === null ? warningFinding(noMeshText) : goodFinding(sanitizeName(credentials.name))], null];
}

async function checkIdentity({ home }: CheckContext): Promise<CheckResult<null>> {
  const storedIdentity = await readIdentity(home);
  return [[goodFinding(storedIdentity?.peer ?? 'none yet: the first `peer start` creates one')], null];
}

async function checkForgeUrls({ context }: CheckContext): Promise<CheckResult<null>> {
  const isInvalid = (url = ''): boolean => url !== '' && !(URL.canParse(url) && /^https?:/i.test(url));
  const invalidVariables = (['GITHUB_API_URL', 'GITHUB_SERVER_URL', 'GITEA_SERVER_URL'] as const).filter((name) =>
    isInvalid(context.env[name]),
  );
  const findings = invalidVariables.map((name) =>
    badFinding(`${name} is not a URL such as https://github.example.org`),
  );
  if (context.env.GITEA_TOKEN && !context.env.GITEA_SERVER_URL)
    findings.push(warningFinding('GITEA_TOKEN is not used, because GITEA_SERVER_URL is not set'));
  return [findings, null];
}

/** Validates the HTTP API token and the webhook secret, if those ports are enabled. */
async function checkServerSecrets({ context, options }: ResolvedContext): Promise<CheckResult<null>> {
  if (options.http !== null) tokenFromEnv(context.env);
  if (options.webhook !== null) requireWebhookSecret(context);
  return [[], null];
}

/**
 * Returns a warning about specialties that have no matching specialist, or null if all match. A missing specialist is
 * not an error, because a repository may define it.
 */
export function missingSpecialistWarning(
  specialties: readonly string[],
  { specialists }: SpecialistCatalogue,
): string | null {
  const specialistsByName = resolveSpecialists(specialists);
  const unmatchedSpecialties = specialties.filter((name) => !specialistsByName.has(name) && !isDeviceSpecialty(name));
  if (unmatchedSpecialties.length === 0) return null;
  const suggestions = unmatchedSpecialties.flatMap(
    (name) => findClosestWord(name, [...specialistsByName.keys()]) ?? [],
  );
  const didYouMean = suggestions.length === 0 ? '' : ` (did you mean ${suggestions.join(', ')}?)`;
  return `none for ${unmatchedSpecialties.join(', ')}${didYouMean}: its tasks get the instructions of \`general\`; \`peer agents\` lists all specialists`;
}
