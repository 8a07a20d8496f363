import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TokenBucket } from '../../../../src/base/token-bucket.ts';
import { createReplyService } from '../../../../src/daemon/requests/replies.ts';
import type { ControlAppDeps } from '../../../../src/peer/control/app.ts';
import { stubControlDeps } from '../../../../src/peer/control/app.ts';
import type { HttpRateLimiters } from '../../../../src/peer/control/http/guard.ts';
import { type HttpApi, openHttpApi } from '../../../../src/peer/control/http/server.ts';
import type { PageAccess } from '../../../../src/peer/control/http/sign-in.ts';
import { type ControlServer, serveControl } from '../../../../src/peer/control/server.ts';
import type { FakeService } from '../fake-service.ts';

export const pageUrl = new URL('https://mesh.example.org');
export const token = 'the-token-of-this-test';
const manyRequests = (): TokenBucket => new TokenBucket(1_000_000, 1_000_000);
const unlimited = (): HttpRateLimiters => ({ withToken: manyRequests(), withoutToken: manyRequests() });

interface ServedOptions {
  readonly extras?: ControlAppDeps;
  readonly onStop?: () => void;
  readonly allowances?: HttpRateLimiters;
}

export interface HttpRequest {
  readonly method?: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The HTTP API of a peer that the test plays, on a free port. */
export class Served implements AsyncDisposable {
  readonly folder: string;
  readonly #api: HttpApi;
  readonly #control: ControlServer;

  private constructor(folder: string, api: HttpApi, control: ControlServer) {
    [this.folder, this.#api, this.#control] = [folder, api, control];
  }

  static async start(
    service: FakeService,
    { extras, onStop = () => {}, allowances = unlimited() }: ServedOptions = {},
  ): Promise<Served> {
    const api = await openHttpApi({
      address: { host: '127.0.0.1', port: 0 },
      token,
      rateLimiters: allowances,
      pageUrl,
    });
    const folder = mkdtempSync(join(tmpdir(), 'http-'));
    const replies = createReplyService({ PEER_HOME: folder }, service, () => {});
    const deps = { ...(extras ?? stubControlDeps), replies };
    const control = await serveControl(service, join(folder, 'socket'), onStop, deps);
    api.serve(control.fetch);
    return new Served(folder, api, control);
  }

  get url(): string {
    return this.#api.url;
  }

  /** What a link to the page contains. */
  signInCode(access: PageAccess): string {
    return this.#api.authenticator.createCode(access, Date.now());
  }

  signOutAll(): void {
    this.#api.authenticator.signOutAll('another salt');
  }

  /** Sends the token, unless `headers` contain another authorization. */
  ask(path: string, { method = 'GET', body, headers = {} }: HttpRequest = {}): Promise<Response> {
    return fetch(`${this.url}${path}`, {
      method,
      headers: { authorization: `Bearer ${token}`, ...headers },
      ...(body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#api.close();
    await this.#control.close();
    rmSync(this.folder, { recursive: true });
  }
}
