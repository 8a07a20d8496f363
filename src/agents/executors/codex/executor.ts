import { codexProfile } from '../../../base/agents/profiles.ts';
import { run as runProgram } from '../../../base/processes/run.ts';
import { handoverModelOf } from '../../../protocol/task/wanted-model.ts';
import { isClaudeModel } from '../../../protocol/values/attempt/model-family.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import { createStderrTail, runWithTimeLimits } from '../../../sandbox/limits/time-limits.ts';
import { PriceList } from '../api-proxy/prices.ts';
import { runMetered } from '../api-proxy/run-metered.ts';
import type { ApiProxy } from '../api-proxy/server.ts';
import { type DrivableAgent, driveAgent, type LaunchOptions, type LaunchOutcome } from '../cli/driver.ts';
import type { AgentExecutable } from '../cli/executable.ts';
import { withJsonLines } from '../cli/json-lines.ts';
import { declineRun, meshLogEvent, subscriptionUsageEvent } from '../cli/output.ts';
import { ProbeCache } from '../cli/probe-cache.ts';
import { absentProxy, probeLaunch } from '../cli/probe-launch.ts';
import { readSessionFile } from '../cli/session-files.ts';
import { takeUntestedVersionWarnings } from '../cli/version.ts';
import type {
  Executor,
  ExecutorContext,
  ExecutorEvent,
  ExecutorOutcome,
  LaunchContext,
  ProbeResult,
  UnusableReason,
  Usability,
} from '../executor.ts';
import { hasLoginSandbox, turnLimitOutcome } from '../executor.ts';
import { isFreeModel, type SelfHostedModel } from '../self-hosted-model.ts';
import { type CodexVersion, codex, probeCodexVersion } from './capabilities.ts';
import { buildCodexCommand } from './command.ts';
import { findCodex } from './executable.ts';
import { codexLoginNames, codexProxyAccess } from './login/access.ts';
import { placeholderKey, readUserConfig, resolveCodexLogin } from './login/login.ts';
import { probeEnvironments } from './login/login-sandbox.ts';
import { chooseModelConfig, limitEffort, type ModelConfig, toCodexModel } from './model.ts';
import { toCodexOutcome, toQuotaOutcome } from './outcome.ts';
import { CodexTranscript } from './output/transcript.ts';
import { ResponsesApi } from './responses-api.ts';
import { findCodexSession } from './session.ts';
import { SessionLog } from './session-log.ts';
import { type CodexLogin, type CodexSettings, canSearchWeb, describeCodexLogin } from './settings.ts';

type OnEvent = (event: ExecutorEvent) => void;

/** The Codex installation found on this PC, and its login. */
interface InstalledCli extends CodexVersion {
  readonly executable: AgentExecutable;
  readonly login: CodexLogin;
  readonly ownModel: ModelConfig;
}

/** State shared by all launches of the CLI within one run. */
interface RunState extends InstalledCli {
  /** The API proxy and its adapter for OpenAI's API. Null if the CLI calls the API directly with its stored login. */
  readonly metering: { readonly proxy: ApiProxy; readonly api: ResponsesApi } | null;
  readonly context: ExecutorContext;
  readonly onEvent: OnEvent;
  readonly onAnswer: () => void;
}

/**
 * Runs OpenAI's Codex CLI headless. The CLI never gets the API key: it calls the API through the peer's API proxy. With
 * a ChatGPT plan, the CLI uses its own login and bypasses the API proxy.
 */
export class CodexExecutor implements Executor {
  readonly name = codexProfile.name;
  readonly sessionFormat = 'codex';
  readonly coAuthor = codexProfile.coAuthor;
  /** True if runs cost nothing extra. `#detectCli` sets it from the login. */
  isPrepaid = false;
  selfHostedModel: SelfHostedModel | null = null;
  readonly #settings: CodexSettings;
  readonly #prices: PriceList;
  readonly #versionCache: ProbeCache<CodexVersion>;
  readonly #environmentsCache = new ProbeCache((file) => probeEnvironments(file, this.#settings.userCli));
  readonly #warnedVersions = new Set<string>();

  constructor(settings: CodexSettings, prices = new PriceList()) {
    this.#settings = settings;
    this.#prices = prices;
    this.#versionCache = new ProbeCache((file) => probeCodexVersion(file, settings.userCli));
  }

  async checkUsability(): Promise<Usability> {
    const cli = await this.#detectCli();
    if ('problem' in cli) return { isUsable: false, ...cli };
    const { version, login } = cli;
    const description = `Codex ${version}, ${describeCodexLogin(login)}`;
    if (login.type !== 'api-key')
      return { isUsable: true, description, paidBy: 'your ChatGPT subscription', storedLogin: codexLoginNames };
    const isFree = login.key === placeholderKey;
    return { isUsable: true, description, ...(!isFree && { paidBy: `${login.origin}, for each API call` }) };
  }

