import { setImmediate as nextTurn } from 'node:timers/promises';
import * as acp from '@agentclientprotocol/sdk';
import { messageOf } from '../../../base/exit.ts';
import type { McpServer } from '../../specialists/personal.ts';
import type { LaunchOptions, RunOutcome } from '../cli/driver.ts';
import { meshLogEvent, outputEvent } from '../cli/output.ts';
import { type ExecutorContext, type ExecutorEvent, failedOutcome } from '../executor.ts';
import { outcomeOfError, outcomeOfTurn } from './outcome.ts';
import { emitModel, findModelOption, SessionUpdateTracker } from './updates.ts';

export interface AcpConversationDeps {
  readonly context: ExecutorContext;
  readonly onEvent: (event: ExecutorEvent) => void;
  readonly onSession: (id: string) => Promise<void>;
  /** Called with the total cost of the session so far, in USD. */
  readonly onCost: (usd: number) => void;
}

/** ACP client for one agent process. Opens the session, and prompts the agent until no user notes are pending. */
export class AcpConversation {
  readonly #deps: AcpConversationDeps;
  readonly #connection: acp.ClientConnection;
  #sessionId = '';
  /** Null between prompts, so that the history that a loaded session replays is ignored. */
  #updates: SessionUpdateTracker | null = null;
  #pendingNotes: { readonly key: string; readonly text: string }[] = [];
  #isCancelled = false;
  #isStopped = false;
  #hasUsedTools = false;

