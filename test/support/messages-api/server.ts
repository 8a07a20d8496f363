import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { bearerIn, ScriptedServer } from '../agents/scripted-server.ts';
import { type Call, callOf, type RecordedRequest, requestSchema } from './call.ts';
import { eventsOf, messageOf, sse } from './events.ts';
import { objectionTo } from './rules.ts';
import { badKey, type Refusal, type Reply, refusal, type Turn } from './script.ts';
import { thinkingFor } from './thinking.ts';

/**
 * A Messages API over real HTTP that plays a script: `POST /v1/messages`, as a stream or complete, and
 * `/v1/messages/count_tokens`. The model thinks before each turn. The API refuses what the real one refuses: an
 * inconsistent history, a change to what the model has thought about, too many cached blocks, or a wrong key.
 */
export class MessagesApi extends ScriptedServer {
  protected keyIn(headers: RecordedRequest['headers']): string | null {
    return headers['x-api-key'] ?? bearerIn(headers);
  }

  protected async answer(recorded: RecordedRequest, response: ServerResponse): Promise<void> {
    const route = `${recorded.method} ${recorded.path}`;
    if (route !== 'POST /v1/messages' && route !== 'POST /v1/messages/count_tokens') {
      return refuse(response, refusal(404, 'not_found_error', 'Not found'));
    }
    if (!this.accepts(recorded)) return refuse(response, badKey());
    if (route.endsWith('count_tokens')) {
      return sendJson(response, 200, { input_tokens: Math.ceil(JSON.stringify(recorded.body).length / 4) });
    }
    const call = this.#callOf(recorded);
    if (typeof call === 'string') {
      this.objections.push(call);
      return refuse(response, refusal(400, 'invalid_request_error', call));
    }
    this.calls.push(call);
    await send(response, call, await this.script(call));
  }

  /** The call, or what is wrong with it. */
  #callOf(recorded: RecordedRequest): Call | string {
    const parsed = requestSchema.safeParse(recorded.body);
    if (!parsed.success) return parsed.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`).join();
    const call = callOf(recorded, parsed.data);
    return objectionTo(call) ?? call;
  }
}

async function send(response: ServerResponse, call: Call, reply: Reply): Promise<void> {
  switch (reply.type) {
    case 'refusal':
      return refuse(response, reply);
    case 'turn': {
      const message = messageOf(reply, call.model, ...thinkingFor(call, reply));
      if (!call.stream) return sendJson(response, 200, message, reply.headers);
      await sendEvents(response, reply, eventsOf(message).map(sse));
      return void response.end();
    }
    case 'broken': {
      const all = eventsOf(messageOf(reply.turn, call.model)).map(sse);
      const whole = all.slice(0, reply.afterEvents);
      if (reply.ends === 'silence') {
        await sendEvents(response, reply.turn, whole);
        if (!response.destroyed) await once(response, 'close');
        return;
      }
      const half = all[reply.afterEvents]?.slice(0, 30) ?? '';
      await sendEvents(response, reply.turn, [...whole, half]);
      response.destroy();
    }
  }
}

async function sendEvents(response: ServerResponse, turn: Turn, texts: readonly string[]): Promise<void> {
  response.writeHead(200, {
    'content-type': 'text/event-stream; charset=utf-8',
    'cache-control': 'no-cache',
    ...commonHeaders,
    ...turn.headers,
  });
  response.flushHeaders();
  for (const one of texts) {
    // Sends each event before the next, so that they have arrived if the connection is then destroyed.
    await new Promise<void>((resolve) => response.write(one, () => resolve()));
  }
}

const commonHeaders = { 'request-id': 'req_scripted' };

const refuse = (response: ServerResponse, { status, body, headers }: Refusal): void =>
  sendJson(response, status, body, headers);

function sendJson(response: ServerResponse, status: number, body: unknown, headers: Turn['headers'] = {}): void {
  response.writeHead(status, { 'content-type': 'application/json', ...commonHeaders, ...headers });
  response.end(JSON.stringify(body));
}
