import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { type EnvHttpProxyAgent, request as send } from 'undici';
import type { ResponseObserver, Telling } from './answer-usage.ts';
import type { Estimate } from './estimate.ts';
import { answerHeaders, gateHeader } from './gate-headers.ts';
import type { MeteredCall } from './meter.ts';

export interface GateAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** The beginning of the body, if it is an error. */
  readonly text: string;
}

/** Called with each answer of the API before the agent gets it. */
export type GateWatch = (answer: GateAnswer) => void;

/** In characters. */
const maxText = 64 * 1024;
const usualSilenceMs = 60_000;
const notInHeaders = /[^\t\x20-\x7e\x80-\xff]/;

export interface ApiCall {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
  readonly dispatcher: EnvHttpProxyAgent;
  readonly watch?: GateWatch | undefined;
  /** Null for a free call. */
  readonly cost: { readonly metered: MeteredCall; readonly estimate: Estimate } | null;
  /** After the caller has gone, the call is aborted if the API sends nothing for this long, in milliseconds. */
  readonly silenceMs?: number | undefined;
  /** Aborted when the gate stops waiting for calls under way. */
  readonly signal: AbortSignal;
  /** Reads the usage from an answer of the model. */
  readonly listen: (contentType: string, telling: Telling) => ResponseObserver;
}

/**
 * Makes the call and passes on its answer. If the caller goes away, the gate still reads the answer to its end, because
 * the answer reports the call's cost. If the call is aborted before that, its cost is estimated.
 */
export async function makeCall(request: IncomingMessage, response: ServerResponse, call: ApiCall): Promise<void> {
  const { url, headers, body, dispatcher, cost } = call;
  const begunAt = performance.now();
  const written = (): number => cost?.estimate.writtenIn(performance.now() - begunAt) ?? 0;
  const caller = callerAt(request.socket, call.silenceMs ?? usualSilenceMs);
  const signal = AbortSignal.any([call.signal, caller.silent]);
  try {
    const answered = await send(url, { method: 'POST', headers, body, dispatcher, signal }).catch(
      (error: unknown) => error,
    );
    if (answered instanceof Error) {
      if (signal.aborted) cost?.metered.tell(cost.estimate.usage(written()));
      const [status, type, message] = whyUnanswered(answered, call);
      call.watch?.({ status, headers: {}, text: JSON.stringify({ error: { type, message } }) });
      return refuse(response, status, type, message);
    }
    const { statusCode, headers: given, body: answer } = answered as Awaited<ReturnType<typeof send>>;
    const listener = listenerFor(statusCode, given, call);
    response.writeHead(statusCode, answerHeaders(given));
    response.flushHeaders();
    let isWhole = false;
    try {
      await handOver(answer, response, listener, caller);
      isWhole = true;
    } finally {
      listener?.end(isWhole ? (cost?.estimate.most.outputTokens ?? 0) : written());
    }
    response.end();
  } finally {
    caller.forget();
    cost?.metered.end();
  }
}

function whyUnanswered(
  error: Error,
  { url, headers }: ApiCall,
): readonly [status: number, type: string, message: string] {
  // The agent's own headers are sound, so it is a key that was pasted with a line end, or shortened with `…`.
  if (Object.values(headers).some((value) => notInHeaders.test(value)))
    return [401, 'authentication_error', 'the key contains characters that no key has'];
  const { code } = error as { code?: unknown };
  // An agent can make the API hang up, but cannot keep the peer from calling it.
  const status = typeof code === 'string' && noConnection.has(code) ? 502 : 500;
  return [status, 'api_error', `${new URL(url).host} cannot be reached: ${causeOf(error)}`];
}

const noConnection: ReadonlySet<string> = new Set([
  ...['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN', 'ENETUNREACH', 'EHOSTUNREACH', 'ENETDOWN'],
  ...['ETIMEDOUT', 'UND_ERR_CONNECT_TIMEOUT'],
]);

/**
 * Passes on each chunk as it arrives, but counts its usage first. A call is therefore counted before the agent knows
 * that it is over.
 */
async function handOver(
  answer: AsyncIterable<Buffer>,
  response: ServerResponse,
  listener: ResponseObserver | null,
  caller: Caller,
) {
  // If the answer breaks off, this loop throws and the agent's answer breaks off too.
  for await (const chunk of answer) {
    caller.heard();
    listener?.hear(chunk);
    if (caller.gone.aborted || response.write(chunk)) continue;
    await once(response, 'drain', { signal: caller.gone }).catch(() => {});
  }
}

interface Caller {
  readonly gone: AbortSignal;
  /** Aborted when the caller has gone and the API has since sent nothing for too long. */
  readonly silent: AbortSignal;
  heard(): void;
  forget(): void;
}

/**
 * Watches the connection itself: a response queued behind another one does not report that the connection has closed.
 */
function callerAt(socket: Socket, silenceMs: number): Caller {
  const [gone, silent] = [new AbortController(), new AbortController()];
  let silence: NodeJS.Timeout | undefined;
  const leave = (): void => {
    gone.abort();
    silence = setTimeout(() => silent.abort(), silenceMs);
  };
  if (socket.destroyed) leave();
  else socket.once('close', leave);
  const forget = (): void => {
    socket.off('close', leave);
    clearTimeout(silence);
  };
  return { gone: gone.signal, silent: silent.signal, heard: () => void silence?.refresh(), forget };
}

function listenerFor(
  status: number,
  headers: GateAnswer['headers'],
  { watch = () => {}, cost, listen }: ApiCall,
): ResponseObserver | null {
  watch({ status, headers, text: '' });
  if (status >= 400) return textListener((text) => watch({ status, headers, text }));
  if (cost === null || status < 200 || status > 299) return null;
  const { 'content-type': type, 'content-encoding': encoding = 'identity' } = headers;
  return listen(encoding === 'identity' ? String(type) : 'compressed', {
    tell: cost.metered.tell,
    usageOf: cost.estimate.usageOf,
    estimate: cost.estimate.usage,
  });
}

function textListener(tell: (text: string) => void): ResponseObserver {
  let text = '';
  return {
    hear: (chunk) => {
      if (text.length < maxText) text += chunk.toString('utf8');
      tell(text);
    },
    end: () => {},
  };
}

/** Answers with an error of the gate itself. */
export function refuse(response: ServerResponse, status: number, type: string, message: string): void {
  response.writeHead(status, { 'content-type': 'application/json', [gateHeader]: 'refused' });
  response.end(JSON.stringify({ type: 'error', error: { type, message } }));
}

/** `fetch failed` alone is not helpful, but its cause is. */
const causeOf = (error: Error): string => {
  const deepest = error instanceof AggregateError ? error.errors[0] : (error.cause ?? error);
  return deepest instanceof Error ? deepest.message || String((deepest as { code?: unknown }).code) : String(deepest);
};