  constructor(stream: acp.Stream, deps: AcpConversationDeps) {
    this.#deps = deps;
    this.#connection = acp
      .client({ name: 'issue-mesh' })
      // Grant every permission: no user is there to answer, and the sandbox limits what the agent can do.
      .onRequest('session/request_permission', ({ params: { options } }) => {
        const optionId = (
          options.find(({ kind }) => kind === 'allow_once') ?? options.find(({ kind }) => kind === 'allow_always')
        )?.optionId;
        return {
          outcome:
            optionId === undefined || this.#isCancelled ? { outcome: 'cancelled' } : { outcome: 'selected', optionId },
        };
      })
      .onNotification('session/update', ({ params: { sessionId, update } }) => {
        if (sessionId !== this.#sessionId || this.#updates === null) return;
        if (update.sessionUpdate === 'usage_update' && update.cost?.currency === 'USD') deps.onCost(update.cost.amount);
        this.#updates.handle(update);
        this.#interruptForNotes();
      })
      .connect(stream);
  }

  /** Runs the conversation. Returns null if the agent process exits first. */
  async run(launch: LaunchOptions): Promise<RunOutcome | null> {
    try {
      const outcome = (await this.#openSession(launch.resumedId)) ?? (await this.#runTurns(launch));
      // The API may reject the history of a session from another PC, and would do so in every attempt. Start a new
      // session then.
      const isHistoryRejected =
        outcome.type === 'failed' && launch.resumedId !== null && !this.#hasUsedTools && !this.#isStopped;
      return isHistoryRejected ? { type: 'no-session' } : outcome;
    } catch (error) {
      if (this.#connection.signal.aborted) return null;
      if (!(error instanceof acp.RequestError)) throw error;
      return outcomeOfError(
        `${error.message}${error.data == null ? '' : ` ${JSON.stringify(error.data)}`}`,
        error.code,
      );
    }
  }

  /** Cancels the agent's current turn and sends no further prompt. */
  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  close(): void {
    this.#connection.close();
  }

  #cancel(): void {
    if (this.#isCancelled || this.#updates === null) return;
    this.#isCancelled = true;
    this.#connection.agent.notify('session/cancel', { sessionId: this.#sessionId }).catch(() => {});
  }

  /** ACP accepts no message during a turn. To deliver pending notes, cancel the turn as soon as no tool is running. */
  #interruptForNotes(): void {
    if (this.#pendingNotes.length > 0 && this.#updates?.runningToolCalls.size === 0) this.#cancel();
  }

  /** Creates or resumes the session. Returns null on success, or the outcome that ends the run. */
  async #openSession(resumedId: string | null): Promise<RunOutcome | null> {
    const { context, onEvent, onSession } = this.#deps;
    const { agent } = this.#connection;
    const { protocolVersion, agentCapabilities: capabilities = {} } = await agent.request('initialize', {
      protocolVersion: acp.PROTOCOL_VERSION,
    });
    if (protocolVersion !== acp.PROTOCOL_VERSION)
      return failedOutcome(
        `the agent speaks version ${protocolVersion} of the protocol, and not ${acp.PROTOCOL_VERSION}`,
      );
    const mcpServers = Object.entries(context.personal?.servers ?? {})
      .filter(([, server]) => 'command' in server || capabilities.mcpCapabilities?.[server.type] === true)
      .map(toAcpServer);
    const sessionParams = { cwd: context.sandboxCwd, mcpServers };
    const method = capabilities.sessionCapabilities?.resume ? 'session/resume' : 'session/load';
    const session =
      resumedId === null
        ? await agent.request<acp.NewSessionResponse, acp.NewSessionRequest>('session/new', sessionParams)
        : await agent
            .request<acp.LoadSessionResponse, acp.LoadSessionRequest>(method, {
              ...sessionParams,
              sessionId: resumedId,
            })
            .then(
              (loaded) => ({ ...loaded, sessionId: resumedId }),
              (error: unknown) => {
                onEvent(meshLogEvent(`its session cannot go on: ${messageOf(error)}`));
                return null;
              },
            );
    if (session === null) return { type: 'no-session' };
    this.#sessionId = session.sessionId;
    await onSession(session.sessionId);
    onEvent(outputEvent(`session ${session.sessionId}`, 'stdout'));
    emitModel(await this.#chooseModel(session.configOptions), onEvent);
    return null;
  }

  async #chooseModel(options: acp.NewSessionResponse['configOptions']): Promise<typeof options> {
    const { model } = this.#deps.context.specialist;
    if (model === null) return options;
    const option = findModelOption(options);
    const offeredModels =
      option?.options
        .flatMap((candidate) => ('options' in candidate ? candidate.options : [candidate]))
        .map(({ value }) => value) ?? [];
    // Many agents use ids like `provider/model`. Try the current provider, because the user pays for that one.
    const provider = option?.currentValue.replace(/[^/]*$/, '') ?? '';
    const value = [model, `${provider}${model}`].find((candidate) => offeredModels.includes(candidate));
    if (option !== undefined && value !== undefined) {
      const params = { sessionId: this.#sessionId, configId: option.id, value };
      return (
        await this.#connection.agent.request<acp.SetSessionConfigOptionResponse, acp.SetSessionConfigOptionRequest>(
          'session/set_config_option',
          params,
        )
      ).configOptions;
    }
    this.#deps.onEvent(meshLogEvent(`the agent does not offer the model ${model}, and uses its own`));
    return options;
  }

  async #runTurns({ resumedId, text }: LaunchOptions): Promise<RunOutcome> {
    const { noteChannel, specialist, task } = this.#deps.context;
    // Follow-ups and reviews may need no tool, so they never count as idle.
    let isIdle = resumedId === null && task.body.source.type !== 'pull' && specialist.name !== 'reviewer';
    const stopListening = noteChannel?.subscribe((incoming) => {
      this.#pendingNotes.push(incoming);
      this.#interruptForNotes();
    });
    try {
      for (let texts = resumedId === null ? [specialist.prompt, text] : [text]; !this.#isStopped; texts = []) {
        const incoming = this.#pendingNotes.splice(0);
        for (const { key } of incoming) noteChannel?.acknowledge(key);
        const { hasUsedTools, ...turn } = await this.#prompt([...texts, ...incoming.map((note) => note.text)]);
        isIdle &&= !hasUsedTools;
        this.#hasUsedTools ||= hasUsedTools;
        // Notes that arrive too late for this run are delivered in another run.
        if (turn.stopReason !== 'cancelled' || this.#pendingNotes.length === 0)
          return outcomeOfTurn({ ...turn, isIdle });
      }
      return { type: 'interrupted' };
    } finally {
      stopListening?.();
    }
  }

  async #prompt(texts: readonly string[]) {
    const updates = new SessionUpdateTracker(this.#deps.onEvent);
    this.#updates = updates;
    this.#isCancelled = false;
    const prompt = [{ type: 'text' as const, text: texts.filter((text) => text !== '').join('\n\n') }];
    const { stopReason } = await this.#connection.agent.request<acp.PromptResponse, acp.PromptRequest>(
      'session/prompt',
      {
        sessionId: this.#sessionId,
        prompt,
      },
    );
    // Let the handlers of the last updates run first.
    await nextTurn();
    this.#updates = null;
    // Some agents do not report that a turn was cancelled.
    return {
      stopReason: this.#isCancelled ? ('cancelled' as const) : stopReason,
      message: updates.flushMessage(),
      hasUsedTools: updates.hasUsedTools,
    };
  }
}

const toNameValueList = (record: Readonly<Record<string, string>>) =>
  Object.entries(record).map(([name, value]) => ({ name, value }));

const toAcpServer = ([name, server]: readonly [string, McpServer]): acp.McpServer =>
  'command' in server
    ? { name, command: server.command, args: [...server.args], env: toNameValueList(server.env) }
    : { ...server, name, headers: toNameValueList(server.headers) };
