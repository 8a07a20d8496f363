import { createParser, type EventSourceMessage } from 'eventsource-parser';
import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { type ApiUsage, apiUsageSchema, mergeApiUsage, modelSchema } from './api-usage.ts';
import type { Usage } from './usage.ts';

/** Observes an API response while the proxy forwards it to the agent. Never throws, whatever the content. */
export interface ResponseObserver {
  onChunk(chunk: Buffer): void;
  /**
   * Called when the response has ended. `maxOutputTokens` is the upper bound to use if the response reported no usage.
   */
  end(maxOutputTokens: number): void;
}

/** Events that report usage are far shorter than this. */
const maxEventLength = 1024 * 1024;
/** Maximum size of a non-streamed response that is parsed. */
const maxBodyBytes = 16 * 1024 * 1024;

const messageSchema = z.object({ model: modelSchema, usage: apiUsageSchema });
type Message = z.infer<typeof messageSchema>;
const startSchema = z.object({ message: messageSchema });
const deltaSchema = z.object({ usage: apiUsageSchema });

/** The callbacks with which a `ResponseObserver` prices and reports usage. */
export interface UsageCallbacks {
  readonly report: (usage: Usage) => void;
  /** Prices the usage that a response from this model reported. */
  readonly usageOf: (model: string, reported: ApiUsage) => Usage;
  /** Estimates the usage of a call that reported none, given its number of output tokens. */
  readonly estimate: (outputTokens: number) => Usage;
}

/**
 * Creates an observer that reports a call's usage whenever the response does. At the end, it estimates any usage that
 * is missing.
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

function createStreamObserver({ report, usageOf, estimate }: UsageCallbacks): ResponseObserver {
  let message: Message | null = null;
  let isFinalUsageKnown = false;
  const onMessageStart = (reported: Message | undefined): void => {
    if (reported === undefined) return;
    message = reported;
    report(usageOf(reported.model, reported.usage));
  };
  const onMessageDelta = (reported: ApiUsage | undefined): void => {
    if (reported === undefined || message === null) return;
    message = { ...message, usage: mergeApiUsage(message.usage, reported) };
    isFinalUsageKnown = true;
    report(usageOf(message.model, message.usage));
  };
  const onChunk = createSseReader(maxEventLength, ({ event, data }) => {
    if (event === 'message_start') onMessageStart(parseJsonAs(startSchema, data)?.message);
    else if (event === 'message_delta') onMessageDelta(parseJsonAs(deltaSchema, data)?.usage);
    // After an error, the API bills only the usage that it has already reported, so do not estimate.
    else if (event === 'error') isFinalUsageKnown = true;
  });
  const end = (maxOutputTokens: number): void => {
    if (isFinalUsageKnown) return;
    if (message === null) return report(estimate(maxOutputTokens));
    const output_tokens = Math.max(message.usage.output_tokens ?? 0, maxOutputTokens);
    report(usageOf(message.model, { ...message.usage, output_tokens }));
  };
  return { onChunk, end };
}

function createBodyObserver({ report, usageOf, estimate }: UsageCallbacks): ResponseObserver {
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
      report(message === null ? estimate(maxOutputTokens) : usageOf(message.model, message.usage));
    },
  };
}

/**
 * Creates an observer for responses that the proxy cannot parse: those with another content type or unrequested
 * compression.
 */
const createEstimatingObserver = ({ report, estimate }: UsageCallbacks): ResponseObserver => ({
  onChunk: () => {},
  end: (maxOutputTokens) => report(estimate(maxOutputTokens)),
});
