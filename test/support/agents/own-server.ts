import type { ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { type LocalServer, listenLocally } from '../git/git-server.ts';

export interface AskedModel {
  readonly model: string;
  readonly messages: readonly { readonly role: string; readonly content: unknown }[];
}

interface Options {
  readonly model: string;
  /** The command that its model runs before it ends. */
  readonly command: string;
  /** In characters. Longer conversations are refused, in the words of llama.cpp. */
  readonly context?: number;
  /** What it reports about itself, by path. */
  readonly reports?: Readonly<Record<string, object>>;
}

/**
 * A model's server at home. Streams have the events and the few figures of llama.cpp's server, and an unknown model or
 * path is refused as by Ollama.
 */
export class OwnServer implements AsyncDisposable {
  readonly calls: AskedModel[] = [];
  readonly #options: Options;
  #server: LocalServer | null = null;

  private constructor(options: Options) {
    this.#options = options;
  }

  static async start(options: Options): Promise<OwnServer> {
    const own = new OwnServer(options);
    own.#server = await listenLocally(async (request, response) => {
      const body = await text(request);
      if (request.method === 'GET' && request.url === '/') return void response.end('Ollama is running');
      if (/^\/v1\/messages(?:\?|$)/.test(request.url ?? '')) return own.#answer(JSON.parse(body), response);
      const report = options.reports?.[request.url ?? ''];
      if (report !== undefined) return void response.end(JSON.stringify(report));
      response.writeHead(404, { 'content-type': 'text/plain' });
      response.end('404 page not found');
    });
    return own;
  }

  get url(): string {
    return this.#server?.origin ?? '';
  }

  #answer(asked: AskedModel, response: ServerResponse): void {
    const { model, command, context = 1_000_000 } = this.#options;
    this.calls.push(asked);
    if (asked.model !== model) {
      const error = { type: 'not_found_error', message: `model '${asked.model}' not found` };
      return refuse(response, 404, { type: 'error', error, request_id: 'req_1' });
    }
    const size = JSON.stringify(asked.messages).length;
    if (size > context) {
      const message = `request (${size} tokens) exceeds the available context size (${context} tokens), try increasing it`;
      const error = { code: 400, message, type: 'exceed_context_size_error', n_prompt_tokens: size, n_ctx: context };
      return refuse(response, 400, { error });
    }
    const isDone = asked.messages.some(({ role }) => role === 'assistant');
    const block = isDone ? { type: 'text', text: '' } : { type: 'tool_use', id: 'Jgpl', name: 'bash' };
    const delta = isDone
      ? { type: 'text_delta', text: 'The greeting is fixed.' }
      : { type: 'input_json_delta', partial_json: JSON.stringify({ command }) };
    const usage = { cache_read_input_tokens: 8, input_tokens: 2, output_tokens: 0 };
    const message = { id: 'chatcmpl-1', type: 'message', role: 'assistant', content: [], model: `${model}.gguf` };
    const stop = { stop_reason: isDone ? 'end_turn' : 'tool_use', stop_sequence: null };
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    for (const event of [
      { type: 'message_start', message: { ...message, stop_reason: null, stop_sequence: null, usage } },
      { type: 'content_block_start', index: 0, content_block: block },
      { type: 'content_block_delta', index: 0, delta },
      { type: 'content_block_stop', index: 0 },
      { type: 'message_delta', delta: stop, usage: { output_tokens: 2 } },
      { type: 'message_stop' },
    ])
      response.write(`event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`);
    response.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server?.close();
  }
}

function refuse(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(JSON.stringify(body));
}
