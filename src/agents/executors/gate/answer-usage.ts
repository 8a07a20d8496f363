import { createParser, type EventSourceMessage } from 'eventsource-parser';
import { z } from 'zod';
import { parseAs } from '../../../base/parse-json.ts';
import { type ApiUsage, apiUsageSchema, modelSchema, updated } from './api-usage.ts';
import type { Usage } from './usage.ts';

/** Reads an answer of the API while it is passed on to the agent. Never throws, whatever the content. */
export interface ResponseObserver {
  hear(chunk: Buffer): void;
  /**
   * The answer is over. `mostOutput` is the most tokens that can have been written, in case the answer did not report a
   * number.
   */
  end(mostOutput: number): void;
}

/** In characters. Events that report usage are far shorter. */
const maxEvent = 1024 * 1024;
/** In bytes, for an answer that is not streamed. */
const maxBody = 16 * 1024 * 1024;

const messageSchema = z.object({ model: modelSchema, usage: apiUsageSchema });
type Message = z.infer<typeof messageSchema>;
const startSchema = z.object({ message: messageSchema });
const deltaSchema = z.object({ usage: apiUsageSchema });

export interface Telling {
  readonly tell: (used: Usage) => void;
  /** The usage that an answer of this model has reported. */
  readonly usageOf: (model: string, told: ApiUsage) => Usage;
  /** The usage of a call whose answer reports none, for this many output tokens. */
  readonly estimate: (outputTokens: number) => Usage;
}

/** Reports a call's usage each time the answer does. At the end, it estimates whatever the answer did not report. */
export function usageListener(contentType: string, telling: Telling): ResponseObserver {
  if (contentType.startsWith('text/event-stream')) return streamListener(telling);
  return contentType.startsWith('application/json') ? bodyListener(telling) : estimatingListener(telling);
}

/** Calls `onEvent` for each server-sent event in the chunks that it is given. Skips events that are too long. */
export function eventReader(
  maxBufferSize: number,
  onEvent: (event: EventSourceMessage) => void,
): ResponseObserver['hear'] {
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

function streamListener({ tell, usageOf, estimate }: Telling): ResponseObserver {
  let message: Message | null = null;
  let isTold = false;
  const begin = (told: Message | undefined): void => {
    if (told === undefined) return;
    message = told;
    tell(usageOf(told.model, told.usage));
  };
  const update = (told: ApiUsage | undefined): void => {
    if (told === undefined || message === null) return;
    message = { ...message, usage: updated(message.usage, told) };
    isTold = true;
    tell(usageOf(message.model, message.usage));
  };
  const hear = eventReader(maxEvent, ({ event, data }) => {
    if (event === 'message_start') begin(parseAs(startSchema, data)?.message);
    else if (event === 'message_delta') update(parseAs(deltaSchema, data)?.usage);
    // The API has given up and bills only what it has already reported.
    else if (event === 'error') isTold = true;
  });
  const end = (mostOutput: number): void => {
    if (isTold) return;
    if (message === null) return tell(estimate(mostOutput));
    const output_tokens = Math.max(message.usage.output_tokens ?? 0, mostOutput);
    tell(usageOf(message.model, { ...message.usage, output_tokens }));
  };
  return { hear, end };
}

function bodyListener({ tell, usageOf, estimate }: Telling): ResponseObserver {
  let chunks: Buffer[] = [];
  let length = 0;
  return {
    hear: (chunk) => {
      length += chunk.length;
      if (length <= maxBody) chunks.push(chunk);
      else chunks = [];
    },
    end: (mostOutput) => {
      const message = parseAs(messageSchema, Buffer.concat(chunks).toString('utf8'));
      tell(message === null ? estimate(mostOutput) : usageOf(message.model, message.usage));
    },
  };
}

/**
 * For answers that the gate cannot read. They have another content type, or are compressed although it never asks for
 * that.
 */
const estimatingListener = ({ tell, estimate }: Telling): ResponseObserver => ({
  hear: () => {},
  end: (mostOutput) => tell(estimate(mostOutput)),
});
