import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { claudeIdentity } from '../../../git/commit/commit.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import { createStderrTail, runWithTimeLimits } from '../../../sandbox/limits/time-limits.ts';
import { openInputPipe } from '../../../sandbox/processes/input-pipe.ts';
import { priceCorrectionFactor } from '../api-proxy/cli-usage-report.ts';
import { type MeteredProxy, runMeteredMessages } from '../api-proxy/metered.ts';
import { PriceList } from '../api-proxy/prices.ts';
import type { RefusalTracker } from '../api-proxy/refusals.ts';
import { type DrivableAgent, driveAgent, type RunOutcome } from '../cli/driver.ts';
import { type AgentExecutable, findAgentExecutable } from '../cli/executable.ts';
import { declineRun, meshLogEvent } from '../cli/output.ts';
import { unsupportedVersion, untestedVersionWarnings } from '../cli/version.ts';
import type {
  Executor,
  ExecutorContext,
  ExecutorEvent,
  ExecutorOutcome,
  UnusableReason,
  Usability,
} from '../executor.ts';
import { fetchContextTokens, formatSelfHostedModel, isFreeModel, rejectSystemMessages } from '../self-hosted-model.ts';
import { ClaudeCapabilityProbe, type CliCapabilities, claudeCode, parseUnknownOption } from './capabilities.ts';
import { buildClaudeCommand, type ClaudeLaunchOptions, formatUserMessage, supportsStreamingInput } from './command.ts';
import { describeClaudeLogin, resolveClaudeLogin } from './login.ts';
import { toClaudeOutcome } from './outcome.ts';
import { findClaudeSessionId } from './session.ts';
import { type ClaudeCodeSettings, type ClaudeLogin, isBilled } from './settings.ts';
import { ClaudeTranscript } from './transcript.ts';

const anthropicUrl = 'https://api.anthropic.com';

type OnEvent = (event: ExecutorEvent) => void;

/** The Claude Code installation found on this PC. */
interface InstalledCli {
  readonly program: AgentExecutable;
  readonly capabilities: CliCapabilities;
  readonly login: ClaudeLogin;
}

/** State shared by all launches of the CLI within one run. */
interface RunState extends InstalledCli {
  /** The API proxy and its meter. Null with a subscription plan, where the CLI calls the API directly. */
  readonly metered: (MeteredProxy & { readonly refusals: RefusalTracker }) | null;
  readonly context: ExecutorContext;
  readonly onEvent: OnEvent;
}

/**
 * Runs the Claude Code CLI headless. The CLI never gets the API key: it calls the API through the peer's API proxy.
 * With a subscription plan, the CLI uses its own login and bypasses the peer.
 */
export class ClaudeCodeExecutor implements Executor {
  readonly name = 'claude-code';
  readonly session = 'claude-code';
  readonly coAuthor = claudeIdentity;
  readonly #settings: ClaudeCodeSettings;
  readonly #prices: PriceList;
  readonly #capabilityProbe: ClaudeCapabilityProbe;
  readonly #warnedVersions = new Set<string>();
  /** The most recently detected login. */
  #login: ClaudeLogin;

  constructor(settings: ClaudeCodeSettings, prices = new PriceList()) {
    this.#settings = settings;
    this.#prices = prices;
    this.#capabilityProbe = new ClaudeCapabilityProbe(settings.own);
    this.#login = settings.login;
  }

