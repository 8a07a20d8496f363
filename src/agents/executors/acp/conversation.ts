import { setImmediate as nextTurn } from 'node:timers/promises';
import * as acp from '@agentclientprotocol/sdk';
import { z } from 'zod';
import { messageOf } from '../../../base/exit.ts';
import { existingBranchOf } from '../../../protocol/task/source.ts';
import type { McpServer } from '../../specialists/personal.ts';
import type { LaunchOptions, LaunchOutcome } from '../cli/driver.ts';
import { meshLogEvent, outputEvent } from '../cli/output.ts';
import type { TurnReport } from '../executor.ts';
import { type ExecutorContext, type ExecutorEvent, failedOutcome } from '../executor.ts';
import {
  authRequiredCode,
  endMarkerReminder,
  endMarkerRequest,
  lacksEndMarker,
  outcomeOfError,
  outcomeOfTurn,
  type PromptResult,
} from './outcome.ts';
import { findConfigOption, SessionUpdateTracker } from './updates.ts';

/** The predecessor of the config option for the model. Gemini CLI 0.72 offers its models only in this way. */
const modelListSchema = z.object({
  models: z.object({ currentModelId: z.string(), availableModels: z.array(z.object({ modelId: z.string() })) }),
});

export interface AcpConversationDeps {
  readonly context: ExecutorContext;
  readonly onEvent: (event: ExecutorEvent) => void;
  readonly onSession: (id: string) => Promise<void>;
  /** Called with the total cost of the session so far, in USD. */
  readonly onCost: (usd: number) => void;
}

/**
 * Agent Client Protocol (ACP) client for one agent process. Opens the session and sends the prompt. Messages that users
 * send meanwhile (notes) are delivered as further prompts.
 */
