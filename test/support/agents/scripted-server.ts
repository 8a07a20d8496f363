import type { IncomingMessage, ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { zstdDecompressSync } from 'node:zlib';
import { parseJson } from '../../../src/base/parse-json.ts';
import { type LocalServer, listenLocally } from '../git/git-server.ts';
import type { Call, RecordedRequest } from '../messages-api/call.ts';
import type { Script } from '../messages-api/script.ts';
import type { ScriptedApi } from './scripted-api.ts';

/** What all scripted APIs share: a server, the accepted keys, and a record of what was asked. */
export abstract class ScriptedServer implements ScriptedApi {
  /** Every request, including refused ones and those for unknown paths. */
  readonly requests: RecordedRequest[] = [];
  /** The valid calls of the model, in order. */
  readonly calls: Call[] = [];
  /**
   * The reasons for 400 answers under the real API's rules. Unless a test expects them, they are mistakes of the
   * client.
   */
  readonly objections: string[] = [];
  script: Script;
  readonly #keys: ReadonlySet<string> | null;
  #server: LocalServer | null = null;

  /** `keys` are the accepted keys. Without it, every key is accepted. */
  constructor(script: Script, keys?: readonly string[]) {
    this.script = script;
    this.#keys = keys === undefined ? null : new Set(keys);
  }

  protected abstract keyIn(headers: RecordedRequest['headers']): string | null;
  protected abstract answer(recorded: RecordedRequest, response: ServerResponse): Promise<void>;

  /** The API's base URL. */
  get url(): string {
    if (this.#server === null) throw new Error('the scripted API was not started');
    return this.#server.origin;
  }

  async start(): Promise<this> {
    this.#server = await listenLocally(async (request, response) => {
      const recorded = await this.#record(request);
      this.requests.push(recorded);
      await this.answer(recorded, response);
    });
    return this;
  }

  async close(): Promise<void> {
    await this.#server?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  protected accepts({ key }: RecordedRequest): boolean {
    return key !== null && this.#keys?.has(key) !== false;
  }

  async #record(request: IncomingMessage): Promise<RecordedRequest> {
    const bytes = await buffer(request);
    const raw = (request.headers['content-encoding'] === 'zstd' ? zstdDecompressSync(bytes) : bytes).toString('utf8');
    const headers = Object.fromEntries(Object.entries(request.headers).map(([name, value]) => [name, String(value)]));
    const path = (request.url ?? '').split('?')[0] ?? '';
    return { method: request.method ?? '', path, headers, body: parseJson(raw) ?? raw, key: this.keyIn(headers) };
  }
}

export const bearerIn = ({ authorization = '' }: RecordedRequest['headers']): string | null =>
  /^Bearer (.+)$/i.exec(authorization)?.[1] ?? null;
