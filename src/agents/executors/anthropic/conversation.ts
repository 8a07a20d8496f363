import { hash, randomUUID } from 'node:crypto';
import type {
  BetaContentBlockParam,
  BetaMessageParam,
  BetaToolResultBlockParam,
} from '@anthropic-ai/sdk/resources/beta';
import { restartText } from '../restart-text.ts';
import { loadSession, type Session, saveSession } from './session-file.ts';

/** `compact` replaces only tool results that are longer than this. */
const minElidedLength = 500;
const elidedResultText = '[left out: this is long past, and the conversation had become too long]';
/** In a request with more images, the API accepts only 2,000 pixels a side, and rejects most full-page screenshots. */
export const maxImages = 20;
const droppedImageText = '[An older image was removed from this conversation. Read its file again if you need it.]';
const interruptedResultText = 'interrupted: the result is unknown. Check before you repeat it.';
const newInstructionsText = 'Your instructions have changed. From now on, these replace the earlier ones:';

export interface ConversationSetup {
  readonly prompt: string;
  /** The message that continues a saved session. Null starts a new session. */
  readonly followUp: string | null;
  /** The current system prompt, which may differ from that of a resumed session. */
  readonly system: string;
  readonly tools: readonly unknown[];
}

/**
 * The message history and system prompt of one session.
 *
 * The API rejects a thinking block if anything before that block has changed: the system prompt, the tools or a
 * message. The history is therefore resent unchanged, and new instructions are sent as a new message. If a change is
 * unavoidable, all thinking blocks are removed, which the API allows. See
 * platform.claude.com/docs/en/build-with-claude/preserved-thinking/prefix-checks.
 *
 * The conversation is saved after every message. If the process is killed between a reply and its tool results, the
 * next `open` reports those tool calls as interrupted.
 */
export class Conversation {
  readonly id: string;
  readonly isResumed: boolean;
  readonly #folder: string;
  readonly #setup: ConversationSetup;
  #systemPrompt: string;
  #messages: BetaMessageParam[];
  #hasRestarted = false;

  private constructor(folder: string, setup: ConversationSetup, savedSession: Session | null) {
    this.#folder = folder;
    this.#setup = setup;
    this.id = savedSession?.id ?? randomUUID();
    this.isResumed = savedSession !== null;
    this.#systemPrompt = setup.system;
    this.#messages = savedSession === null ? [buildFirstMessage(setup)] : [...savedSession.messages];
  }

  /** Resumes the session in `folder` if there is one and `followUp` is given. Otherwise starts a new session. */
  static async open(folder: string, setup: ConversationSetup): Promise<Conversation> {
    const savedSession = setup.followUp === null ? null : await loadSession(folder);
    const conversation = new Conversation(folder, setup, savedSession);
    if (savedSession !== null) conversation.#resume(savedSession);
    await conversation.#save();
    return conversation;
  }

