import { setImmediate as nextTurn } from 'node:timers/promises';
import * as acp from '@agentclientprotocol/sdk';
import { messageOf } from '../../../base/exit.ts';
import type { McpServer } from '../../specialists/personal.ts';
import type { LaunchOptions, RunOutcome } from '../cli/driver.ts';
import { noted, output } from '../cli/output.ts';
import { type ExecutorContext, type ExecutorEvent, failed } from '../executor.ts';
import { outcomeOfError, outcomeOfTurn } from './outcome.ts';
import { modelOption, tellModel, Updates } from './updates.ts';

export interface ConversationParts {
  readonly context: ExecutorContext;
  readonly onEvent: (event: ExecutorEvent) => void;
  readonly onSession: (id: string) => Promise<void>;
  /** Gets what the whole session has cost, in USD. */
  readonly onCost: (usd: number) => void;
}

/** Talks to one process of an agent: opens its session, and prompts it until it has heard everything. */
export class AcpConversation {
  readonly #parts: ConversationParts;
  readonly #connection: acp.ClientConnection;
  #sessionId = '';
  /** Null between prompts: a session that is loaded repeats its history. */
  #updates: Updates | null = null;
  #words: { readonly key: string; readonly text: string }[] = [];
  #isCancelled = false;
  #isStopped = false;
  #hasWorked = false;

