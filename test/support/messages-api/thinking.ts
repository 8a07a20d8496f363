import { createHash } from 'node:crypto';
import type { Messages } from '@anthropic-ai/sdk/resources/messages';
import { blocksOf, type Call, type MessagesRequest, type RequestBlock } from './call.ts';
import type { Turn } from './script.ts';

/**
 * The rule "Preserved thinking: prefix checks" in Anthropic's documentation. The model's thinking is signed together
 * with everything that it was about: the system prompt, the tools and all messages before it. It is valid only as long
 * as a request sends these unchanged, and sends the previous thinking too, unless that was removed from the beginning.
 */
interface Signed {
  readonly id: string;
  readonly prefix: string;
  /** The id of the thinking before this one. */
  readonly previous: string | null;
}

/** The thinking at the beginning of the model's reply to this call. */
export function thinkingFor(
  call: Call,
  { blocks, stopReason, narration = '' }: Turn,
): readonly Messages.ThinkingBlock[] {
  const thinking = showsNarration(call) ? narration : '';
  if (blocks.length > 0) return [{ type: 'thinking', thinking, signature: signatureFor(call) }];
  // The limit was reached before the signature.
  return stopReason === 'max_tokens' ? [{ type: 'thinking', thinking: '', signature: '' }] : [];
}

export function showsNarration({ body, headers }: Call): boolean {
  const display = (body as { thinking?: { display?: string } }).thinking?.display;
  const hasBeta = headers['anthropic-beta']?.includes('thinking-display-updates-2026-08-18') === true;
  return display === 'summarized' || (display === 'updates' && hasBeta);
}

function signatureFor(call: Call): string {
  const prefix = prefixOf(call, call.messages.length);
  const previous = call.messages.flatMap(blocksOf).filter(isThinking).at(-1);
  const signed: Signed = { id: prefix, prefix, previous: (previous && signedIn(previous)?.id) ?? null };
  return Buffer.from(JSON.stringify(signed)).toString('base64');
}

/** Why the API would refuse the thinking in the call, or null if it is valid. */
export function invalidThinking(call: Call): string | null {
  let last: Signed | null = null;
  for (const [i, message] of call.messages.entries()) {
    for (const [j, block] of blocksOf(message).entries()) {
      if (!isThinking(block)) continue;
      const invalid = `messages.${i}.content.${j}: Invalid \`signature\` in \`thinking\` block`;
      const signed = signedIn(block);
      if (signed === null) return invalid;
      if (signed.prefix !== prefixOf(call, i) || (last !== null && signed.previous !== last.id)) {
        return `${invalid}. The block is bound to a different conversation. Remove the block, or set \`thinking.block_binding.prefix_mismatch_behavior\` to "drop_block".`;
      }
      last = signed;
    }
  }
  return null;
}

/** A hash of all that comes before this message, except for the thinking. */
function prefixOf({ body, messages }: Call, before: number): string {
  const { system = [], tools = [] } = body as Partial<MessagesRequest>;
  const said = messages.slice(0, before).flatMap((message) =>
    blocksOf(message)
      .filter((block) => !isThinking(block))
      .map((block) => [message.role, block]),
  );
  const prefix = JSON.stringify([blocksOf({ content: system }), tools, said], compared);
  return createHash('sha256').update(prefix).digest('hex');
}

/** Cache markers are not compared, and neither is the order of an object's fields. */
const compared = (_: string, value: unknown): unknown =>
  typeof value !== 'object' || value === null || Array.isArray(value)
    ? value
    : Object.fromEntries(
        Object.entries(value)
          .filter(([name]) => name !== 'cache_control')
          .sort(([one], [other]) => (one < other ? -1 : 1)),
      );

const isThinking = ({ type }: RequestBlock): boolean => type === 'thinking';

function signedIn({ signature }: RequestBlock): Signed | null {
  try {
    return JSON.parse(Buffer.from(String(signature), 'base64').toString('utf8')) as Signed;
  } catch {
    return null;
  }
}