  #resume({ opening: savedSetup }: Session): void {
    const { system, tools, followUp } = this.#setup;
    const updates: string[] = [];
    if (savedSetup?.tools === hashTools(tools)) {
      this.#systemPrompt = savedSetup.system;
      if (savedSetup.instructions !== system) updates.push(`${newInstructionsText}\n\n${system}`);
    } else {
      this.#dropThinking();
    }
    const texts = [...updates, ...(followUp === null ? [] : [followUp])].map((text) => ({
      type: 'text' as const,
      text,
    }));
    this.#messages.push({ role: 'user', content: [...this.#buildErrorResults(interruptedResultText), ...texts] });
  }

  /** The system prompt, which stays constant for the whole conversation. */
  get systemPrompt(): string {
    return this.#systemPrompt;
  }

  get messages(): readonly BetaMessageParam[] {
    return this.#messages;
  }

  async add(message: BetaMessageParam): Promise<void> {
    this.#messages.push(message);
    await this.#save();
  }

  /** Tells the model that its last reply was unusable and that none of its tool calls were run. */
  async rejectReply(text: string): Promise<void> {
    await this.add({ role: 'user', content: [...this.#buildErrorResults(text), { type: 'text', text }] });
  }

  /**
   * Removes all thinking blocks, and replaces the older half of the long tool results with a placeholder. Returns false
   * if there was nothing to remove.
   */
  async compact(): Promise<boolean> {
    const longResults = this.#messages
      .flatMap(blocksOf)
      .filter((block) => block.type === 'tool_result')
      .filter(({ content }) => JSON.stringify(content ?? '').length > minElidedLength);
    for (const block of longResults.slice(0, Math.ceil(longResults.length / 2))) block.content = elidedResultText;
    const isShorter = this.#dropThinking() || longResults.length > 0;
    if (isShorter) await this.#save();
    return isShorter;
  }

  /**
   * Replaces the oldest images with a placeholder if there are too many, and returns whether it did. Each change of the
   * history costs the prompt cache, so it makes room for ten more. Images that the model has yet to see stay if they fit.
   */
  async dropOldImages(): Promise<boolean> {
    const images = listImages(this.#messages);
    if (images.length <= maxImages) return false;
    const unseen = listImages(
      this.#messages.slice(this.#messages.findLastIndex(({ role }) => role === 'assistant') + 1),
    );
    const keptCount = Math.min(Math.max(unseen.length, maxImages / 2), maxImages);
    for (const { content, index } of images.slice(0, -keptCount))
      content[index] = { type: 'text', text: droppedImageText };
    this.#dropThinking();
    await this.#save();
    return true;
  }

  /**
   * Discards a history that the API rejects, and starts over from the task prompt and the notes. Returns false if the
   * model has not replied yet, or if the conversation has already been restarted.
   * The old history stays on disk until the model replies, because the rejection may have had another cause.
   */
  restart(deliveredNotes: readonly string[]): boolean {
    if (this.#hasRestarted || !this.#messages.some(({ role }) => role === 'assistant')) return false;
    this.#hasRestarted = true;
    this.#systemPrompt = this.#setup.system;
    this.#messages = [buildFirstMessage(this.#setup, ...deliveredNotes, restartText)];
    return true;
  }

  /** Returns an error result with `text` for every tool call in the model's last message. */
  #buildErrorResults(text: string): BetaToolResultBlockParam[] {
    const lastMessage = this.#messages.at(-1);
    if (lastMessage?.role !== 'assistant') return [];
    return blocksOf(lastMessage).flatMap((block) =>
      block.type === 'tool_use'
        ? [{ type: 'tool_result' as const, tool_use_id: block.id, content: text, is_error: true }]
        : [],
    );
  }

  /**
   * Removes all thinking blocks; removing only some would invalidate the rest. Returns false if the history has no
   * thinking blocks.
   */
  #dropThinking(): boolean {
    if (!this.#messages.flatMap(blocksOf).some(isThinking)) return false;
    // The API rejects empty messages.
    this.#messages = this.#messages.map(withoutThinking).filter(({ content }) => content?.length !== 0);
    return true;
  }

  async #save(): Promise<void> {
    const { system: instructions, tools } = this.#setup;
    const opening = { system: this.#systemPrompt, tools: hashTools(tools), instructions };
    await saveSession(this.#folder, { id: this.id, messages: this.#messages, opening });
  }
}

const buildFirstMessage = (
  { prompt, followUp }: ConversationSetup,
  ...extraTexts: readonly string[]
): BetaMessageParam => ({
  role: 'user',
  content: [prompt, ...(followUp === null ? [] : [followUp]), ...extraTexts].join('\n'),
});

const blocksOf = ({ content }: BetaMessageParam): readonly BetaContentBlockParam[] =>
  Array.isArray(content) ? content : [];

/** Lists the place of each image, oldest first. Only the results of tools contain images. */
const listImages = (messages: readonly BetaMessageParam[]) =>
  messages.flatMap(blocksOf).flatMap((block) => {
    const content = block.type === 'tool_result' && Array.isArray(block.content) ? block.content : [];
    return content.flatMap(({ type }, index) => (type === 'image' ? { content, index } : []));
  });

const isThinking = ({ type }: BetaContentBlockParam): boolean => type === 'thinking' || type === 'redacted_thinking';

const withoutThinking = (message: BetaMessageParam): BetaMessageParam =>
  message.role === 'assistant' && Array.isArray(message.content)
    ? { ...message, content: blocksOf(message).filter((block) => !isThinking(block)) }
    : message;

const hashTools = (tools: readonly unknown[]): string => hash('sha256', JSON.stringify(tools));
