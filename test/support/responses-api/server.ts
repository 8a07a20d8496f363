import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { ApiKind } from '../agents/scripted-api.ts';
import { bearerIn, ScriptedServer } from '../agents/scripted-server.ts';
import type { Call, RecordedRequest } from '../messages-api/call.ts';
import type { Refusal, Reply } from '../messages-api/script.ts';
import { callIn } from './call.ts';
import { eventsOf } from './events.ts';
import { openAiRefusals } from './refusals.ts';

/**
 * A Responses API over real HTTP that plays a script: `POST …/responses`, always as a stream, as Codex asks for it. It
 * refuses a wrong key, and a history that does not fit together.
 */
export class ResponsesApi extends ScriptedServer {
  protected keyIn(headers: RecordedRequest['headers']): string | null {
    return bearerIn(headers);
  }

  protected async answer(recorded: RecordedRequest, response: ServerResponse): Promise<void> {
    if (recorded.method !== 'POST' || !recorded.path.endsWith('/responses')) {
      response.writeHead(404, { 'content-type': 'application/json' });
      return void response.end('{}');
    }
    if (!this.accepts(recorded)) return refuse(response, openAiRefusals.badKey());
    const call = callIn(recorded);
    if (typeof call === 'string') {
      this.objections.push(call);
      return refuse(response, { type: 'refusal', status: 400, body: { error: { message: call } } });
    }
    this.calls.push(call);
    await send(response, call, await this.script(call));
  }
}

/** OpenAI's API. */
export const responsesApi: ApiKind = {
  refusals: openAiRefusals,
  start: (script, keys) => new ResponsesApi(script, keys).start(),
};

async function send(response: ServerResponse, call: Call, reply: Reply): Promise<void> {
  if (reply.type === 'refusal') return refuse(response, reply);
  const turn = reply.type === 'turn' ? reply : reply.turn;
  const all = eventsOf(turn, call);
  response.writeHead(200, { 'content-type': 'text/event-stream; charset=utf-8', ...turn.headers });
  response.flushHeaders();
  const sent = reply.type === 'turn' ? all : all.slice(0, reply.afterEvents);
  for (const one of sent) await write(response, one);
  if (reply.type === 'turn') return void response.end();
  if (reply.ends === 'cut') {
    await write(response, all[reply.afterEvents]?.slice(0, 30) ?? '');
    return void response.destroy();
  }
  if (!response.destroyed) await once(response, 'close');
}

/** Sends each event before the next, so that they have arrived if the connection is then destroyed. */
const write = (response: ServerResponse, event: string): Promise<void> =>
  new Promise((resolve) => response.write(event, () => resolve()));

function refuse(response: ServerResponse, { status, body, headers }: Refusal): void {
  response.writeHead(status, { 'content-type': 'application/json', ...headers });
  response.end(JSON.stringify(body));
}
