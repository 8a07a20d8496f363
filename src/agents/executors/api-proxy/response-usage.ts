import { createParser, type EventSourceMessage } from 'eventsource-parser';
import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { type ApiUsage, apiUsageSchema, mergeApiUsage, modelSchema } from './api-usage.ts';
import type { Usage } from './usage.ts';

/** Observes an API response while the proxy forwards it to the agent. Never throws, whatever the content. */
export interface ResponseObserver {
  onChunk(chunk: Buffer): void;
  /** Called when the response has ended. If the response reported no usage, `maxOutputTokens` is the assumed output. */
  end(maxOutputTokens: number): void;
}

/** Maximum length of a server-sent event that is parsed. Events that report usage are far shorter. */
const maxEventLength = 1024 * 1024;
/** Maximum size of a non-streamed response that is parsed. */
const maxBodyBytes = 16 * 1024 * 1024;

const messageSchema = z.object({ model: modelSchema, usage: apiUsageSchema });
type Message = z.infer<typeof messageSchema>;
const messageStartSchema = z.object({ message: messageSchema });
const messageDeltaSchema = z.object({ usage: apiUsageSchema });
const streamErrorSchema = z.object({ error: z.object({ type: z.string() }) });

const statusByStreamError: ReadonlyMap<string, number> = new Map([
  ['api_error', 500],
  ['timeout_error', 504],
  ['overloaded_error', 529],
]);

export interface UsageCallbacks {
  readonly report: (usage: Usage) => void;
  readonly priceUsage: (model: string, reported: ApiUsage) => Usage;
  readonly estimateUsage: (outputTokens: number) => Usage;
  /** Called if a stream that began with the status 200 ends with a server error. */
  readonly onServerError?: (status: number) => void;
}

/**
 * Creates an observer that reports a call's usage each time the response includes it. When the response ends, the
 * observer estimates any missing usage.
 */
export function createUsageObserver(contentType: string, callbacks: UsageCallbacks): ResponseObserver {
  if (contentType.startsWith('text/event-stream')) return createStreamObserver(callbacks);
  return contentType.startsWith('application/json')
    ? createBodyObserver(callbacks)
    : createEstimatingObserver(callbacks);
}

/** Returns a chunk handler that calls `onEvent` for each server-sent event. Skips events that are too long. */
export function createSseReader(
  maxBufferSize: number,
  onEvent: (event: EventSourceMessage) => void,
): ResponseObserver['onChunk'] {
  const decoder = new TextDecoder();
  const parser = createParser({
    maxBufferSize,
    onEvent,
    onError: ({ type }) => {
      if (type === 'max-buffer-size-exceeded') parser.reset();
    },
  });
  return (chunk) => parser.feed(decoder.decode(chunk, { stream: true }));
}

function createStreamObserver({ report, priceUsage, estimateUsage, onServerError }: UsageCallbacks): ResponseObserver {
  let message: Message | null = null;
  let isFinalUsageKnown = false;
  const onMessageStart = (startMessage: Message | undefined): void => {
    if (startMessage === undefined) return;
    message = startMessage;
    report(priceUsage(startMessage.model, startMessage.usage));
  };
  const onMessageDelta = (deltaUsage: ApiUsage | undefined): void => {
    if (deltaUsage === undefined || message === null) return;
    message = { ...message, usage: mergeApiUsage(message.usage, deltaUsage) };
    isFinalUsageKnown = true;
    report(priceUsage(message.model, message.usage));
  };
  const onError = (type = ''): void => {
    // After an error, the API bills only the usage that it has already reported, so do not estimate.
    isFinalUsageKnown = true;
    const status = statusByStreamError.get(type);
    if (status !== undefined) onServerError?.(status);
  };
  const onChunk = createSseReader(maxEventLength, ({ event, data }) => {
    if (event === 'message_start') onMessageStart(parseJsonAs(messageStartSchema, data)?.message);
    else if (event === 'message_delta') onMessageDelta(parseJsonAs(messageDeltaSchema, data)?.usage);
    else if (event === 'error') onError(parseJsonAs(streamErrorSchema, data)?.error.type);
  });
  const end = (maxOutputTokens: number): void => {
    if (isFinalUsageKnown) return;
    if (message === null) return report(estimateUsage(maxOutputTokens));
    const output_tokens = Math.max(message.usage.output_tokens ?? 0, maxOutputTokens);
    report(priceUsage(message.model, { ...message.usage, output_tokens }));
  };
  return { onChunk, end };
}

function createBodyObserver({ report, priceUsage, estimateUsage }: UsageCallbacks): ResponseObserver {
  let chunks: Buffer[] = [];
  let length = 0;
  return {
    onChunk: (chunk) => {
      length += chunk.length;
      if (length <= maxBodyBytes) chunks.push(chunk);
      else chunks = [];
    },
    end: (maxOutputTokens) => {
      const message = parseJsonAs(messageSchema, Buffer.concat(chunks).toString('utf8'));
      report(message === null ? estimateUsage(maxOutputTokens) : priceUsage(message.model, message.usage));
    },
  };
}

/**
 * Creates an observer for responses that the proxy cannot parse: they are neither JSON nor an event stream, or they use
 * compression that was not requested.
 */
const createEstimatingObserver = ({ report, estimateUsage }: UsageCallbacks): ResponseObserver => ({
  onChunk: () => {},
  end: (maxOutputTokens) => report(estimateUsage(maxOutputTokens)),
});
