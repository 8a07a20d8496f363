import { setTimeout as sleep } from 'node:timers/promises';
import type { Anthropic } from '@anthropic-ai/sdk';
import type { BetaMessageStream } from '@anthropic-ai/sdk/lib/BetaMessageStream';
import type { BetaContentBlock, BetaMessage, BetaToolUseBlock } from '@anthropic-ai/sdk/resources/beta';
import { clip } from '../../../base/lines.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import { turnLimitOutcome } from '../executor.ts';
import type { Conversation } from './conversation.ts';
import { classifyFailure } from './failures.ts';
import { narratesInThinking, narrationParams, rejectsNarration } from './narration.ts';
import { RepeatedFailures } from './repeated-failures.ts';
import { describeToolUse, summarizeToolInput, type Toolset } from './tools.ts';
import {
  type AgentLoopOutcome,
  type AgentRequest,
  maxSummaryLength,
  maxTextLength,
  type NoteMessage,
  type SendWireMessage,
} from './wire-protocol.ts';

const maxTokens = 32_000;
/** Minimum time between two heartbeats. */
const heartbeatIntervalMs = 250;

/** Thrown when a model call does not return a complete reply. */
class ModelCallError extends Error {}

export interface AgentLoopDeps {
  readonly request: AgentRequest;
  readonly client: Anthropic;
  readonly toolset: Toolset;
  readonly conversation: Conversation;
  /** The user notes that have not been sent to the model yet. Grows while the loop runs. */
  readonly pendingNotes: NoteMessage[];
  readonly send: SendWireMessage;
}

/**
 * Alternates between model calls and tool calls until the model finishes or a limit is reached. The SDK's tool runner
 * drives the turns. After a failed call, a new runner resumes from the last complete reply.
 */
export class AgentLoop {
  readonly #deps: AgentLoopDeps;
  readonly #repeatedFailures = new RepeatedFailures();
  #remainingTurns: number;
  #asksForNarration: boolean;
  #effort: AgentRequest['effort'];
  #consecutiveFailures = 0;
  #lastHeartbeatMs = 0;
  /** The texts with which the model finished its work. There are several if a user's note made the model continue. */
  readonly #summaries: string[] = [];
  /** The latest text beside a tool call, since the last note. */
  #textBesideTool = '';
  readonly #deliveredNotes: string[] = [];

  constructor(deps: AgentLoopDeps) {
    this.#deps = deps;
    this.#remainingTurns = deps.request.turns;
    this.#asksForNarration = narratesInThinking(deps.request.model);
    this.#effort = deps.request.effort;
  }

  async run(): Promise<AgentLoopOutcome> {
    for (;;) {
      try {
        const outcome = this.#checkTurnLimit() ?? (await this.#runTurns());
        if (outcome !== null) return outcome;
      } catch (error) {
        if (!(error instanceof ModelCallError)) throw error;
        const outcome = await this.#recover(error.cause);
        if (outcome !== null) return outcome;
      }
    }
  }

