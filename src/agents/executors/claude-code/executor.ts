import { randomUUID } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { claudeCodeProfile } from '../../../base/agents/profiles.ts';
import { handoverModelOf, wantedModelOf } from '../../../protocol/task/wanted-model.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import { formatUsd } from '../../../protocol/values/money.ts';
import { createStderrTail, runWithTimeLimits } from '../../../sandbox/limits/time-limits.ts';
import { openInputPipe } from '../../../sandbox/processes/input-pipe.ts';
import type { SandboxNeeds } from '../../../sandbox/sandbox.ts';
import { priceCorrectionFactor } from '../api-proxy/cli-usage-report.ts';
import { PriceList } from '../api-proxy/prices.ts';
import type { RefusalTracker } from '../api-proxy/refusals.ts';
import { type MeteredProxy, runMeteredAnthropic } from '../api-proxy/run-metered.ts';
import { type DrivableAgent, driveAgent, type LaunchOutcome } from '../cli/driver.ts';
import { type AgentExecutable, findAgentExecutable } from '../cli/executable.ts';
import { withJsonLines } from '../cli/json-lines.ts';
import { declineRun, meshLogEvent } from '../cli/output.ts';
import { ProbeCache } from '../cli/probe-cache.ts';
import { absentProxy, probeLaunch } from '../cli/probe-launch.ts';
import { takeUntestedVersionWarnings, unsupportedVersionReason } from '../cli/version.ts';
import {
  costLimitOf,
  type Executor,
  type ExecutorContext,
  type ExecutorEvent,
  type ExecutorOutcome,
  failedOutcome,
  hasLoginSandbox,
  type LaunchContext,
  type ProbeResult,
  type UnusableReason,
  type Usability,
} from '../executor.ts';
import { minContextTokens } from '../model-server.ts';
import { findSystemMessageError, formatSelfHostedModel, isFreeModel, mayBeClaude } from '../self-hosted-model.ts';
import { sandboxLogin } from './access.ts';
import { ClaudeCapabilityProbe, type CliCapabilities, claudeCode, parseUnknownOption } from './capabilities.ts';
import {
  buildClaudeCommand,
  type ClaudeCommand,
  type ClaudeLaunchOptions,
  cliBudgetOf,
  formatUserMessage,
  supportsStreamingInput,
} from './command.ts';
import { describeClaudeLogin, describeClaudePayer, findUnusedTokenWarning, resolveClaudeLogin } from './login.ts';
import { answerPermissionRequest } from './login-sandbox/permissions.ts';
import { probeLoginFolder } from './login-sandbox/probe.ts';
import { chooseClaudeModel, defaultModelFor, findGatewayModelWarning, resolveAlias } from './model.ts';
import { toClaudeOutcome } from './outcome.ts';
import { SubagentCalls } from './output/subagent-calls.ts';
import { ClaudeTranscript } from './output/transcript.ts';
import { attributionOf, repositorySettingsPath, withUserPreferences } from './preferences.ts';
import { findClaudeSessionId } from './session.ts';
import { anthropicUrl, type ClaudeCodeSettings, type ClaudeLogin, isBilled } from './settings.ts';

type OnEvent = (event: ExecutorEvent) => void;

const uncoveredSettingsText =
  "Claude Code runs without the repository's instructions, skills and settings, because `.claude` or `.git` is not a folder of the clone";
const displacedHooksText =
  "the repository's hooks have not run, because your organization's settings for Claude Code replace this PC's";
const replacedSettingsPrompt =
  'Your last command has replaced `.git`, `.claude` or a folder above it, so you were restarted. That command may not have finished. Go on with your task.';

/** The Claude Code installation found on this PC. */
interface InstalledCli {
  readonly executable: AgentExecutable;
  readonly capabilities: CliCapabilities;
  readonly login: ClaudeLogin;
}

/** State shared by all launches of the CLI within one run. */
interface RunState extends InstalledCli {
  /** The API proxy and its cost meter. Null with a subscription plan, because the CLI then calls the API directly. */
  readonly metering: (MeteredProxy & { readonly refusals: RefusalTracker }) | null;
  readonly subagentCalls: SubagentCalls;
  readonly context: ExecutorContext;
  readonly onEvent: OnEvent;
  readonly onAnswer: () => void;
}

