import { run as runProgram } from '../../../base/run.ts';
import { codexIdentity } from '../../../git/commit/commit.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import { createStderrTail, runWithTimeLimits } from '../../../sandbox/limits/time-limits.ts';
import { runMetered } from '../api-proxy/metered.ts';
import { PriceList } from '../api-proxy/prices.ts';
import type { ApiProxy } from '../api-proxy/server.ts';
import { type DrivableAgent, driveAgent, type LaunchOptions, type RunOutcome } from '../cli/driver.ts';
import type { AgentExecutable } from '../cli/executable.ts';
import { declineRun, meshLogEvent, planUsageEvent } from '../cli/output.ts';
import { ProbeCache } from '../cli/probe-cache.ts';
import { untestedVersionWarnings } from '../cli/version.ts';
import type {
  Executor,
  ExecutorContext,
  ExecutorEvent,
  ExecutorOutcome,
  UnusableReason,
  Usability,
} from '../executor.ts';
import { isFreeModel } from '../self-hosted-model.ts';
import { codexProxyAccess, setUpUserLoginAccess } from './access.ts';
import { type CodexVersion, codex, probeCodexVersion } from './capabilities.ts';
import { buildCodexCommand } from './command.ts';
import { findCodex } from './executable.ts';
import { placeholderKey, resolveCodexLogin } from './login.ts';
import { toCodexModel } from './model.ts';
import { toCodexOutcome, toQuotaOutcome } from './outcome.ts';
import { CodexTranscript } from './output/transcript.ts';
import { ResponsesApi } from './responses-api.ts';
import { findCodexSession } from './session.ts';
import { SessionLog } from './session-log.ts';
import { type CodexLogin, type CodexSettings, describeCodexLogin } from './settings.ts';

type OnEvent = (event: ExecutorEvent) => void;

/** The Codex installation found on this PC, and its login. */
interface InstalledCli extends CodexVersion {
  readonly program: AgentExecutable;
  readonly login: CodexLogin;
}

/** State shared by all launches of the CLI within one run. */
interface RunState extends InstalledCli {
  /** The API proxy. Null with the CLI's own login, where the CLI calls the API directly. */
  readonly billed: { readonly proxy: ApiProxy; readonly api: ResponsesApi } | null;
  readonly hasSandbox: boolean;
  readonly context: ExecutorContext;
  readonly onEvent: OnEvent;
}

/**
 * Runs OpenAI's Codex CLI headless. The CLI never gets the API key: it calls the API through the peer's API proxy. With
 * a ChatGPT plan, the CLI uses its own login and bypasses the peer.
 */
export class CodexExecutor implements Executor {
  readonly name = 'codex';
  readonly session = 'codex';
  readonly coAuthor = codexIdentity;
  /** Valid once the login has been detected. */
  isPrepaid = false;
  readonly #settings: CodexSettings;
  readonly #prices: PriceList;
  readonly #versionCache: ProbeCache<CodexVersion>;
  readonly #warnedVersions = new Set<string>();

  constructor(settings: CodexSettings, prices = new PriceList()) {
    this.#settings = settings;
    this.#prices = prices;
    this.#versionCache = new ProbeCache((file) => probeCodexVersion(file, settings.own));
  }

  async usable(): Promise<Usability> {
    const cli = await this.#detectCli();
    if ('problem' in cli) return { usable: false, ...cli };
    return { usable: true, about: `Codex ${cli.version}, ${describeCodexLogin(cli.login)}` };
  }

