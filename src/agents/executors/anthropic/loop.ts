import { setTimeout as sleep } from 'node:timers/promises';
import type { Anthropic } from '@anthropic-ai/sdk';
import type { BetaMessageStream } from '@anthropic-ai/sdk/lib/BetaMessageStream';
import type { BetaContentBlock, BetaMessage, BetaToolUseBlock } from '@anthropic-ai/sdk/resources/beta';
import { clip } from '../../../base/lines.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import type { Conversation } from './conversation.ts';
import { classifyFailure } from './failures.ts';
import { describeUse, detailOf, type Toolset } from './tools.ts';
import { type AgentRequest, type Ended, maxText, type SaidWords, type Tell } from './wire.ts';

const maxTokens = 32_000;
/** The shortest time between two signs of life. */
const aliveEveryMs = 250;

/** A call that did not return a complete reply. */
class CallFailed extends Error {}

export interface LoopParts {
  readonly order: AgentRequest;
  readonly client: Anthropic;
  readonly toolset: Toolset;
  readonly conversation: Conversation;
  /** What people have said and the model has not heard. Grows while the loop runs. */
  readonly said: SaidWords[];
  readonly tell: Tell;
}

/**
 * Runs the model and its tools in turns until the model finishes or a limit is reached. The SDK's tool runner makes the
 * turns. After a failed call, a new runner continues from the last complete reply.
 */
export class AgentLoop {
  readonly #parts: LoopParts;
  #turnsLeft: number;
  /** Failed calls since the last complete reply. */
  #failures = 0;
  #lastAliveMs = 0;
  /** The ends of the work so far. After an earlier one, a person said more. */
  readonly #summaries: string[] = [];

  constructor(parts: LoopParts) {
    this.#parts = parts;
    this.#turnsLeft = parts.order.turns;
  }

  async run(): Promise<Ended> {
    for (;;) {
      try {
        const ended = this.#limitReached() ?? (await this.#takeTurns());
        if (ended !== null) return ended;
      } catch (error) {
        if (!(error instanceof CallFailed)) throw error;
        const ended = await this.#recover(error.cause);
        if (ended !== null) return ended;
      }
    }
  }

