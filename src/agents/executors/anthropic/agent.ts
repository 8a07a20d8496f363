/**
 * The agent process of the `anthropic` executor. The agent runs in a separate process so that its whole process tree
 * can be sandboxed and killed.
 *
 * The only argument is the path of a JSON file with the `AgentRequest`. The process reads user notes from stdin and
 * writes its messages to stdout, both as JSON lines (see `wire-protocol.ts`).
 */
import { readFileSync, writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { Anthropic } from '@anthropic-ai/sdk';
import { EnvHttpProxyAgent, fetch } from 'undici';
import { Conversation } from './conversation.ts';
import { AgentLoop } from './loop.ts';
import { buildSystemPrompt } from './system-prompt.ts';
import { createToolset } from './tools.ts';
import {
  type AgentLoopOutcome,
  type AgentRequest,
  agentRequestSchema,
  type NoteMessage,
  noteMessageSchema,
  type WireMessage,
} from './wire-protocol.ts';

const stdoutFd = 1;

const send = (line: WireMessage): void => void writeSync(stdoutFd, `${JSON.stringify(line)}\n`);

/**
 * Disables the HTTP timeouts, because a self-hosted server may take many minutes to send its first token. The parent
 * process enforces an idle timeout instead.
 */
const noTimeouts = { headersTimeout: 0, bodyTimeout: 0 };
const maxTimeoutMs = 2 ** 31 - 1;

/** Creates the API client. Inside a sandbox, all traffic must use the proxy from the environment, even to 127.0.0.1. */
function createClient({ baseUrl, pass: sessionToken }: AgentRequest): Anthropic {
  return new Anthropic({
    apiKey: sessionToken,
    authToken: null,
    baseURL: baseUrl,
    // `AgentLoop` retries failed calls itself, so that it can report the reason for each wait.
    maxRetries: 0,
    timeout: maxTimeoutMs,
    // Use `fetch` from the same undici as the dispatcher: Node's built-in `fetch` uses another version.
    fetch: fetch as unknown as typeof globalThis.fetch,
    fetchOptions: { dispatcher: new EnvHttpProxyAgent({ noProxy: '', ...noTimeouts }) as never },
  });
}

async function runAgent(request: AgentRequest): Promise<AgentLoopOutcome> {
  const toolset = createToolset(request.cwd, request, request.commandMs);
  const system = await buildSystemPrompt(request.specialist, request.cwd);
  const conversation = await Conversation.open(request.sessionDir, { ...request, system, tools: toolset.tools });
  const verb = conversation.isResumed ? 'goes on' : 'begins';
  send({ type: 'progress', text: `session ${conversation.id} ${verb} (${request.model})` });
  const pendingNotes: NoteMessage[] = [];
  createInterface({ input: process.stdin }).on('line', (line) =>
    pendingNotes.push(noteMessageSchema.parse(JSON.parse(line))),
  );
  const loop = new AgentLoop({ request, client: createClient(request), toolset, conversation, pendingNotes, send });
  try {
    return await loop.run();
  } finally {
    await toolset.close();
  }
}

const [, , requestFile = ''] = process.argv;
send({
  type: 'ended',
  outcome: await runAgent(agentRequestSchema.parse(JSON.parse(readFileSync(requestFile, 'utf8')))),
});
// Exit explicitly: the connection pool or a background command would keep this process alive.
process.exit(0);
