import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { apiRefusalSchema } from '../../../protocol/causes.ts';
import { Efforts } from '../../../protocol/values/attempt/effort.ts';
import { wallMsSchema } from '../../../protocol/values/ids.ts';

/** The request that the agent process reads from a JSON file. It does not contain the API key. */
export const agentRequestSchema = z.object({
  baseUrl: z.string(),
  /** The session token that the API proxy accepts in place of an API key. */
  pass: z.string(),
  model: z.string(),
  effort: z.enum(Efforts).optional(),
  /** The specialist's prompt; empty for a general agent. */
  specialist: z.string(),
  /** The allowed tools, named as in Claude Code. Null allows all tools. */
  tools: z.array(z.string()).nullable(),
  disallowedTools: z.array(z.string()),
  prompt: z.string(),
  /** The message that continues the session in `sessionDir`. Null starts a new session. */
  followUp: z.string().nullable(),
  clone: z.string(),
  cwd: z.string(),
  /** The folders outside the clone that the file tools reach. */
  extraDirs: z.array(z.string()),
  sessionDir: z.string(),
  /** Maximum number of model calls. */
  turns: z.number(),
  /** Timeout of a single shell command. */
  commandMs: z.number(),
  backoffMs: z.array(z.number()),
});
export type AgentRequest = z.infer<typeof agentRequestSchema>;

/** A user's note to the running agent, sent as one JSON line on stdin. */
export const noteMessageSchema = z.object({ key: z.string(), text: z.string() });
export type NoteMessage = z.infer<typeof noteMessageSchema>;

/**
 * Maximum length of the text in one message. The parent process splits lines longer than 64 KiB, and JSON escaping can
 * turn one character into six (`\u001b`). With this limit, no message is split.
 */
export const maxTextLength = 8_000;
/** A summary has no control characters, and so more room. This exceeds `Limits.plan`, so no plan is cut unnoticed. */
export const maxSummaryLength = 20_000;
const textSchema = z.string().max(64 * 1024);

const outcomeSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('finished'), summary: textSchema.nullable() }),
  z.object({
    type: z.literal('failed'),
    reason: textSchema,
    isFinal: z.literal(true).exactOptional(),
  }),
  z.object({ type: z.literal('quota'), until: wallMsSchema.nullable(), why: apiRefusalSchema }),
]);

/**
 * The JSON lines that the agent process writes to stdout. Treat them as untrusted: any child process of the agent can
 * write to the same stdout.
 */
export const wireMessageSchema = z.discriminatedUnion('type', [
  /** A heartbeat, sent while the model streams or a retry is pending. Missing heartbeats reveal a stalled stream. */
  z.object({ type: z.literal('alive') }),
  z.object({ type: z.literal('progress'), text: textSchema }),
  /** Acknowledges that the user's note with this key has been added to the conversation. */
  z.object({ type: z.literal('heard'), key: z.string().max(100) }),
  /** A line of the model's text. */
  z.object({ type: z.literal('said'), text: textSchema }),
  /** The model's last text beside a tool call. The line of the outcome has no room for it. */
  z.object({ type: z.literal('before-last'), text: textSchema }),
  /** The model called a tool that it is not allowed to use. */
  z.object({ type: z.literal('denied'), tool: textSchema, detail: textSchema }),
  z.object({ type: z.literal('wrote'), path: textSchema }),
  /** A background job that was still running at the end of the turn. */
  z.object({ type: z.literal('running'), command: textSchema }),
  /** The outcome of the run. Always the last line. */
  z.object({ type: z.literal('ended'), outcome: outcomeSchema }),
]);
export type WireMessage = z.infer<typeof wireMessageSchema>;
export type AgentLoopOutcome = Extract<WireMessage, { type: 'ended' }>['outcome'];
export type SendWireMessage = (line: WireMessage) => void;

/** Returns null for an invalid or unknown line. A newer agent version may send other types. */
export const parseWireMessage = (text: string): WireMessage | null => parseJsonAs(wireMessageSchema, text);
