import { z } from 'zod';
import { apiRefusalSchema } from '../../../protocol/causes.ts';
import { wallMsSchema } from '../../../protocol/values/ids.ts';

/** The order that the agent program gets in a file, as one JSON text. It does not contain the API key. */
export const orderSchema = z.object({
  /** The key gate's URL, and the pass that it accepts in place of a key. */
  baseUrl: z.string(),
  pass: z.string(),
  model: z.string(),
  /** The specialist's prompt; empty for a general agent. */
  specialist: z.string(),
  /** Names as in Claude Code; null for all tools. */
  tools: z.array(z.string()).nullable(),
  disallowedTools: z.array(z.string()),
  prompt: z.string(),
  followUp: z.string().nullable(),
  cwd: z.string(),
  sessionDir: z.string(),
  turns: z.number(),
  /** The time limit of a single command. */
  commandMs: z.number(),
  backoffMs: z.array(z.number()),
});
export type AgentRequest = z.infer<typeof orderSchema>;

/** What a person says while the agent works, as one line of JSON on standard input. */
export const wordsSchema = z.object({ key: z.string(), text: z.string() });
export type SaidWords = z.infer<typeof wordsSchema>;

/** In characters. Lines longer than 64 KiB arrive in pieces, and JSON may need six characters for one (`\u001b`). */
export const maxText = 8_000;
const textSchema = z.string().max(64 * 1024);

const outcomeSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('finished'), summary: textSchema.nullable() }),
  z.object({ type: z.literal('failed'), reason: textSchema }),
  z.object({ type: z.literal('quota'), until: wallMsSchema.nullable(), why: apiRefusalSchema }),
]);

/**
 * What the agent program writes to standard output, one JSON text per line. Anything that the agent starts can write
 * there too.
 */
export const lineSchema = z.discriminatedUnion('type', [
  /** Says only that the model is still sending: a stalled stream is detected by silence. */
  z.object({ type: z.literal('alive') }),
  z.object({ type: z.literal('progress'), text: textSchema }),
  /** These words are in the conversation now. */
  z.object({ type: z.literal('heard'), key: z.string().max(100) }),
  /** A line of the model's text. */
  z.object({ type: z.literal('said'), text: textSchema }),
  z.object({ type: z.literal('denied'), tool: textSchema, detail: textSchema }),
  /** Always the last line. */
  z.object({ type: z.literal('ended'), outcome: outcomeSchema }),
]);
export type WireMessage = z.infer<typeof lineSchema>;
export type Ended = Extract<WireMessage, { type: 'ended' }>['outcome'];
export type Tell = (line: WireMessage) => void;

/** Null for an unknown line: a newer program may send other types. */
export function parseLine(text: string): WireMessage | null {
  try {
    return lineSchema.safeParse(JSON.parse(text)).data ?? null;
  } catch {
    return null;
  }
}
