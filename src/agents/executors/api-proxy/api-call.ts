import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { type EnvHttpProxyAgent, request as send } from 'undici';
import type { CallEstimate } from './estimate.ts';
import { proxyMarkerHeader, stripHopByHopHeaders } from './headers.ts';
import type { MeteredCall } from './meter.ts';
import type { ResponseObserver, UsageCallbacks } from './response-usage.ts';

export interface UpstreamResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** The start of the body for an error response, otherwise empty. */
  readonly text: string;
}

/** Called with each API response before the agent receives it. */
export type UpstreamWatcher = (response: UpstreamResponse) => void;

const maxErrorTextLength = 64 * 1024;
const defaultIdleTimeoutMs = 60_000;
const invalidHeaderChars = /[^\t\x20-\x7e\x80-\xff]/;

export interface ApiCall {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
  readonly dispatcher: EnvHttpProxyAgent;
  readonly watch?: UpstreamWatcher | undefined;
  /** Null for a free call. */
  readonly cost: { readonly metered: MeteredCall; readonly estimate: CallEstimate } | null;
  /** After the client has disconnected, the call is aborted if the API sends nothing for this long. */
  readonly silenceMs?: number | undefined;
  /** Aborted when the proxy stops waiting for in-flight calls. */
  readonly signal: AbortSignal;
  /** Creates the observer that reads the usage from a successful response. */
  readonly createObserver: (contentType: string, callbacks: UsageCallbacks) => ResponseObserver;
}

/**
 * Makes the upstream call and streams the response to the client. If the client disconnects, the proxy still reads the
 * response to its end, because it reports the call's cost. The cost of an aborted call is estimated.
 */
export async function forwardCall(request: IncomingMessage, response: ServerResponse, call: ApiCall): Promise<void> {
  const { url, headers, body, dispatcher, cost } = call;
  const startedAt = performance.now();
  const estimateOutputTokens = (): number => cost?.estimate.maxTokensAfter(performance.now() - startedAt) ?? 0;
  const client = watchClient(request.socket, call.silenceMs ?? defaultIdleTimeoutMs);
  const signal = AbortSignal.any([call.signal, client.idleTimedOut]);
  try {
    const result = await send(url, { method: 'POST', headers, body, dispatcher, signal }).catch(
      (error: unknown) => error,
    );
    if (result instanceof Error) {
      if (signal.aborted) cost?.metered.report(cost.estimate.usage(estimateOutputTokens()));
      const [status, type, message] = describeRequestError(result, call);
      call.watch?.({ status, headers: {}, text: JSON.stringify({ error: { type, message } }) });
      return sendProxyError(response, status, type, message);
    }
    const { statusCode, headers: upstreamHeaders, body: upstreamBody } = result as Awaited<ReturnType<typeof send>>;
    const observer = observeResponse(statusCode, upstreamHeaders, call);
    response.writeHead(statusCode, stripHopByHopHeaders(upstreamHeaders));
    response.flushHeaders();
    let isComplete = false;
    try {
      await pipeResponse(upstreamBody, response, observer, client);
      isComplete = true;
    } finally {
      observer?.end(isComplete ? (cost?.estimate.worstCase.outputTokens ?? 0) : estimateOutputTokens());
    }
    response.end();
  } finally {
    client.dispose();
    cost?.metered.end();
  }
}

function describeRequestError(
  error: Error,
  { url, headers }: ApiCall,
): readonly [status: number, type: string, message: string] {
  // The agent's headers are valid, so the key must be malformed: pasted with a line break, or abbreviated with `…`.
  if (Object.values(headers).some((value) => invalidHeaderChars.test(value)))
    return [401, 'authentication_error', 'the key contains characters that no key has'];
  const { code } = error as { code?: unknown };
  // Only a connection failure counts as an outage (502). An agent can make the API hang up, but cannot prevent a
  // connection.
  const status = typeof code === 'string' && connectionErrorCodes.has(code) ? 502 : 500;
  return [status, 'api_error', `${new URL(url).host} cannot be reached: ${causeMessageOf(error)}`];
}

const connectionErrorCodes: ReadonlySet<string> = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'ENETUNREACH',
  'EHOSTUNREACH',
  'ENETDOWN',
  'ETIMEDOUT',
  'UND_ERR_CONNECT_TIMEOUT',
]);

/**
 * Forwards each chunk as it arrives, after counting its usage. A call is therefore metered before the agent sees it
 * end.
 */
async function pipeResponse(
  upstreamBody: AsyncIterable<Buffer>,
  response: ServerResponse,
  observer: ResponseObserver | null,
  client: ClientWatch,
) {
  // If the upstream response breaks off, this loop throws, and the response to the agent breaks off too.
  for await (const chunk of upstreamBody) {
    client.resetIdleTimer();
    observer?.onChunk(chunk);
    if (client.disconnected.aborted || response.write(chunk)) continue;
    await once(response, 'drain', { signal: client.disconnected }).catch(() => {});
  }
}

interface ClientWatch {
  readonly disconnected: AbortSignal;
  /** Aborted when the client has disconnected and the API has since been idle for too long. */
  readonly idleTimedOut: AbortSignal;
  resetIdleTimer(): void;
  dispose(): void;
}

/**
 * Detects a client disconnect. Watches the socket, because a response that is queued behind another one emits no
 * `close` event.
 */
function watchClient(socket: Socket, idleTimeoutMs: number): ClientWatch {
  const disconnected = new AbortController();
  const idleTimedOut = new AbortController();
  let idleTimer: NodeJS.Timeout | undefined;
  const onDisconnect = (): void => {
    disconnected.abort();
    idleTimer = setTimeout(() => idleTimedOut.abort(), idleTimeoutMs);
  };
  if (socket.destroyed) onDisconnect();
  else socket.once('close', onDisconnect);
  const dispose = (): void => {
    socket.off('close', onDisconnect);
    clearTimeout(idleTimer);
  };
  return {
    disconnected: disconnected.signal,
    idleTimedOut: idleTimedOut.signal,
    resetIdleTimer: () => void idleTimer?.refresh(),
    dispose,
  };
}

function observeResponse(
  status: number,
  headers: UpstreamResponse['headers'],
  { watch = () => {}, cost, createObserver }: ApiCall,
): ResponseObserver | null {
  watch({ status, headers, text: '' });
  if (status >= 400) return createTextObserver((text) => watch({ status, headers, text }));
  if (cost === null || status < 200 || status > 299) return null;
  const { 'content-type': type, 'content-encoding': encoding = 'identity' } = headers;
  return createObserver(encoding === 'identity' ? String(type) : 'compressed', {
    report: cost.metered.report,
    usageOf: cost.estimate.usageOf,
    estimate: cost.estimate.usage,
  });
}

function createTextObserver(onText: (text: string) => void): ResponseObserver {
  let text = '';
  return {
    onChunk: (chunk) => {
      if (text.length < maxErrorTextLength) text += chunk.toString('utf8');
      onText(text);
    },
    end: () => {},
  };
}

/** Sends an error response that originates in the proxy itself. */
export function sendProxyError(response: ServerResponse, status: number, type: string, message: string): void {
  response.writeHead(status, { 'content-type': 'application/json', [proxyMarkerHeader]: 'refused' });
  response.end(JSON.stringify({ type: 'error', error: { type, message } }));
}

/** Returns the message of the underlying cause, because `fetch failed` alone is not helpful. */
const causeMessageOf = (error: Error): string => {
  const deepest = error instanceof AggregateError ? error.errors[0] : (error.cause ?? error);
  return deepest instanceof Error ? deepest.message || String((deepest as { code?: unknown }).code) : String(deepest);
};