/**
 * Runs the Claude Code CLI headless. The CLI never gets the API key: it calls the API through the peer's API proxy.
 * With a subscription plan, the CLI uses its own login and bypasses the peer.
 */
export class ClaudeCodeExecutor implements Executor {
  readonly name = claudeCodeProfile.name;
  readonly sessionFormat = 'claude-code';
  readonly coAuthor = claudeCodeProfile.coAuthor;
  readonly #settings: ClaudeCodeSettings;
  readonly #prices: PriceList;
  readonly #capabilityProbe: ClaudeCapabilityProbe;
  readonly #loginFolderCache = new ProbeCache((file) => probeLoginFolder(file, this.#settings.userCli));
  readonly #warnedVersions = new Set<string>();
  /** The most recently detected login. */
  #login: ClaudeLogin;

  constructor(settings: ClaudeCodeSettings, prices = new PriceList()) {
    this.#settings = settings;
    this.#prices = prices;
    this.#capabilityProbe = new ClaudeCapabilityProbe(settings.userCli);
    this.#login = settings.login;
  }

  readonly isCoAuthorsModel = (model: string | null): boolean =>
    mayBeClaude(resolveAlias(chooseClaudeModel({ model }, this.#settings, this.#login), this.#settings));

  readonly readAttribution: Executor['readAttribution'] = async (readFile) =>
    attributionOf(withUserPreferences(await readFile(repositorySettingsPath), this.#settings.userCli.configDir));

  get selfHostedModel() {
    return this.#settings.selfHostedModel;
  }

  get defaultModel(): string {
    return defaultModelFor(this.#login, this.#settings);
  }

  get isPrepaid(): boolean {
    return !isBilled(this.#login) || isFreeModel(this.#settings.selfHostedModel, this.#prices);
  }

  async checkUsability(): Promise<Usability> {
    const cli = await this.#detectCli(true);
    if ('problem' in cli) return { isUsable: false, ...cli };
    const { selfHostedModel } = this.#settings;
    const loginDescription =
      selfHostedModel === null ? describeClaudeLogin(cli.login) : `with ${formatSelfHostedModel(selfHostedModel)}`;
    const warning = selfHostedModel === null && findUnusedTokenWarning(cli.login, this.#settings.userCli);
    return {
      isUsable: true,
      ...(warning && { warning }),
      ...(cli.login.type === 'plan' && { storedLogin: sandboxLogin.names }),
      description: `Claude Code ${cli.capabilities.version}, ${loginDescription}`,
      ...(selfHostedModel === null && { paidBy: describeClaudePayer(cli.login, this.#settings.userCli) }),
    };
  }

  async probe(context: LaunchContext): Promise<ProbeResult> {
    const cli = await this.#detectCliFor(context);
    if ('problem' in cli) return cli;
    const { executable, capabilities, login } = cli;
    const settings = this.#settings;
    const model = chooseClaudeModel(context.specialist, settings, login);
    const proxy = isBilled(login) ? absentProxy : null;
    const { command, sandboxNeeds, cleanup } = await buildClaudeCommand(
      context,
      {
        file: executable.file,
        supports: capabilities.supports,
        settings,
        proxy,
        model,
        isFree: false,
        contextTokens: null,
      },
      { id: randomUUID(), isResumed: false, text: '' },
    );
    const needs = withExecutable(sandboxNeeds, executable);
    const statusCommand = { ...command, args: ['auth', 'status', '--text'] };
    const failure = await probeLaunch(claudeCode, context, statusCommand, needs).finally(cleanup);
    const warning = findGatewayModelWarning(model, settings);
    const effort = context.specialist.effort ?? null;
    return failure ?? { model: resolveAlias(model, settings), effort, ...(warning && { warning }) };
  }

  async run(context: ExecutorContext, onEvent: OnEvent): Promise<ExecutorOutcome> {
    if (context.signal.aborted) return { type: 'interrupted' };
    const cli = await this.#detectCliFor(context);
    if ('problem' in cli) return declineRun(cli, onEvent);
    for (const text of takeUntestedVersionWarnings(claudeCode, cli.capabilities.version, this.#warnedVersions))
      onEvent(meshLogEvent(text));
    const subagentCalls = new SubagentCalls(context.limits.turns);
    const runAgent = (metering: RunState['metering'], meteredContext: ExecutorContext): Promise<ExecutorOutcome> => {
      const agent: DrivableAgent = {
        name: claudeCode.name,
        findSavedSessionId: () => findClaudeSessionId(context.sessionDir),
        launch: ({ resumedId, text }, limitedContext, onLaunchEvent, onAnswer) =>
          this.#launch(
            { ...cli, metering, subagentCalls, context: limitedContext, onEvent: onLaunchEvent, onAnswer },
            { id: resumedId ?? randomUUID(), isResumed: resumedId !== null, text },
          ),
      };
      return driveAgent(agent, meteredContext, onEvent);
    };
    const { login } = cli;
    if (!isBilled(login)) return runAgent(null, context);
    const { selfHostedModel, baseUrl, headers } = this.#settings;
    const apiOptions = {
      login: { ...login, headers },
      baseUrl: baseUrl ?? anthropicUrl,
      selfHostedModel,
      ...(selfHostedModel !== null && { validateRequest: findSystemMessageError }),
    };
    const billing = { prices: this.#prices, isPrepaid: this.isPrepaid, expectsPriceCorrection: true };
    return runMeteredAnthropic({ ...apiOptions, ...billing, context, onEvent }, runAgent);
  }

  async #detectCliFor(context: LaunchContext): Promise<InstalledCli | UnusableReason> {
    const cli = await this.#detectCli(false);
    if ('problem' in cli || cli.login.type !== 'plan' || !hasLoginSandbox(context)) return cli;
    const support = await this.#loginFolderCache.get(cli.executable.file);
    return 'problem' in support ? support : cli;
  }

  async #detectCli(forceStatusCheck: boolean): Promise<InstalledCli | UnusableReason> {
    const executable = await findAgentExecutable(claudeCode, this.#settings);
    if ('problem' in executable) return executable;
    const capabilities = await this.#capabilityProbe.get(executable);
    if ('problem' in capabilities) return capabilities;
    const login = await resolveClaudeLogin(this.#settings, executable.file, forceStatusCheck);
    if ('problem' in login) return login;
    this.#login = login;
    return { executable, capabilities, login };
  }

  async #launch(runState: RunState, launch: ClaudeLaunchOptions): Promise<LaunchOutcome> {
    const { executable, capabilities, login, metering, subagentCalls, context, onEvent } = runState;
    const settings = this.#settings;
    const { selfHostedModel } = settings;
    const { limits, signal, confine, sandboxCwd } = context;
    const cli = {
      file: executable.file,
      supports: capabilities.supports,
      settings,
      proxy: metering?.proxy ?? null,
      model: chooseClaudeModel(context.specialist, settings, login, handoverModelOf(context.task.body, this.name)),
      isFree: metering !== null && this.isPrepaid,
      contextTokens:
        selfHostedModel === null ? null : (settings.contextTokens ?? metering?.contextTokens ?? minContextTokens),
    };
    // An earlier launch of this run may have spent the rest.
    if (cliBudgetOf(cli, limits) === 0) return failedOutcome("the agent's budget is spent");
    const { command, sandboxNeeds, cleanup, loginSandbox, approvedTools } = await buildClaudeCommand(
      context,
      cli,
      launch,
    );
    await using resources = new AsyncDisposableStack();
    resources.defer(cleanup);
    if (loginSandbox?.hasRepositorySettings === false) onEvent(meshLogEvent(uncoveredSettingsText));
    for (const name of loginSandbox?.malformedSettings ?? [])
      onEvent(meshLogEvent(`Claude Code runs without ${name}, which is malformed`));
    const stdinPipe = supportsStreamingInput(capabilities) ? await openStreamingInput(context, launch.text) : null;
    resources.defer(async () => stdinPipe?.close());
    const commandWithStdin = stdinPipe === null ? command : { ...command, stdin: stdinPipe.path };
    const transcript = new ClaudeTranscript(sandboxCwd, {
      isPlan: metering === null,
      prices: this.#prices,
      subagentCalls,
    });
    const stderrTail = createStderrTail();
    const launchAbort = new AbortController();
    // The CLI's own limit would also count the calls that the subscription covers.
    const budgetAbort = new AbortController();
    const budgetUsd = costLimitOf(limits);
    const exit = await runWithTimeLimits(
      withJsonLines(await confine(commandWithStdin, withExecutable(sandboxNeeds, executable))),
      limits,
      AbortSignal.any([
        signal,
        launchAbort.signal,
        budgetAbort.signal,
        ...(loginSandbox === null ? [] : [loginSandbox.replaced]),
      ]),
      (line, stream) => {
        for (const event of transcript.push(line, stream)) onEvent(event);
        if (stream === 'stderr') stderrTail.push(line);
        if (transcript.permissionRequest !== null)
          stdinPipe?.write(answerPermissionRequest(transcript.permissionRequest, approvedTools));
        if (transcript.isLoginRejected || subagentCalls.stopReason !== null) launchAbort.abort();
        if (transcript.planUsage?.isAboutToExceed(budgetUsd)) budgetAbort.abort();
        if (transcript.acknowledgedId !== null && stdinPipe?.acknowledge(transcript.acknowledgedId))
          transcript.turn.startAnswer();
        if (transcript.result !== null) stdinPipe?.end();
      },
      () => transcript.madeProgress,
    );
    if (loginSandbox?.hasHooks && transcript.hasAnswer && !transcript.hasRunHooks)
      onEvent(meshLogEvent(displacedHooksText));
    if (transcript.hasAnswer) runState.onAnswer();
    if (transcript.result !== null)
      metering?.meter.setCorrection(priceCorrectionFactor(transcript.result.modelUsage, this.#prices));
    if (signal.aborted) return { type: 'interrupted' };
    if (budgetAbort.signal.aborted) return failedOutcome(`extra usage has spent the budget of ${formatUsd(budgetUsd)}`);
    // Another attempt would only resume the conversation that goes in circles.
    if (subagentCalls.stopReason !== null) return { type: 'failed', reason: subagentCalls.stopReason, isFinal: true };
    if (exit.type === 'interrupted' && loginSandbox?.replaced.aborted)
      return { type: 'restart', text: replacedSettingsPrompt };
    const unknownOption = transcript.result === null ? parseUnknownOption(stderrTail.lines.join('\n')) : null;
    if (unknownOption !== null) {
      return this.#capabilityProbe.markUnsupported(unknownOption)
        ? this.#launch(runState, launch)
        : declineRun(
            unsupportedVersionReason(claudeCode, `Claude Code ${capabilities.version} has no option ${unknownOption}`),
            onEvent,
          );
    }
    const diagnostics = {
      transcript,
      stderrTail: stderrTail.lines,
      rateLimitResetsAt: metering?.refusals.resetsAt ?? null,
      isModelChosen: cli.model === wantedModelOf(context.task.body),
      hasProxyRefused: metering?.hasRefusedCall() === true,
    };
    return toClaudeOutcome({ exit, ...diagnostics, limits, login, now: wallMs(Date.now()) });
  }
}

const withExecutable = (needs: ClaudeCommand['sandboxNeeds'], executable: AgentExecutable): SandboxNeeds => ({
  ...needs,
  readablePaths: [...executable.readablePaths, ...(needs.readablePaths ?? [])],
  writablePaths: [],
});

/**
 * Opens a pipe for the CLI's stdin, writes the prompt to it, and forwards the notes that users send while the agent
 * works. Call `end` to close stdin when the first result arrives. The CLI answers the messages that it has already read
 * before it exits.
 */
async function openStreamingInput({ privateFolder, noteChannel }: ExecutorContext, prompt: string) {
  await mkdir(privateFolder, { recursive: true });
  const pipe = await openInputPipe(join(privateFolder, 'input'));
  const noteKeysByUuid = new Map<string, string>();
  const send = (message: string): string => {
    const uuid = randomUUID();
    pipe.write(formatUserMessage(uuid, message));
    return uuid;
  };
  send(prompt);
  const unsubscribe = noteChannel?.subscribe((note) => noteKeysByUuid.set(send(note.text), note.key));
  const end = (): void => {
    unsubscribe?.();
    pipe.end();
  };
  return {
    path: pipe.path,
    write: pipe.write,
    /** Returns false unless the echoed message is a note. */
    acknowledge: (uuid: string): boolean => {
      const key = noteKeysByUuid.get(uuid);
      if (key !== undefined) noteChannel?.acknowledge(key);
      return key !== undefined;
    },
    end,
    close: (): void => {
      unsubscribe?.();
      pipe.close();
    },
  };
}