  constructor(stream: acp.Stream, parts: ConversationParts) {
    this.#parts = parts;
    this.#connection = acp
      .client({ name: 'issue-mesh' })
      // Nobody could answer. The sandbox decides what the agent may do.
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
        if (update.sessionUpdate === 'usage_update' && update.cost?.currency === 'USD')
          parts.onCost(update.cost.amount);
        this.#updates.take(update);
        this.#passWordsOn();
      })
      .connect(stream);
  }

  /** Null if the agent's program has ended first. */
  async run(start: LaunchOptions): Promise<RunOutcome | null> {
    try {
      const outcome = (await this.#open(start.resumed)) ?? (await this.#talk(start));
      // The API may refuse the history of a session that comes from another PC, and would do so in every attempt.
      const isRefused = outcome.type === 'failed' && start.resumed !== null && !this.#hasWorked && !this.#isStopped;
      return isRefused ? { type: 'no-session' } : outcome;
    } catch (error) {
      if (this.#connection.signal.aborted) return null;
      if (!(error instanceof acp.RequestError)) throw error;
      return outcomeOfError(
        `${error.message}${error.data == null ? '' : ` ${JSON.stringify(error.data)}`}`,
        error.code,
      );
    }
  }

  /** Asks the agent to end its turn, and gives it no other. */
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

  /** The protocol takes no message during a turn, so the turn is cancelled as soon as no tool is running. */
  #passWordsOn(): void {
    if (this.#words.length > 0 && this.#updates?.openCalls.size === 0) this.#cancel();
  }

  /** Null if the session is ready. */
  async #open(resumed: string | null): Promise<RunOutcome | null> {
    const { context, onEvent, onSession } = this.#parts;
    const { agent } = this.#connection;
    const { protocolVersion, agentCapabilities: can = {} } = await agent.request('initialize', {
      protocolVersion: acp.PROTOCOL_VERSION,
    });
    if (protocolVersion !== acp.PROTOCOL_VERSION)
      return failed(`the agent speaks version ${protocolVersion} of the protocol, and not ${acp.PROTOCOL_VERSION}`);
    const mcpServers = Object.entries(context.personal?.servers ?? {})
      .filter(([, server]) => 'command' in server || can.mcpCapabilities?.[server.type] === true)
      .map(serverFor);
    const place = { cwd: context.seenCwd, mcpServers };
    const method = can.sessionCapabilities?.resume ? 'session/resume' : 'session/load';
    const session =
      resumed === null
        ? await agent.request<acp.NewSessionResponse, acp.NewSessionRequest>('session/new', place)
        : await agent
            .request<acp.LoadSessionResponse, acp.LoadSessionRequest>(method, { ...place, sessionId: resumed })
            .then(
              (loaded) => ({ ...loaded, sessionId: resumed }),
              (error: unknown) => {
                onEvent(noted(`its session cannot go on: ${messageOf(error)}`));
                return null;
              },
            );
    if (session === null) return { type: 'no-session' };
    this.#sessionId = session.sessionId;
    await onSession(session.sessionId);
    onEvent(output(`session ${session.sessionId}`, 'stdout'));
    tellModel(await this.#chooseModel(session.configOptions), onEvent);
    return null;
  }

  async #chooseModel(options: acp.NewSessionResponse['configOptions']): Promise<typeof options> {
    const { model } = this.#parts.context.specialist;
    if (model === null) return options;
    const option = modelOption(options);
    const offered =
      option?.options.flatMap((one) => ('options' in one ? one.options : [one])).map(({ value }) => value) ?? [];
    // Many agents put the provider first. The current one is the one that the person pays.
    const provider = option?.currentValue.replace(/[^/]*$/, '') ?? '';
    const value = [model, `${provider}${model}`].find((one) => offered.includes(one));
    if (option !== undefined && value !== undefined) {
      const chosen = { sessionId: this.#sessionId, configId: option.id, value };
      return (
        await this.#connection.agent.request<acp.SetSessionConfigOptionResponse, acp.SetSessionConfigOptionRequest>(
          'session/set_config_option',
          chosen,
        )
      ).configOptions;
    }
    this.#parts.onEvent(noted(`the agent does not offer the model ${model}, and uses its own`));
    return options;
  }

  async #talk({ resumed, text }: LaunchOptions): Promise<RunOutcome> {
    const { words, specialist, task } = this.#parts.context;
    // Answers and reviews may need no tool.
    let isIdle = resumed === null && task.body.source.type !== 'pull' && specialist.name !== 'reviewer';
    const stopListening = words?.listen((said) => {
      this.#words.push(said);
      this.#passWordsOn();
    });
    try {
      for (let texts = resumed === null ? [specialist.prompt, text] : [text]; !this.#isStopped; texts = []) {
        const said = this.#words.splice(0);
        for (const { key } of said) words?.heard(key);
        const { hasUsedTools, ...turn } = await this.#prompt([...texts, ...said.map((one) => one.text)]);
        isIdle &&= !hasUsedTools;
        this.#hasWorked ||= hasUsedTools;
        // Words that come too late for this are passed on in another run.
        if (turn.stopReason !== 'cancelled' || this.#words.length === 0) return outcomeOfTurn({ ...turn, isIdle });
      }
      return { type: 'interrupted' };
    } finally {
      stopListening?.();
    }
  }

  async #prompt(texts: readonly string[]) {
    const updates = new Updates(this.#parts.onEvent);
    [this.#updates, this.#isCancelled] = [updates, false];
    const prompt = [{ type: 'text' as const, text: texts.filter((one) => one !== '').join('\n\n') }];
    const { stopReason } = await this.#connection.agent.request<acp.PromptResponse, acp.PromptRequest>(
      'session/prompt',
      {
        sessionId: this.#sessionId,
        prompt,
      },
    );
    // The handlers of the last updates may still be waiting.
    await nextTurn();
    this.#updates = null;
    // Not every agent says that a turn was cancelled.
    return {
      stopReason: this.#isCancelled ? ('cancelled' as const) : stopReason,
      message: updates.takeMessage(),
      hasUsedTools: updates.hasUsedTools,
    };
  }
}

const listed = (all: Readonly<Record<string, string>>) => Object.entries(all).map(([name, value]) => ({ name, value }));

const serverFor = ([name, server]: readonly [string, McpServer]): acp.McpServer =>
  'command' in server
    ? { name, command: server.command, args: [...server.args], env: listed(server.env) }
    : { ...server, name, headers: listed(server.headers) };