  async run(context: ExecutorContext, onEvent: OnEvent): Promise<ExecutorOutcome> {
    if (context.signal.aborted) return { type: 'interrupted' };
    const cli = await this.#detectCli();
    if ('problem' in cli) return declineRun(cli, onEvent);
    for (const warning of [
      ...untestedVersionWarnings(codex, cli.version, this.#warnedVersions),
      ...specialistWarnings(context),
    ])
      onEvent(meshLogEvent(warning));
    const hasSandbox = !context.isConfined && (await this.#hasSandbox(cli.program));
    const driveWith = (billed: RunState['billed']): Promise<ExecutorOutcome> => {
      const agent: DrivableAgent = {
        name: codex.name,
        backoffMs: this.#settings.backoffMs,
        savedSession: async () => findCodexSession(context.sessionDir)?.id ?? null,
        start: (launch, limitedContext) =>
          this.#launch({ ...cli, hasSandbox, billed, context: limitedContext, onEvent }, launch),
      };
      return driveAgent(agent, context, onEvent);
    };
    if (cli.login.type !== 'api-key') return driveWith(null);
    const { key, headers = {}, baseUrl = this.#settings.baseUrl } = cli.login;
    const api = new ResponsesApi();
    const server = { login: { type: 'auth-token', key, headers }, baseUrl, dialect: api, watch: api.watch } as const;
    const billing = { prices: this.#prices, isPrepaid: this.isPrepaid, maxCalls: context.limits.turns };
    return runMetered({ ...server, ...billing, context, onEvent }, ({ proxy }) => driveWith({ proxy, api }));
  }

  async #detectCli(): Promise<InstalledCli | UnusableReason> {
    const program = await findCodex(this.#settings);
    if ('problem' in program) return program;
    const version = await this.#versionCache.get(program.file);
    if ('problem' in version) return version;
    const login = await resolveCodexLogin(this.#settings, program.file);
    if ('problem' in login) return login;
    const { model: name, baseUrl: url } = login.type === 'api-key' ? login : {};
    // A local server that requires a key is probably a gateway to a billed API.
    this.isPrepaid =
      login.type !== 'api-key' ||
      (login.key === placeholderKey && isFreeModel(name && url ? { name, url } : null, this.#prices));
    return { program, login, ...version };
  }

  /** Checks whether the CLI's built-in sandbox works on this PC. It confines the agent if the peer has no sandbox. */
  async #hasSandbox({ file }: AgentExecutable): Promise<boolean> {
    const { home: cwd, env } = this.#settings.own;
    return !(await runProgram(file, ['sandbox', '--', 'true'], { cwd, env })).failed;
  }

  async #launch(run: RunState, launch: LaunchOptions): Promise<RunOutcome> {
    const { program, login, billed, hasSandbox, context, onEvent } = run;
    const { limits, signal, confine, sandboxCwd, sessionDir } = context;
    const resumedSession = launch.resumedId === null ? null : findCodexSession(sessionDir);
    let log = resumedSession === null ? null : SessionLog.resume(resumedSession.file);
    const setUpAccess = (folder: string) =>
      billed === null ? setUpUserLoginAccess(this.#settings, folder) : Promise.resolve(codexProxyAccess(billed.proxy));
    const { command, needs } = await buildCodexCommand(
      context,
      { file: program.file, hasSandbox, setUpAccess, model: login.type === 'api-key' ? login.model : undefined },
      launch,
    );
    const transcript = new CodexTranscript(sandboxCwd);
    const stderrTail = createStderrTail();
    const abortController = new AbortController();
    const pollSessionLog = (): boolean => {
      const refusal = billed?.api.lastError ?? null;
      if (refusal !== null && toQuotaOutcome(refusal, wallMs(Date.now())) !== null) abortController.abort();
      // The file of a new conversation appears shortly after the launch.
      const newSession = log === null ? findCodexSession(sessionDir) : null;
      log ??= newSession === null ? null : new SessionLog(newSession.file);
      if (log?.update() !== true) return false;
      if (log.model !== null) onEvent({ type: 'model', name: log.model });
      if (billed === null) for (const event of usageEvents(log)) onEvent(event);
      if (billed === null && log.calls > limits.turns) abortController.abort();
      return true;
    };
    const exit = await runWithTimeLimits(
      await confine(command, { ...needs, readable: program.readable, writable: [] }),
      limits,
      AbortSignal.any([signal, abortController.signal]),
      (line, stream) => {
        for (const event of transcript.push(line, stream)) onEvent(event);
        if (stream === 'stderr') stderrTail.push(line);
      },
      () => transcript.madeProgress,
      pollSessionLog,
    );
    while (pollSessionLog());
    if (signal.aborted) return { type: 'interrupted' };
    if (billed === null && log !== null && log.calls > limits.turns)
      return { type: 'failed', reason: `the agent was not done after ${limits.turns} turns` };
    const refusal = billed?.api.lastError ?? null;
    const diagnostics = { transcript, log, refusal, stderrTail: stderrTail.lines };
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

const usageEvents = ({ tokens: { input, output }, windows }: SessionLog): readonly ExecutorEvent[] => [
  { type: 'usage', inputTokens: input, outputTokens: output, costUsd: null },
  ...windows.map(({ used_percent, resets_at }) => planUsageEvent(used_percent, resets_at)),
];

/** Returns warnings about the specialist's settings that Codex cannot honor. */
function specialistWarnings({ specialist: { model, tools, disallowedTools } }: ExecutorContext): readonly string[] {
  const isClaudeModel = model !== null && model !== 'inherit' && toCodexModel(model) === null;
  return [
    ...(isClaudeModel
      ? [`Codex uses its own default model, because the specialist's ${model} is one of Claude's`]
      : []),
    ...((tools === null || tools.some((tool) => tool.startsWith('Bash'))) && !disallowedTools.includes('Bash')
      ? []
      : ['Codex always has its shell, although the specialist does not allow Bash']),
  ];
}