  async probe(context: LaunchContext): Promise<ProbeResult> {
    const cli = await this.#detectCliFor(context);
    if ('problem' in cli) return cli;
    const { executable, login } = cli;
    const modelConfig = await this.#configureModel(toCodexModel(context.specialist.model), context, cli);
    const proxyAccess = login.type === 'own' ? null : codexProxyAccess(absentProxy);
    const { command, sandboxNeeds } = await buildCodexCommand(
      context,
      {
        file: executable.file,
        hasSearchOption: cli.hasSearchOption,
        settings: this.#settings,
        proxyAccess,
        modelConfig,
      },
      { resumedId: null, text: '' },
    );
    // Both commands read the config.toml that a task would get.
    const args = login.type === 'own' ? ['login', 'status'] : ['features', 'list'];
    const needs = { ...sandboxNeeds, readablePaths: executable.readablePaths, writablePaths: [] };
    const { model = null, model_reasoning_effort: effort = null } = modelConfig;
    return (await probeLaunch(codex, context, { ...command, args }, needs)) ?? { model, effort };
  }

  async run(context: ExecutorContext, onEvent: OnEvent): Promise<ExecutorOutcome> {
    if (context.signal.aborted) return { type: 'interrupted' };
    const cli = await this.#detectCliFor(context);
    if ('problem' in cli) return declineRun(cli, onEvent);
    for (const warning of [
      ...takeUntestedVersionWarnings(codex, cli.version, this.#warnedVersions),
      ...specialistWarnings(context),
    ])
      onEvent(meshLogEvent(warning));
    const runAgent = (metering: RunState['metering']): Promise<ExecutorOutcome> => {
      const agent: DrivableAgent = {
        name: codex.name,
        backoffMs: this.#settings.backoffMs,
        findSavedSessionId: async () =>
          findCodexSession(context.sessionDir, await readSessionFile(context.sessionDir, 'id'))?.id ?? null,
        launch: (launch, limitedContext, onLaunchEvent, onAnswer) =>
          this.#launch({ ...cli, metering, context: limitedContext, onEvent: onLaunchEvent, onAnswer }, launch),
      };
      return driveAgent(agent, context, onEvent);
    };
    if (cli.login.type !== 'api-key') return runAgent(null);
    const { key, headers = {}, baseUrl = this.#settings.baseUrl } = cli.login;
    const api = new ResponsesApi();
    const apiOptions = {
      login: { type: 'auth-token', key, headers },
      baseUrl,
      selfHostedModel: this.selfHostedModel,
      dialect: api,
      onResponse: api.recordError,
    } as const;
    const billing = { prices: this.#prices, isPrepaid: this.isPrepaid, maxCalls: context.limits.turns };
    return runMetered({ ...apiOptions, ...billing, context, onEvent }, ({ proxy }) => runAgent({ proxy, api }));
  }

  async #detectCliFor(context: LaunchContext): Promise<InstalledCli | UnusableReason> {
    const cli = await this.#detectCli();
    if ('problem' in cli || cli.login.type !== 'own' || !hasLoginSandbox(context)) return cli;
    const support = await this.#environmentsCache.get(cli.executable.file);
    return 'problem' in support ? support : cli;
  }

  async #detectCli(): Promise<InstalledCli | UnusableReason> {
    const executable = await findCodex(this.#settings);
    if ('problem' in executable) return executable;
    const version = await this.#versionCache.get(executable.file);
    if ('problem' in version) return version;
    const config = await readUserConfig(this.#settings);
    if ('problem' in config) return config;
    const login = await resolveCodexLogin(this.#settings, config, executable.file);
    if ('problem' in login) return login;
    const { model: name, baseUrl: url } = login.type === 'api-key' ? login : {};
    // A local server counts as free only if it needs no key. A server that requires a key is probably a gateway to a
    // billed API.
    const needsNoKey = login.type === 'api-key' && login.key === placeholderKey;
    this.selfHostedModel = needsNoKey && name && url ? { name, url } : null;
    this.isPrepaid = login.type !== 'api-key' || isFreeModel(this.selfHostedModel, this.#prices);
    return { executable, login, ownModel: config.ownModel, ...version };
  }

  /** A handed-over conversation keeps its model, except on a self-hosted server, which has only its own. */
  async #chooseModel(context: ExecutorContext, cli: InstalledCli): Promise<ModelConfig> {
    const isSelfHosted = cli.login.type === 'api-key' && this.isPrepaid;
    const keptModel = isSelfHosted ? null : handoverModelOf(context.task.body, this.name);
    return this.#configureModel(keptModel ?? toCodexModel(context.specialist.model), context, cli);
  }

  /** The CLI passes any effort on to the API, also one that the model lacks. */
  async #configureModel(
    model: string | null,
    { specialist: { effort } }: LaunchContext,
    cli: InstalledCli,
  ): Promise<ModelConfig> {
    const config = chooseModelConfig(model, effort, cli.ownModel);
    if (effort === undefined || config.model === undefined) return config;
    const { home: cwd, env } = this.#settings.userCli;
    // Without `--bundled`, the CLI would use the login to download the list.
    const { stdout } = await runProgram(cli.executable.file, ['debug', 'models', '--bundled'], { cwd, env });
    return { ...config, model_reasoning_effort: limitEffort(effort, config.model, stdout) };
  }

  async #launch(runState: RunState, launch: LaunchOptions): Promise<LaunchOutcome> {
    const { executable, login, metering, context, onEvent } = runState;
    const { limits, signal, confine, sandboxCwd, sessionDir } = context;
    const resumedSession = launch.resumedId === null ? null : findCodexSession(sessionDir, launch.resumedId);
    let sessionLog = resumedSession === null ? null : SessionLog.resume(resumedSession.file, sessionDir);
    const hasWebSearch = login.type === 'api-key' && canSearchWeb(login, this.#settings);
    const proxyAccess = metering && codexProxyAccess(metering.proxy, hasWebSearch);
    const { command, sandboxNeeds, sandboxProblem } = await buildCodexCommand(
      context,
      {
        file: executable.file,
        hasSearchOption: runState.hasSearchOption,
        settings: this.#settings,
        proxyAccess,
        modelConfig: await this.#chooseModel(context, runState),
      },
      launch,
    );
    if (sandboxProblem !== null)
      onEvent(meshLogEvent(`Codex runs without its own sandbox, which does not work here: ${sandboxProblem}`));
    const transcript = new CodexTranscript(sandboxCwd);
    const stderrTail = createStderrTail();
    const abortController = new AbortController();
    const pollLogAndEnforceLimits = (): boolean => {
      const apiError = metering?.api.lastError ?? null;
      if (apiError !== null && toQuotaOutcome(apiError, wallMs(Date.now())) !== null) abortController.abort();
      // Keep looking for the session log: the CLI creates it shortly after a new conversation starts.
      const newSession = sessionLog === null ? findCodexSession(sessionDir) : null;
      sessionLog ??= newSession === null ? null : new SessionLog(newSession.file, sessionDir);
      if (sessionLog?.poll() !== true) return false;
      if (sessionLog.model !== null) onEvent({ type: 'model', name: sessionLog.model });
      if (metering === null) for (const event of usageEvents(sessionLog)) onEvent(event);
      if (metering === null && sessionLog.callCount > limits.turns) abortController.abort();
      return true;
    };
    const exit = await runWithTimeLimits(
      withJsonLines(
        await confine(command, { ...sandboxNeeds, readablePaths: executable.readablePaths, writablePaths: [] }),
      ),
      limits,
      AbortSignal.any([signal, abortController.signal]),
      (line, stream) => {
        for (const event of transcript.push(line, stream)) onEvent(event);
        if (stream === 'stderr') stderrTail.push(line);
      },
      () => transcript.madeProgress,
      pollLogAndEnforceLimits,
    );
    while (pollLogAndEnforceLimits());
    if (transcript.hasAnswer) runState.onAnswer();
    if (signal.aborted) return { type: 'interrupted' };
    if (metering === null && sessionLog !== null && sessionLog.callCount > limits.turns)
      return turnLimitOutcome(limits.turns);
    const apiError = metering?.api.lastError ?? null;
    const diagnostics = { transcript, sessionLog, apiError, stderrTail: stderrTail.lines };
    return toCodexOutcome({
      exit,
      ...diagnostics,
      limits,
      login,
      isResumed: launch.resumedId !== null,
      now: wallMs(Date.now()),
    });
  }
}

const usageEvents = ({ tokens: { input, output }, limitWindows }: SessionLog): readonly ExecutorEvent[] => [
  { type: 'usage', inputTokens: input, outputTokens: output, costUsd: null },
  ...[...limitWindows].flatMap(([family, windows]) =>
    windows.map(({ used_percent, resets_at, window_minutes: minutes }) =>
      subscriptionUsageEvent(used_percent, resets_at, { minutes, family }),
    ),
  ),
];

/** Returns warnings about the specialist's settings that Codex cannot honor. */
function specialistWarnings({ specialist: { model, tools, disallowedTools } }: ExecutorContext): readonly string[] {
  return [
    ...(isClaudeModel(model)
      ? [`Codex uses its own default model, because the specialist's ${model} is one of Claude's`]
      : []),
    ...((tools === null || tools.some((tool) => tool.startsWith('Bash'))) && !disallowedTools.includes('Bash')
      ? []
      : ['Codex always has its shell, although the specialist does not allow Bash']),
  ];
}
