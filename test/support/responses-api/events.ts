import { randomUUID } from 'node:crypto';
import type { Call } from '../messages-api/call.ts';
import type { Block, Turn } from '../messages-api/script.ts';

type StreamEvent = { readonly type: string } & Readonly<Record<string, unknown>>;

/** Characters per delta. */
const pieceLength = 12;
const idOf = (kind: string): string => `${kind}_${randomUUID().replaceAll('-', '')}`;

/** The events that make up a turn, in order, as in OpenAI's reference of the Responses API. */
export function eventsOf({ blocks, usage = {} }: Turn, call: Call): readonly string[] {
  const response = {
    id: idOf('resp'),
    object: 'response',
    created_at: Math.floor(Date.now() / 1_000),
    model: call.model,
  };
  const { input = 100, output = 20, cacheRead = 0, cacheWrite = 0 } = usage;
  const items = blocks.map((block) => itemOf(block, call));
  const events: readonly StreamEvent[] = [
    { type: 'response.created', response: { ...response, status: 'in_progress', output: [], usage: null } },
    ...items.flatMap(itemEvents),
    {
      type: 'response.completed',
      response: {
        ...response,
        status: 'completed',
        output: items,
        usage: {
          input_tokens: input + cacheRead + cacheWrite,
          input_tokens_details: { cached_tokens: cacheRead, cache_write_tokens: cacheWrite },
          output_tokens: output,
          output_tokens_details: { reasoning_tokens: 0 },
          total_tokens: input + cacheRead + cacheWrite + output,
        },
      },
    },
  ];
  return events.map(
    (event, i) => `event: ${event.type}\ndata: ${JSON.stringify({ ...event, sequence_number: i })}\n\n`,
  );
}

interface TextPart {
  readonly type: 'output_text';
  readonly text: string;
  readonly annotations: readonly [];
}
type Item = { readonly id: string; readonly status: 'completed' } & (
  | { readonly type: 'message'; readonly role: 'assistant'; readonly content: readonly [TextPart] }
  | { readonly type: 'function_call'; readonly call_id: string; readonly name: string; readonly arguments: string }
  | { readonly type: 'custom_tool_call'; readonly call_id: string; readonly name: string; readonly input: string }
);

function itemOf(block: Block, { tools }: Call): Item {
  const status = 'completed';
  if (block.type === 'text') {
    const content = [{ type: 'output_text', text: block.text, annotations: [] }] as const;
    return { type: 'message', id: idOf('msg'), status, role: 'assistant', content };
  }
  const input = JSON.stringify(block.input);
  const call_id = idOf('call');
  if (!tools.includes('exec') || block.name.endsWith('_async'))
    return { type: 'function_call', id: idOf('fc'), status, call_id, name: block.name, arguments: input };
  // Newer models call their tools from a script.
  const show = block.name === 'view_image' ? 'image' : 'text';
  const script = `// @exec: {"yield_time_ms": 60000}\n${show}(await tools.${block.name}(${input}))`;
  return { type: 'custom_tool_call', id: idOf('ctc'), status, call_id, name: 'exec', input: script };
}

function itemEvents(item: Item, output_index: number): readonly StreamEvent[] {
  const at = { item_id: item.id, output_index };
  const done = { type: 'response.output_item.done', output_index, item };
  const added = (fields: object): StreamEvent => ({
    type: 'response.output_item.added',
    output_index,
    item: { ...item, status: 'in_progress', ...fields },
  });
  switch (item.type) {
    case 'message': {
      const [part] = item.content;
      const place = { ...at, content_index: 0 };
      return [
        added({ content: [] }),
        { type: 'response.content_part.added', ...place, part: { ...part, text: '' } },
        ...pieces(part.text).map((delta) => ({ type: 'response.output_text.delta', ...place, delta })),
        { type: 'response.output_text.done', ...place, text: part.text },
        { type: 'response.content_part.done', ...place, part },
        done,
      ];
    }
    case 'function_call':
      return [
        added({ arguments: '' }),
        ...pieces(item.arguments).map((delta) => ({ type: 'response.function_call_arguments.delta', ...at, delta })),
        { type: 'response.function_call_arguments.done', ...at, name: item.name, arguments: item.arguments },
        done,
      ];
    case 'custom_tool_call':
      return [
        added({ input: '' }),
        ...pieces(item.input).map((delta) => ({ type: 'response.custom_tool_call_input.delta', ...at, delta })),
        { type: 'response.custom_tool_call_input.done', ...at, input: item.input },
        done,
      ];
  }
}

const pieces = (text: string): readonly string[] =>
  Array.from({ length: Math.ceil(text.length / pieceLength) }, (_, i) =>
    text.slice(i * pieceLength, (i + 1) * pieceLength),
  );
