/**
 * The agent process of the `anthropic` executor. The agent runs in a separate process so that its whole process tree
 * can be sandboxed and killed.
 *
 * The only argument is the path of a JSON file with the `AgentRequest`. The process reads user notes from stdin and
 * writes its messages to stdout, both as JSON lines (see `wire-protocol.ts`).
 */
import { readFileSync, writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { LimitError, orLimitError } from '../../../base/evidence-limits.ts';
import { createClient } from './client.ts';
import { Conversation } from './conversation.ts';
import { RepositoryInstructions } from './instructions.ts';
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

async function runAgent(request: AgentRequest): Promise<AgentLoopOutcome> {
  const instructions = await RepositoryInstructions.open(request.clone, request.cwd);
  const toolset = createToolset(request, instructions);
  const system = await buildSystemPrompt(request.specialist, instructions);
  const conversation = await Conversation.open(request.sessionDir, { ...request, system, tools: toolset.tools });
  const verb = conversation.isResumed ? 'goes on' : 'begins';
  send({ type: 'progress', text: `session ${conversation.id} ${verb} (${request.model})` });
  const pendingNotes: NoteMessage[] = [];
  createInterface({ input: process.stdin }).on('line', (line) =>
    pendingNotes.push(noteMessageSchema.parse(JSON.parse(line))),
  );
  const loop = new AgentLoop({ request, client: createClient(request), toolset, conversation, pendingNotes, send });
  try {
    const outcome = await loop.run();
    for (const path of toolset.writtenPaths) send({ type: 'wrote', path });
    for (const command of await toolset.listRunningJobs()) send({ type: 'running', command });
    return outcome;
  } finally {
    await toolset.close();
  }
}

const [, , requestFile = ''] = process.argv;
const outcome = await orLimitError(runAgent(agentRequestSchema.parse(JSON.parse(readFileSync(requestFile, 'utf8')))));
// Another attempt would meet the same limit.
send({
  type: 'ended',
  outcome: outcome instanceof LimitError ? { type: 'failed', reason: outcome.message, isFinal: true } : outcome,
});
// Exit explicitly: the connection pool or a background command would keep this process alive.
process.exit(0);
