import { run as runProgram } from '../../../base/run.ts';
import { codexIdentity } from '../../../git/commit/commit.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import { newStderrTail, runLimited } from '../../../sandbox/limits/limited.ts';
import { Asked } from '../cli/asked.ts';
import { type Driven, drive, type LaunchOptions, type RunOutcome } from '../cli/driver.ts';
import { declined, noted, planUsed } from '../cli/output.ts';
import type { AgentProgram } from '../cli/program.ts';
import { newerWarnings } from '../cli/version.ts';
import type { Executor, ExecutorContext, ExecutorEvent, ExecutorOutcome, Unusable, Usable } from '../executor.ts';
import type { KeyGate } from '../gate/gate-server.ts';
import { metered } from '../gate/metered.ts';
import { PriceList } from '../gate/prices.ts';
import { isFree } from '../own-model.ts';
import { askVersion, type CodexVersion, codex } from './abilities.ts';
import { gateAccess, ownAccess } from './access.ts';
import { codexCommand } from './command.ts';
import { loginFor, noKey } from './login.ts';
import { modelFor } from './model.ts';
import { outcomeOf, quotaOf } from './outcome.ts';
import { CodexTranscript } from './output/transcript.ts';
import { findCodex } from './program.ts';
import { ResponsesApi } from './responses-api.ts';
import { savedSession } from './session.ts';
import { SessionLog } from './session-log.ts';
import { type CodexLogin, type CodexSettings, loginText } from './settings.ts';

type OnEvent = (event: ExecutorEvent) => void;

/** The CLI of this PC, and how it logs in. */
interface Cli extends CodexVersion {
  readonly program: AgentProgram;
  readonly login: CodexLogin;
}

/** What all tries of one run share. */
interface Run extends Cli {
  /** Null with the CLI's own login: the CLI then calls the API itself. */
  readonly paid: { readonly gate: KeyGate; readonly api: ResponsesApi } | null;
  readonly hasSandbox: boolean;
  readonly context: ExecutorContext;
  readonly onEvent: OnEvent;
}

/**
 * Runs OpenAI's Codex CLI, headless. It gets no API key: it calls the API through a gate of the peer. With a ChatGPT
 * plan, the CLI uses its own login, and the peer takes no part in that.
 */
export class CodexExecutor implements Executor {
  readonly name = 'codex';
  readonly session = 'codex';
  readonly coAuthor = codexIdentity;
  /** Known once the login has been looked at. */
  isPrepaid = false;
  readonly #settings: CodexSettings;
  readonly #prices: PriceList;
  readonly #version: Asked<CodexVersion>;
  readonly #warned = new Set<string>();

  constructor(settings: CodexSettings, prices = new PriceList()) {
    this.#settings = settings;
    this.#prices = prices;
    this.#version = new Asked((file) => askVersion(file, settings.own));
  }

  async usable(): Promise<Usable> {
    const found = await this.#find();
    if ('problem' in found) return { usable: false, ...found };
    return { usable: true, about: `Codex ${found.version}, ${loginText(found.login)}` };
  }