export class AcpConversation {
  readonly #deps: AcpConversationDeps;
  readonly #connection: acp.ClientConnection;
  #sessionId = '';
  /**
   * Tracks the updates of the current prompt. Null between prompts, so that the history replayed by a loaded session is
   * ignored.
   */
  #updateTracker: SessionUpdateTracker | null = null;
  #pendingNotes: { readonly key: string; readonly text: string }[] = [];
  #isTurnCancelled = false;
  #isStopped = false;
  #hasUsedTools = false;
  #report: Omit<TurnReport, 'summary'> = {};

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
            optionId === undefined || this.#isTurnCancelled
              ? { outcome: 'cancelled' }
              : { outcome: 'selected', optionId },
        };
      })
      .onNotification('session/update', ({ params: { sessionId, update } }) => {
        if (sessionId !== this.#sessionId || this.#updateTracker === null) return;
        if (update.sessionUpdate === 'usage_update' && update.cost?.currency === 'USD') deps.onCost(update.cost.amount);
        this.#updateTracker.handle(update);
        this.#interruptForNotes();
      })
      .connect(stream);
  }

  /** Runs the conversation. Returns null if the agent process exits first. */
  async run(launch: LaunchOptions): Promise<LaunchOutcome | null> {
    try {
      const outcome = (await this.#openSession(launch.resumedId)) ?? (await this.#runTurns(launch));
      // If a resumed session fails before any tool call, the API has probably rejected the session's history, which may
      // come from another PC. Every attempt would fail the same way, so ask the caller to start a new session.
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

  /** Only a tool call shows that, because many agents print an error of the API as a message. */
  get hasAnswer(): boolean {
    return this.#hasUsedTools || this.#updateTracker?.hasUsedTools === true;
  }

  /** Cancels the agent's current turn and sends no further prompt. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTurn();
  }

  close(): void {
    this.#connection.close();
  }

  #cancelTurn(): void {
    if (this.#isTurnCancelled || this.#updateTracker === null) return;
    this.#isTurnCancelled = true;
    this.#connection.agent.notify('session/cancel', { sessionId: this.#sessionId }).catch(() => {});
  }

  /** ACP accepts no message during a turn. To deliver pending notes, cancel the turn as soon as no tool is running. */
  #interruptForNotes(): void {
    if (this.#pendingNotes.length > 0 && this.#updateTracker?.runningToolCalls.size === 0) this.#cancelTurn();
  }

  /** Creates or resumes the session. Returns null on success, or the outcome that ends the run. */
  async #openSession(resumedId: string | null): Promise<LaunchOutcome | null> {
    const { context, onEvent, onSession } = this.#deps;
    const { agent } = this.#connection;
    const {
      protocolVersion,
      agentCapabilities: capabilities = {},
      authMethods = [],
    } = await agent.request('initialize', {
      protocolVersion: acp.PROTOCOL_VERSION,
    });
    if (protocolVersion !== acp.PROTOCOL_VERSION)
      return failedOutcome(
        `the agent speaks version ${protocolVersion} of the protocol, and not ${acp.PROTOCOL_VERSION}`,
      );
    const mcpServers = Object.entries(context.personal?.mcpServers ?? {})
      .filter(([, server]) => 'command' in server || capabilities.mcpCapabilities?.[server.type] === true)
      .map(toAcpServer);
    const params = { cwd: context.sandboxCwd, mcpServers };
    const open = async (): Promise<acp.NewSessionResponse> => {
      if (resumedId === null)
        return agent.request<acp.NewSessionResponse, acp.NewSessionRequest>('session/new', params);
      const method = capabilities.sessionCapabilities?.resume ? 'session/resume' : 'session/load';
      if (method === 'session/load' && !capabilities.loadSession) throw new Error('the agent cannot load sessions');
      const request = { ...params, sessionId: resumedId };
      return {
        ...(await agent.request<acp.LoadSessionResponse, acp.LoadSessionRequest>(method, request)),
        sessionId: resumedId,
      };
    };
    const session = await this.#withLogin(authMethods, open).catch((error: unknown) => {
      if (resumedId === null) throw error;
      onEvent(meshLogEvent(`the agent's session cannot be resumed: ${messageOf(error)}`));
      return null;
    });
    if (session === null) return { type: 'no-session' };
    this.#sessionId = session.sessionId;
    await onSession(session.sessionId);
    onEvent(outputEvent(`session ${session.sessionId}`));
    await this.#chooseEffort(session.sessionId, await this.#chooseModel(session));
    return null;
  }

  /**
   * Some agents take a key from their environment only after `authenticate`. Tries each such method, because only the
   * agent knows the variables that its command line sets. The other methods need a user.
   */
  async #withLogin<T>(methods: readonly acp.AuthMethod[], action: () => Promise<T>): Promise<T> {
    let result = action();
    for (const { id: methodId } of methods.filter(isKeyMethod)) {
      result = result.catch(async (error: unknown) => {
        if (!(error instanceof acp.RequestError) || error.code !== authRequiredCode) throw error;
        await this.#connection.agent.request('authenticate', { methodId }).catch(() => Promise.reject(error));
        return action();
      });
    }
    return result;
  }

  /** Returns the session's config options, which can depend on the model. */
  async #chooseModel(session: acp.NewSessionResponse): Promise<acp.NewSessionResponse['configOptions']> {
    const { context, onEvent } = this.#deps;
    const { model } = context.specialist;
    const { sessionId } = session;
    const option = findConfigOption(session.configOptions, 'model');
    const list = modelListSchema.safeParse(session).data?.models;
    const current = option?.currentValue ?? list?.currentModelId;
    const offeredModels = option?.values ?? list?.availableModels.map(({ modelId }) => modelId);
    // Many agents use model ids like `provider/model`, so also try the name with a provider prefix. Use the current
    // provider, because the user pays for that one.
    const provider = current?.replace(/[^/]*$/, '') ?? '';
    const value = (model === null ? [] : [model, `${provider}${model}`]).find((name) => offeredModels?.includes(name));
    const { agent } = this.#connection;
    let { configOptions } = session;
    if (value !== undefined && option !== undefined)
      ({ configOptions } = await agent.request('session/set_config_option', { sessionId, configId: option.id, value }));
    else if (value !== undefined) await agent.request('session/set_model', { sessionId, modelId: value });
    else if (model !== null) onEvent(meshLogEvent(`the agent does not offer the model ${model}, and uses its own`));
    const name = value ?? current;
    if (name !== undefined) onEvent({ type: 'model', name });
    return configOptions;
  }

  async #chooseEffort(sessionId: string, configOptions: acp.NewSessionResponse['configOptions']): Promise<void> {
    const { effort: value } = this.#deps.context.specialist;
    if (value === undefined) return;
    const option = findConfigOption(configOptions, 'thought_level');
    if (option?.values.includes(value))
      await this.#connection.agent.request('session/set_config_option', { sessionId, configId: option.id, value });
    else this.#deps.onEvent(meshLogEvent(`the agent does not offer the effort ${value}, and uses its own`));
  }

  async #runTurns({ resumedId, text }: LaunchOptions): Promise<LaunchOutcome> {
    const { noteChannel, specialist, task } = this.#deps.context;
    // A new task needs at least one tool call. A resumed session, a follow-up on a pull request or a review may need
    // none.
    const needsTools = resumedId === null && existingBranchOf(task.body) === null && specialist.name !== 'reviewer';
    const unsubscribe = noteChannel?.subscribe((incoming) => {
      this.#pendingNotes.push(incoming);
      this.#interruptForNotes();
    });
    try {
      for (let texts = resumedId === null ? [specialist.prompt, text] : [text]; !this.#isStopped; texts = []) {
        const incoming = this.#pendingNotes.splice(0);
        for (const { key } of incoming) noteChannel?.acknowledge(key);
        const turn = await this.#sendPrompt([...texts, ...incoming.map((note) => note.text)]);
        const reminded = lacksEndMarker(turn) ? await this.#sendPrompt([endMarkerReminder]) : turn;
        // Prompt again only if the turn was cancelled to deliver notes. The caller delivers any later notes in another
        // run.
        if (reminded.stopReason === 'cancelled' && this.#pendingNotes.length > 0) continue;
        const outcome = outcomeOfTurn(turn, reminded, needsTools && !this.#hasUsedTools);
        return outcome.type === 'finished' ? { ...outcome, ...this.#report } : outcome;
      }
      return { type: 'interrupted' };
    } finally {
      unsubscribe?.();
    }
  }

  async #sendPrompt(texts: readonly string[]): Promise<PromptResult> {
    const updateTracker = new SessionUpdateTracker(this.#deps.onEvent);
    this.#updateTracker = updateTracker;
    this.#isTurnCancelled = false;
    const prompt = [
      { type: 'text' as const, text: [...texts, endMarkerRequest].filter((text) => text !== '').join('\n\n') },
    ];
    const { stopReason } = await this.#connection.agent.request<acp.PromptResponse, acp.PromptRequest>(
      'session/prompt',
      {
        sessionId: this.#sessionId,
        prompt,
      },
    );
    // Yield to the event loop, so that the handlers of the final updates run first.
    await nextTurn();
    this.#updateTracker = null;
    this.#hasUsedTools ||= updateTracker.hasUsedTools;
    const { runningToolCalls, editedPaths, openSteps = this.#report.openSteps } = updateTracker;
    const createdPaths = [...(this.#report.createdPaths ?? []), ...editedPaths];
    this.#report = {
      ...(runningToolCalls.size > 0 && { runningCommands: [...runningToolCalls.values()] }),
      ...(openSteps && { openSteps }),
      ...(createdPaths.length > 0 && { createdPaths }),
    };
    return {
      // Some agents do not report that a turn was cancelled.
      stopReason: this.#isTurnCancelled ? 'cancelled' : stopReason,
      message: updateTracker.flushText(),
      textBesideTool: updateTracker.textBesideTool,
    };
  }
}

/**
 * The protocol no longer says which methods take a key from the environment. Older agents list `vars`, and newer ones, such
 * as codex-acp and Gemini CLI, name such a method after the key.
 */
const isKeyMethod = (method: acp.AuthMethod): boolean =>
  !('type' in method && method.type === 'terminal') &&
  ('vars' in method || method._meta?.['api-key'] !== undefined || /api[-_]?key/i.test(method.id));

const toNameValueList = (record: Readonly<Record<string, string>>) =>
  Object.entries(record).map(([name, value]) => ({ name, value }));

const toAcpServer = ([name, server]: readonly [string, McpServer]): acp.McpServer =>
  'command' in server
    ? { name, command: server.command, args: [...server.args], env: toNameValueList(server.env) }
    : { ...server, name, headers: toNameValueList(server.headers) };