  get isPrepaid(): boolean {
    return !isBilled(this.#login) || isFreeModel(this.#settings.ownModel, this.#prices);
  }

  async usable(): Promise<Usability> {
    const cli = await this.#detectCli(true);
    if ('problem' in cli) return { usable: false, ...cli };
    const { ownModel } = this.#settings;
    const loginDescription =
      ownModel === null ? describeClaudeLogin(cli.login) : `with ${formatSelfHostedModel(ownModel)}`;
    return { usable: true, about: `Claude Code ${cli.capabilities.version}, ${loginDescription}` };
  }

  async run(context: ExecutorContext, onEvent: OnEvent): Promise<ExecutorOutcome> {
    if (context.signal.aborted) return { type: 'interrupted' };
    const cli = await this.#detectCli(false);
    if ('problem' in cli) return declineRun(cli, onEvent);
    for (const text of untestedVersionWarnings(claudeCode, cli.capabilities.version, this.#warnedVersions))
      onEvent(meshLogEvent(text));
    const driveWith = (metered: RunState['metered'], meteredContext: ExecutorContext): Promise<ExecutorOutcome> => {
      const agent: DrivableAgent = {
        name: claudeCode.name,
        savedSession: () => findClaudeSessionId(context.sessionDir),
        start: ({ resumedId, text }, limitedContext) =>
          this.#launch(
            { ...cli, metered, context: limitedContext, onEvent },
            { id: resumedId ?? randomUUID(), isResumed: resumedId !== null, text },
          ),
      };
      return driveAgent(agent, meteredContext, onEvent);
    };
    const { login } = cli;
    if (!isBilled(login)) return driveWith(null, context);
    const { ownModel, baseUrl, headers } = this.#settings;
    const api = {
      login: { ...login, headers },
      baseUrl: baseUrl ?? anthropicUrl,
      ownModel,
      ...(ownModel !== null && { objectionTo: rejectSystemMessages }),
    };
    const billing = { prices: this.#prices, isPrepaid: this.isPrepaid, settlesLater: true };
    return runMeteredMessages({ ...api, ...billing, context, onEvent }, driveWith);
  }

  async #detectCli(isFirstCheck: boolean): Promise<InstalledCli | UnusableReason> {
    const program = await findAgentExecutable(claudeCode, this.#settings);
    if ('problem' in program) return program;
    const capabilities = await this.#capabilityProbe.get(program);
    if ('problem' in capabilities) return capabilities;
    const login = await resolveClaudeLogin(this.#settings, program.file, isFirstCheck);
    if ('problem' in login) return login;
    this.#login = login;
    return { program, capabilities, login };
  }

  async #launch(run: RunState, launch: ClaudeLaunchOptions): Promise<RunOutcome> {
    const { program, capabilities, login, metered, context, onEvent } = run;
    const settings = this.#settings;
    const { ownModel } = settings;
    const { limits, signal, confine, sandboxCwd } = context;
    const cli = {
      file: program.file,
      supports: capabilities.supports,
      settings,
      proxy: metered?.proxy ?? null,
      isFree: metered !== null && this.isPrepaid,
      contextTokens: ownModel === null ? null : (settings.contextTokens ?? (await fetchContextTokens(ownModel))),
    };
    const { command, needs, cleanup } = await buildClaudeCommand(context, cli, launch);
    const input = supportsStreamingInput(capabilities) ? await openStreamingInput(context, launch.text) : null;
    const commandWithStdin = input === null ? command : { ...command, stdin: input.path };
    const transcript = new ClaudeTranscript(sandboxCwd, { isPlan: metered === null });
    const stderrTail = createStderrTail();
    const loginAbort = new AbortController();
    const exit = await runWithTimeLimits(
      await confine(commandWithStdin, { ...needs, readable: program.readable, writable: [] }),
      limits,
      AbortSignal.any([signal, loginAbort.signal]),
      (line, stream) => {
        for (const event of transcript.push(line, stream)) onEvent(event);
        if (stream === 'stderr') stderrTail.push(line);
        if (transcript.isLoginRefused) loginAbort.abort();
        if (transcript.acknowledgedId !== null) input?.heard(transcript.acknowledgedId);
        if (transcript.result !== null) input?.end();
      },
      () => transcript.madeProgress,
    ).finally(() => {
      input?.close();
      return cleanup();
    });
    if (transcript.result !== null)
      metered?.meter.setCorrection(priceCorrectionFactor(transcript.result.modelUsage, this.#prices));
    if (signal.aborted) return { type: 'interrupted' };
    const unknownOption = transcript.result === null ? parseUnknownOption(stderrTail.lines.join('\n')) : null;
    if (unknownOption !== null) {
      return this.#capabilityProbe.markUnsupported(unknownOption)
        ? this.#launch(run, launch)
        : declineRun(
            unsupportedVersion(claudeCode, `Claude Code ${capabilities.version} has no option ${unknownOption}`),
            onEvent,
          );
    }
    const diagnostics = { transcript, stderrTail: stderrTail.lines, limitEnd: metered?.refusals.until ?? null };
    return toClaudeOutcome({ exit, ...diagnostics, limits, login, now: wallMs(Date.now()) });
  }
}

/**
 * Opens the stdin pipe of a CLI that accepts messages while it works, and forwards user notes to it. The caller ends
 * the input at the first result. The CLI still answers the messages it has read by then.
 */
async function openStreamingInput({ folder, noteChannel }: ExecutorContext, text: string) {
  const pipe = await openInputPipe(join(folder, 'input'));
  const noteKeysByUuid = new Map<string, string>();
  const send = (message: string): string => {
    const uuid = randomUUID();
    pipe.write(formatUserMessage(uuid, message));
    return uuid;
  };
  send(text);
  const stopListening = noteChannel?.subscribe((note) => noteKeysByUuid.set(send(note.text), note.key));
  const end = (): void => {
    stopListening?.();
    pipe.end();
  };
  return {
    path: pipe.path,
    heard: (uuid: string): void => {
      const key = noteKeysByUuid.get(uuid);
      if (key !== undefined) noteChannel?.acknowledge(key);
    },
    end,
    close: (): void => {
      stopListening?.();
      pipe.close();
    },
  };
}
