/**
 * The agent of the `anthropic` executor. It is a separate program so that its whole process tree can be confined and
 * killed. Its argument names the file with its order. It hears people on standard input and reports on standard output,
 * one JSON text per line (`wire.ts`).
 */
import { readFileSync, writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { Anthropic } from '@anthropic-ai/sdk';
import { EnvHttpProxyAgent, fetch } from 'undici';
import { Conversation } from './conversation.ts';
import { AgentLoop } from './loop.ts';
import { systemPrompt } from './system-prompt.ts';
import { toolsFor } from './tools.ts';
import { type AgentRequest, type Ended, orderSchema, type SaidWords, type WireMessage, wordsSchema } from './wire.ts';

const stdout = 1;

const tell = (line: WireMessage): void => void writeSync(stdout, `${JSON.stringify(line)}\n`);

/** An own server may need many minutes before its first word. The executor ends a run that is silent for too long. */
const patience = { headersTimeout: 0, bodyTimeout: 0 };
const longestMs = 2 ** 31 - 1;

/** In a sandbox, the proxy that the environment names is the only way out, even to 127.0.0.1. */
function clientFor({ baseUrl, pass }: AgentRequest): Anthropic {
  return new Anthropic({
    apiKey: pass,
    authToken: null,
    baseURL: baseUrl,
    // Only `loop.ts` retries calls; it reports what it waits for.
    maxRetries: 0,
    timeout: longestMs,
    // From the same package as the dispatcher: node's built-in `fetch` uses another version of undici.
    fetch: fetch as unknown as typeof globalThis.fetch,
    fetchOptions: { dispatcher: new EnvHttpProxyAgent({ noProxy: '', ...patience }) as never },
  });
}

async function work(order: AgentRequest): Promise<Ended> {
  const toolset = toolsFor(order.cwd, order, order.commandMs);
  const system = await systemPrompt(order.specialist, order.cwd);
  const conversation = await Conversation.open(order.sessionDir, { ...order, system, tools: toolset.tools });
  const how = conversation.isResumed ? 'goes on' : 'begins';
  tell({ type: 'progress', text: `session ${conversation.id} ${how} (${order.model})` });
  const said: SaidWords[] = [];
  createInterface({ input: process.stdin }).on('line', (line) => said.push(wordsSchema.parse(JSON.parse(line))));
  const loop = new AgentLoop({ order, client: clientFor(order), toolset, conversation, said, tell });
  try {
    return await loop.run();
  } finally {
    await toolset.close();
  }
}

const [, , orderFile = ''] = process.argv;
tell({ type: 'ended', outcome: await work(orderSchema.parse(JSON.parse(readFileSync(orderFile, 'utf8')))) });
// Otherwise the connection pool, or a command left in the background, would keep this process alive.
process.exit(0);