  #checkTurnLimit(): AgentLoopOutcome | null {
    return this.#remainingTurns > 0 ? null : turnLimitOutcome(this.#deps.request.turns);
  }

  /** Runs turns with one tool runner. Returns null if the loop should continue with a new runner. */
  async #runTurns(): Promise<AgentLoopOutcome | null> {
    const { request, client, toolset, conversation } = this.#deps;
    // An older version may have saved the session.
    await conversation.dropOldImages();
    const runner = client.beta.messages.toolRunner({
      model: request.model,
      max_tokens: maxTokens,
      ...(this.#asksForNarration && narrationParams),
      ...(this.#effort && { output_config: { effort: this.#effort } }),
      // Two prompt cache breakpoints. The first follows the system prompt, which never changes. The API places the
      // second at the end of the conversation.
      system: [{ type: 'text', text: conversation.systemPrompt, cache_control: { type: 'ephemeral' } }],
      cache_control: { type: 'ephemeral' },
      tools: [...toolset.tools],
      messages: [...conversation.messages],
      max_iterations: this.#remainingTurns,
      stream: true,
      // Keep the conversation in this process, not on the server.
      thread: false,
    });
    for await (const stream of runner) {
      const reply = await this.#awaitReply(stream);
      const content = blocksForHistory(reply);
      // The API sometimes returns an empty reply, but does not accept an empty message.
      if (content.length > 0) await conversation.add({ role: 'assistant', content });
      this.#reportReply(reply);
      if (!needsAnotherTurn(reply)) return this.#handleFinalReply(reply);
      this.#textBesideTool = this.#readText(reply) || this.#textBesideTool;
      const results = await runner.generateToolResponse();
      if (results !== null) await conversation.add(results);
      const outcome = (results && this.#repeatedFailures.record(reply, results)) ?? this.#checkTurnLimit();
      if (outcome !== null) return outcome;
      if (results === null) continue;
      // The runner has its own copy of the history, so any change needs a new runner.
      const hasDroppedImages = await conversation.dropOldImages();
      if ((await this.#deliverNotes()) || hasDroppedImages) return null;
    }
    return null;
  }

  /** Adds pending user notes to the conversation. Returns false if there are none. */
  async #deliverNotes(): Promise<boolean> {
    const { conversation, pendingNotes, send } = this.#deps;
    const notes = pendingNotes.splice(0);
    if (notes.length === 0) return false;
    await conversation.add({ role: 'user', content: notes.map(({ text }) => text).join('\n') });
    this.#textBesideTool = '';
    this.#deliveredNotes.push(...notes.map(({ text }) => text));
    for (const { key } of notes) send({ type: 'heard', key });
    return true;
  }

  /** Waits for the complete reply, then counts the turn and resets the failure count. */
  async #awaitReply(stream: BetaMessageStream): Promise<BetaMessage> {
    stream.on('streamEvent', () => this.#sendHeartbeat());
    try {
      const reply = await stream.finalMessage();
      if (reply.stop_reason === null) throw new Error('the stream ended too early');
      this.#remainingTurns -= 1;
      this.#consecutiveFailures = 0;
      return reply;
    } catch (error) {
      throw new ModelCallError('a call failed', { cause: error });
    }
  }

  /** Handles a reply that calls no tool or was cut off. */
  async #handleFinalReply({ stop_reason, stop_details, content }: BetaMessage): Promise<AgentLoopOutcome | null> {
    const { conversation, send } = this.#deps;
    const text = content.flatMap((block) => (block.type === 'text' ? [block.text] : [])).join('\n');
    switch (stop_reason) {
      case 'end_turn':
      case 'stop_sequence': {
        if (text.trim() !== '') this.#summaries.push(text.trim());
        if (await this.#deliverNotes()) return null;
        if (this.#textBesideTool !== '') send({ type: 'before-last', text: toWireSummary(this.#textBesideTool) });
        return { type: 'finished', summary: toWireSummary(this.#summaries.join('\n\n')) || null };
      }
      case 'max_tokens':
        await conversation.rejectReply(
          'Your reply was cut off: it was too long. Nothing that it asked for was done. Go on in shorter steps.',
        );
        return null;
      case 'model_context_window_exceeded':
        await conversation.rejectReply(
          'Your reply was cut off: the conversation had become too long. Nothing that it asked for was done. Go on.',
        );
        return (await conversation.compact())
          ? null
          : this.#restartConversation('the conversation is too long for the model');
      case 'refusal': {
        const explanation = stop_details?.type === 'refusal' ? stop_details.explanation : null;
        return this.#restartConversation(`the model refused: ${explanation ?? (text || 'it gave no reason')}`);
      }
      default:
        return toFailedOutcome(`the model stopped, for the reason \`${stop_reason}\``);
    }
  }

  /** Handles a failed call. Returns null if the call should be retried. */
  async #recover(error: unknown): Promise<AgentLoopOutcome | null> {
    const { request, conversation, send } = this.#deps;
    const failure = classifyFailure(error, wallMs(Date.now()));
    switch (failure.type) {
      case 'final':
        return toFailedOutcome(failure.reason);
      case 'refused':
        // Not every model has every level, and some have none.
        if (this.#effort !== undefined && /effort|output_config/i.test(failure.reason)) {
          this.#deps.send({ type: 'progress', text: `the model refuses the effort ${this.#effort}, and uses its own` });
          this.#effort = undefined;
          return null;
        }
        if (this.#asksForNarration && rejectsNarration(failure.reason)) {
          this.#asksForNarration = false;
          return null;
        }
        return this.#restartConversation(failure.reason);
      case 'quota':
        return failure;
      case 'too-long':
        send({ type: 'progress', text: 'the conversation has become too long: forgetting what is long past' });
        if (await conversation.compact()) return null;
        return this.#restartConversation(`the conversation is too long (${failure.reason})`);
      case 'passing': {
        const pauseMs = request.backoffMs[this.#consecutiveFailures];
        if (pauseMs === undefined)
          return toFailedOutcome(`${failure.reason}; tried ${this.#consecutiveFailures + 1} times`);
        this.#consecutiveFailures += 1;
        await this.#waitBeforeRetry(failure.waitMs ?? pauseMs, failure.reason);
        return null;
      }
    }
  }

  /**
   * Starts a new conversation, at most once. If the history caused the failure, keeping it would make every later
   * attempt fail too. Returns null after a restart, or a failure if the conversation cannot be restarted.
   */
  #restartConversation(reason: string): AgentLoopOutcome | null {
    const { conversation, send } = this.#deps;
    if (!conversation.restart(this.#deliveredNotes)) return toFailedOutcome(reason);
    send({ type: 'progress', text: clip(`going on in a new conversation: ${reason}`, maxTextLength) });
    return null;
  }

  async #waitBeforeRetry(ms: number, reason: string): Promise<void> {
    const { send } = this.#deps;
    const retryText = `try ${this.#consecutiveFailures + 1} of ${this.#deps.request.backoffMs.length + 1} in ${Math.ceil(ms / 1_000)} s`;
    send({ type: 'progress', text: clip(`${reason}: ${retryText}`, maxTextLength) });
    for (let remainingMs = ms; remainingMs > 0; remainingMs -= heartbeatIntervalMs) {
      await sleep(Math.min(remainingMs, heartbeatIntervalMs));
      send({ type: 'alive' });
    }
  }

  /** Thinking blocks are meant for people only if they hold the narration. */
  #readText({ content }: BetaMessage): string {
    const texts = content.flatMap((block) => {
      if (block.type === 'thinking' && this.#asksForNarration) return block.thinking;
      return block.type === 'text' ? block.text : [];
    });
    return texts.join('\n\n').trim();
  }

  #reportReply({ content }: BetaMessage): void {
    for (const block of content) {
      if (block.type === 'text') this.#reportText(block.text.trim());
      if (block.type === 'thinking') this.#reportText(block.thinking.trim());
      if (block.type === 'tool_use') this.#reportToolUse(block);
    }
  }

  /** Reports the model's text. The first line is shown as the agent's progress; the other lines are only logged. */
  #reportText(text: string): void {
    if (text === '') return;
    for (const [i, line] of text.split('\n').entries()) {
      this.#deps.send({ type: i === 0 ? 'progress' : 'said', text: clip(line, maxTextLength) });
    }
  }

  #reportToolUse(toolUse: BetaToolUseBlock): void {
    const { toolset, send } = this.#deps;
    if (toolset.isAllowed(toolUse.name)) return send({ type: 'progress', text: describeToolUse(toolUse) });
    send({ type: 'denied', tool: clip(toolUse.name, 200), detail: summarizeToolInput(toolUse.input) });
  }

  #sendHeartbeat(): void {
    if (performance.now() - this.#lastHeartbeatMs < heartbeatIntervalMs) return;
    this.#lastHeartbeatMs = performance.now();
    this.#deps.send({ type: 'alive' });
  }
}

/**
 * Returns the blocks of a reply that belong in the history. A refusal is dropped, because it would cause another
 * refusal. Thinking blocks without a signature (from a truncated reply) are dropped, because the API rejects them.
 */
const blocksForHistory = ({ content, stop_reason }: BetaMessage): BetaContentBlock[] =>
  stop_reason === 'refusal' ? [] : content.filter((block) => block.type !== 'thinking' || block.signature !== '');

const toWireSummary = (text: string): string => clip(text.replaceAll(/(?![\n\t])\p{Cc}/gu, ''), maxSummaryLength);

const needsAnotherTurn = ({ stop_reason }: BetaMessage): boolean =>
  stop_reason === 'tool_use' || stop_reason === 'pause_turn';

const toFailedOutcome = (reason: string): AgentLoopOutcome => ({ type: 'failed', reason: clip(reason, maxTextLength) });