  async run(context: ExecutorContext, onEvent: OnEvent): Promise<ExecutorOutcome> {
    if (context.signal.aborted) return { type: 'interrupted' };
    const found = await this.#find();
    if ('problem' in found) return declined(found, onEvent);
    for (const note of [...newerWarnings(codex, found.version, this.#warned), ...notesAbout(context)])
      onEvent(noted(note));
    const hasSandbox = !context.isConfined && (await this.#hasSandbox(found.program));
    const driveWith = (paid: Run['paid']): Promise<ExecutorOutcome> => {
      const agent: Driven = {
        name: codex.name,
        backoffMs: this.#settings.backoffMs,
        savedSession: async () => savedSession(context.sessionDir)?.id ?? null,
        start: (start, limited) => this.#try({ ...found, hasSandbox, paid, context: limited, onEvent }, start),
      };
      return drive(agent, context, onEvent);
    };
    if (found.login.type !== 'api-key') return driveWith(null);
    const { key, headers = {}, baseUrl = this.#settings.baseUrl } = found.login;
    const api = new ResponsesApi();
    const server = { login: { type: 'auth-token', key, headers }, baseUrl, dialect: api, watch: api.watch } as const;
    const billing = { prices: this.#prices, isPrepaid: this.isPrepaid, maxCalls: context.limits.turns };
    return metered({ ...server, ...billing, context, onEvent }, ({ gate }) => driveWith({ gate, api }));
  }

  async #find(): Promise<Cli | Unusable> {
    const program = await findCodex(this.#settings);
    if ('problem' in program) return program;
    const version = await this.#version.of(program.file);
    if ('problem' in version) return version;
    const login = await loginFor(this.#settings, program.file);
    if ('problem' in login) return login;
    const { model: name, baseUrl: url } = login.type === 'api-key' ? login : {};
    // A nearby server that wants a key is probably a gateway to a billed one.
    this.isPrepaid =
      login.type !== 'api-key' || (login.key === noKey && isFree(name && url ? { name, url } : null, this.#prices));
    return { program, login, ...version };
  }

  /** Without the peer's sandbox, the CLI's own confines the agent, if it works here. */
  async #hasSandbox({ file }: AgentProgram): Promise<boolean> {
    const { home: cwd, env } = this.#settings.own;
    return !(await runProgram(file, ['sandbox', '--', 'true'], { cwd, env })).failed;
  }

  async #try(run: Run, start: LaunchOptions): Promise<RunOutcome> {
    const { program, login, paid, hasSandbox, context, onEvent } = run;
    const { limits, signal, confine, seenCwd, sessionDir } = context;
    const before = start.resumed === null ? null : savedSession(sessionDir);
    let log = before === null ? null : SessionLog.continued(before.file);
    const access = (folder: string) =>
      paid === null ? ownAccess(this.#settings, folder) : Promise.resolve(gateAccess(paid.gate));
    const { command, needs } = await codexCommand(
      context,
      { file: program.file, hasSandbox, access, model: login.type === 'api-key' ? login.model : undefined },
      start,
    );
    const transcript = new CodexTranscript(seenCwd);
    const stderrTail = newStderrTail();
    const over = new AbortController();
    const follow = (): boolean => {
      const refusal = paid?.api.refusal ?? null;
      if (refusal !== null && quotaOf(refusal, wallMs(Date.now())) !== null) over.abort();
      // A new conversation gets its file a moment after the start.
      const recorded = log === null ? savedSession(sessionDir) : null;
      log ??= recorded === null ? null : new SessionLog(recorded.file);
      if (log?.update() !== true) return false;
      if (log.model !== null) onEvent({ type: 'model', name: log.model });
      if (paid === null) for (const event of usageIn(log)) onEvent(event);
      if (paid === null && log.calls > limits.turns) over.abort();
      return true;
    };
    const exit = await runLimited(
      await confine(command, { ...needs, readable: program.readable, writable: [] }),
      limits,
      AbortSignal.any([signal, over.signal]),
      (line, stream) => {
        for (const event of transcript.take(line, stream)) onEvent(event);
        if (stream === 'stderr') stderrTail.push(line);
      },
      () => transcript.madeProgress,
      follow,
    );
    while (follow());
    if (signal.aborted) return { type: 'interrupted' };
    if (paid === null && log !== null && log.calls > limits.turns)
      return { type: 'failed', reason: `the agent was not done after ${limits.turns} turns` };
    const refusal = paid?.api.refusal ?? null;
    const said = { transcript, log, refusal, stderrTail: stderrTail.all };
    return outcomeOf({ exit, ...said, limits, login, isResumed: start.resumed !== null, now: wallMs(Date.now()) });
  }
}

const usageIn = ({ tokens: { input, output }, windows }: SessionLog): readonly ExecutorEvent[] => [
  { type: 'usage', inputTokens: input, outputTokens: output, costUsd: null },
  ...windows.map(({ used_percent, resets_at }) => planUsed(used_percent, resets_at)),
];

/** What of a specialist does not apply to Codex. */
function notesAbout({ specialist: { model, tools, disallowedTools } }: ExecutorContext): readonly string[] {
  const isOther = model !== null && model !== 'inherit' && modelFor(model) === null;
  return [
    ...(isOther ? [`Codex uses its own default model, because the specialist's ${model} is one of Claude's`] : []),
    ...((tools === null || tools.some((tool) => tool.startsWith('Bash'))) && !disallowedTools.includes('Bash')
      ? []
      : ['Codex always has its shell, although the specialist does not allow Bash']),
  ];
}
