import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { type EnvHttpProxyAgent, request as send } from 'undici';
import { statusOfNetworkError } from '../outages.ts';
import type { CallEstimate } from './estimate.ts';
import { proxyMarkerHeader, stripHopByHopHeaders } from './headers.ts';
import type { MeteredCall } from './meter.ts';
import type { ResponseObserver, UsageCallbacks } from './response-usage.ts';

export interface UpstreamResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** The start of the body of an error response. Empty for other responses. */
  readonly errorBody: string;
}

/** Called with each API response before the agent receives it. */
export type UpstreamResponseListener = (response: UpstreamResponse) => void;

const maxErrorTextLength = 64 * 1024;
const defaultIdleTimeoutMs = 60_000;
const invalidHeaderChars = /[^\t\x20-\x7e\x80-\xff]/;

export interface ApiCall {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
  readonly dispatcher: EnvHttpProxyAgent;
  readonly onResponse?: UpstreamResponseListener | undefined;
  /** The meter entry and the cost estimate of the call. Null for a free call. */
  readonly metering: { readonly meterEntry: MeteredCall; readonly estimate: CallEstimate } | null;
  /** Once the agent has disconnected, the call is aborted if the API sends nothing for this duration. */
  readonly idleTimeoutMs?: number | undefined;
  /** Aborted when the proxy stops waiting for in-flight calls. */
  readonly signal: AbortSignal;
  readonly createObserver: (contentType: string, callbacks: UsageCallbacks) => ResponseObserver;
}

/**
 * Makes the upstream call and streams the response to the agent. If the agent disconnects, the proxy still reads the
 * whole response, because the usage comes at the end. The cost of an aborted call is estimated.
 */
export async function forwardCall(request: IncomingMessage, response: ServerResponse, call: ApiCall): Promise<void> {
  const { url, headers, body, dispatcher, metering } = call;
  const startedAt = performance.now();
  const estimateOutputTokens = (): number => metering?.estimate.maxTokensWithin(performance.now() - startedAt) ?? 0;
  const clientMonitor = monitorClient(request.socket, call.idleTimeoutMs ?? defaultIdleTimeoutMs);
  const signal = AbortSignal.any([call.signal, clientMonitor.idleTimeoutSignal]);
  try {
    const result = await send(url, { method: 'POST', headers, body, dispatcher, signal }).catch(
      (error: unknown) => error,
    );
    if (result instanceof Error) {
      if (signal.aborted) metering?.meterEntry.report(metering.estimate.estimateUsage(estimateOutputTokens()));
      const [status, type, message] = describeRequestError(result, call);
      // The proxy's own abort says nothing about the API.
      if (!signal.aborted)
        call.onResponse?.({ status, headers: {}, errorBody: JSON.stringify({ error: { type, message } }) });
      return sendProxyError(response, status, type, message);
    }
    const { statusCode, headers: upstreamHeaders, body: upstreamBody } = result as Awaited<ReturnType<typeof send>>;
    const observer = observeResponse(statusCode, upstreamHeaders, call);
    response.writeHead(statusCode, stripHopByHopHeaders(upstreamHeaders));
    response.flushHeaders();
    let isComplete = false;
    try {
      await pipeResponse(upstreamBody, response, observer, clientMonitor);
      isComplete = true;
    } catch (error) {
      if (!signal.aborted && statusCode < 400) call.onResponse?.({ status: 500, headers: {}, errorBody: '' });
      throw error;
    } finally {
      observer?.end(isComplete ? (metering?.estimate.worstCase.outputTokens ?? 0) : estimateOutputTokens());
    }
    response.end();
  } finally {
    clientMonitor.dispose();
    metering?.meterEntry.end();
  }
}

function describeRequestError(
  error: Error,
  { url, headers }: ApiCall,
): readonly [status: number, type: string, message: string] {
  // The agent's headers were already validated by the HTTP server, so an invalid character must come from the API key.
  // The key was probably pasted with a line break, or abbreviated with `…`.
  if (Object.values(headers).some((value) => invalidHeaderChars.test(value)))
    return [401, 'authentication_error', 'the key contains characters that no key has'];
  const { code } = error as { code?: unknown };
  return [statusOfNetworkError(code), 'api_error', `${new URL(url).host} cannot be reached: ${causeMessageOf(error)}`];
}

/**
 * Forwards each chunk as it arrives. The observer sees the chunk first, so a call is always metered before the agent
 * sees the end of the response.
 */
async function pipeResponse(
  upstreamBody: AsyncIterable<Buffer>,
  response: ServerResponse,
  observer: ResponseObserver | null,
  clientMonitor: ClientMonitor,
) {
  // If the upstream connection drops, this loop throws, which also aborts the response to the agent.
  for await (const chunk of upstreamBody) {
    clientMonitor.resetIdleTimer();
    observer?.onChunk(chunk);
    if (clientMonitor.disconnectSignal.aborted || response.write(chunk)) continue;
    await once(response, 'drain', { signal: clientMonitor.disconnectSignal }).catch(() => {});
  }
}

interface ClientMonitor {
  readonly disconnectSignal: AbortSignal;
  /** Aborted when the client has disconnected and the API has since been idle for too long. */
  readonly idleTimeoutSignal: AbortSignal;
  resetIdleTimer(): void;
  dispose(): void;
}

/**
 * Detects a client disconnect. Listens on the socket, because a pipelined response that is still queued emits no
 * `close` event.
 */
function monitorClient(socket: Socket, idleTimeoutMs: number): ClientMonitor {
  const disconnectController = new AbortController();
  const idleController = new AbortController();
  let idleTimer: NodeJS.Timeout | undefined;
  const onDisconnect = (): void => {
    disconnectController.abort();
    idleTimer = setTimeout(() => idleController.abort(), idleTimeoutMs);
  };
  if (socket.destroyed) onDisconnect();
  else socket.once('close', onDisconnect);
  const dispose = (): void => {
    socket.off('close', onDisconnect);
    clearTimeout(idleTimer);
  };
  return {
    disconnectSignal: disconnectController.signal,
    idleTimeoutSignal: idleController.signal,
    resetIdleTimer: () => void idleTimer?.refresh(),
    dispose,
  };
}

function observeResponse(
  status: number,
  headers: UpstreamResponse['headers'],
  { onResponse = () => {}, metering, createObserver }: ApiCall,
): ResponseObserver | null {
  onResponse({ status, headers, errorBody: '' });
  if (status >= 400) return createTextObserver((text) => onResponse({ status, headers, errorBody: text }));
  if (metering === null || status < 200 || status > 299) return null;
  const { 'content-type': type, 'content-encoding': encoding = 'identity' } = headers;
  return createObserver(encoding === 'identity' ? String(type) : 'compressed', {
    report: metering.meterEntry.report,
    priceUsage: metering.estimate.priceUsage,
    estimateUsage: metering.estimate.estimateUsage,
    onServerError: (errorStatus) => onResponse({ status: errorStatus, headers: {}, errorBody: '' }),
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

export function sendProxyError(response: ServerResponse, status: number, type: string, message: string): void {
  response.writeHead(status, { 'content-type': 'application/json', [proxyMarkerHeader]: 'refused' });
  response.end(JSON.stringify({ type: 'error', error: { type, message } }));
}

/** Returns the message of the underlying cause, because `fetch failed` alone is not helpful. */
const causeMessageOf = (error: Error): string => {
  const rootCause = error instanceof AggregateError ? error.errors[0] : (error.cause ?? error);
  return rootCause instanceof Error
    ? rootCause.message || String((rootCause as { code?: unknown }).code)
    : String(rootCause);
};