  #limitReached(): Ended | null {
    const { order } = this.#parts;
    return this.#turnsLeft > 0 ? null : failed(`the agent did not finish within ${order.turns} turns, its limit`);
  }

  /** Null if the loop should continue with a new runner. */
  async #takeTurns(): Promise<Ended | null> {
    const { order, client, toolset, conversation } = this.#parts;
    const runner = client.beta.messages.toolRunner({
      model: order.model,
      max_tokens: maxTokens,
      // Two cache breakpoints: one after the system prompt, which never changes, and one that the API moves along with
      // the end of the conversation.
      system: [{ type: 'text', text: conversation.system, cache_control: { type: 'ephemeral' } }],
      cache_control: { type: 'ephemeral' },
      tools: [...toolset.tools],
      messages: [...conversation.messages],
      max_iterations: this.#turnsLeft,
      stream: true,
      // The conversation stays in this program, not on a server.
      thread: false,
    });
    for await (const stream of runner) {
      const reply = await this.#replyOf(stream);
      const content = keptOf(reply);
      // The API sometimes returns an empty reply, but does not accept an empty message.
      if (content.length > 0) await conversation.add({ role: 'assistant', content });
      this.#tellOf(reply);
      if (!isGoingOn(reply)) return this.#afterLast(reply);
      const results = await runner.generateToolResponse();
      if (results !== null) await conversation.add(results);
      const ended = this.#limitReached();
      if (ended !== null) return ended;
      if (results !== null && (await this.#hear())) return null;
    }
    return null;
  }

  /** Adds what people have said to the conversation. False if that is nothing. */
  async #hear(): Promise<boolean> {
    const { conversation, said, tell } = this.#parts;
    const words = said.splice(0);
    if (words.length === 0) return false;
    await conversation.add({ role: 'user', content: words.map(({ text }) => text).join('\n') });
    for (const { key } of words) tell({ type: 'heard', key });
    return true;
  }

  async #replyOf(stream: BetaMessageStream): Promise<BetaMessage> {
    stream.on('streamEvent', () => this.#sayAlive());
    try {
      const reply = await stream.finalMessage();
      if (reply.stop_reason === null) throw new Error('the stream ended too early');
      this.#turnsLeft -= 1;
      this.#failures = 0;
      return reply;
    } catch (error) {
      throw new CallFailed('a call failed', { cause: error });
    }
  }

  /** Handles a reply that calls no tool or was cut off. */
  async #afterLast({ stop_reason, stop_details, content }: BetaMessage): Promise<Ended | null> {
    const { conversation } = this.#parts;
    const text = content.flatMap((block) => (block.type === 'text' ? [block.text] : [])).join('\n');
    switch (stop_reason) {
      case 'end_turn':
      case 'stop_sequence': {
        if (text.trim() !== '') this.#summaries.push(text.trim());
        if (await this.#hear()) return null;
        const summary = this.#summaries.join('\n\n');
        return { type: 'finished', summary: summary === '' ? null : clip(summary, maxText) };
      }
      case 'max_tokens':
        await conversation.object(
          'Your reply was cut off: it was too long. Nothing that it asked for was done. Go on in shorter steps.',
        );
        return null;
      case 'model_context_window_exceeded':
        await conversation.object(
          'Your reply was cut off: the conversation had become too long. Nothing that it asked for was done. Go on.',
        );
        return (await conversation.shorten()) ? null : this.#startAgain('the conversation is too long for the model');
      case 'refusal':
        return this.#startAgain(`the model refused: ${stop_details?.explanation ?? (text || 'it gave no reason')}`);
      default:
        return failed(`the model stopped, for the reason \`${stop_reason}\``);
    }
  }

  /** Handles a failed call. Null if the call should be retried. */
  async #recover(error: unknown): Promise<Ended | null> {
    const { order, conversation, tell } = this.#parts;
    const failure = classifyFailure(error, wallMs(Date.now()));
    switch (failure.type) {
      case 'final':
        return failed(failure.reason);
      case 'refused':
        return this.#startAgain(failure.reason);
      case 'quota':
        return failure;
      case 'too-long':
        tell({ type: 'progress', text: 'the conversation has become too long: forgetting what is long past' });
        if (await conversation.shorten()) return null;
        return this.#startAgain(`the conversation is too long (${failure.reason})`);
      case 'passing': {
        const pauseMs = order.backoffMs[this.#failures];
        if (pauseMs === undefined) return failed(`${failure.reason}; tried ${this.#failures + 1} times`);
        this.#failures += 1;
        await this.#wait(failure.waitMs ?? pauseMs, failure.reason);
        return null;
      }
    }
  }

  /**
   * The reason may lie in the history, and every later attempt would fail in the same way. So a new conversation goes on
   * with the work, once. Null if it does.
   */
  #startAgain(reason: string): Ended | null {
    const { conversation, tell } = this.#parts;
    if (!conversation.restart()) return failed(reason);
    tell({ type: 'progress', text: clip(`going on in a new conversation: ${reason}`, maxText) });
    return null;
  }

  async #wait(ms: number, why: string): Promise<void> {
    const { tell } = this.#parts;
    const again = `try ${this.#failures + 1} of ${this.#parts.order.backoffMs.length + 1} in ${Math.ceil(ms / 1_000)} s`;
    tell({ type: 'progress', text: clip(`${why}: ${again}`, maxText) });
    for (let leftMs = ms; leftMs > 0; leftMs -= aliveEveryMs) {
      await sleep(Math.min(leftMs, aliveEveryMs));
      tell({ type: 'alive' });
    }
  }

  #tellOf({ content }: BetaMessage): void {
    for (const block of content) {
      if (block.type === 'text') this.#tellOfText(block.text.trim());
      if (block.type === 'tool_use') this.#tellOfUse(block);
    }
  }

  /** The first line is shown as the agent's progress. */
  #tellOfText(text: string): void {
    if (text === '') return;
    for (const [i, line] of text.split('\n').entries()) {
      this.#parts.tell({ type: i === 0 ? 'progress' : 'said', text: clip(line, maxText) });
    }
  }

  #tellOfUse(use: BetaToolUseBlock): void {
    const { toolset, tell } = this.#parts;
    if (toolset.isAllowed(use.name)) return tell({ type: 'progress', text: describeUse(use) });
    tell({ type: 'denied', tool: clip(use.name, 200), detail: detailOf(use.input) });
  }

  #sayAlive(): void {
    if (performance.now() - this.#lastAliveMs < aliveEveryMs) return;
    this.#lastAliveMs = performance.now();
    this.#parts.tell({ type: 'alive' });
  }
}

/**
 * The part of a reply that later calls may contain. A refusal would cause the next one, and the API does not accept
 * thinking that was cut off before its signature.
 */
const keptOf = ({ content, stop_reason }: BetaMessage): BetaContentBlock[] =>
  stop_reason === 'refusal' ? [] : content.filter((block) => block.type !== 'thinking' || block.signature !== '');

const isGoingOn = ({ stop_reason }: BetaMessage): boolean => stop_reason === 'tool_use' || stop_reason === 'pause_turn';

const failed = (reason: string): Ended => ({ type: 'failed', reason: clip(reason, maxText) });
