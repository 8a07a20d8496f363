/**
 * A vendor opens an address for whoever asks, so a call could carry the clone's files past the sandbox's allow-list. The
 * proxy therefore passes only the tools that the agent runs itself, searches of the vendor's own index, and inline files.
 */
import { oneLine } from '../../../base/lines.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

/** Where one API's calls have tools and addresses. Each function looks at one object, wherever that lies in the call. */
export interface RequestRules {
  /** Whether the vendor runs nothing for an entry of `tools`, or only a search. */
  readonly allowsTool: (tool: JsonObject) => boolean;
  /** Names what the field asks the vendor to open, or returns null. */
  readonly findFetch: (key: string, value: unknown) => string | null;
  /** Whether the field is the agent's own data, such as a tool's schema, in which any key may occur. */
  readonly isData: (key: string, parent: JsonObject) => boolean;
}

/** Parsing takes about 60 bytes for each object. A conversation that fills the largest context has far fewer. */
const maxContainers = 1_000_000;

export const isJsonObject = (value: unknown): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Returns null for a body that is no JSON object, or that the vendor might read differently because it repeats a key. */
export function parseRequest(body: Buffer): JsonObject | null {
  const { keys, containers } = countTokens(body);
  if (containers > maxContainers) return null;
  try {
    const request: unknown = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(body));
    if (!isJsonObject(request)) return null;
    const keptKeys = listObjects(request, () => false).reduce((sum, object) => sum + Object.keys(object).length, 0);
    return keptKeys === keys ? request : null;
  } catch {
    return null;
  }
}

/** Names the first part of the call that the rules do not allow, or returns null. */
export function findRefusedPart(request: JsonObject, { allowsTool, findFetch, isData }: RequestRules): string | null {
  for (const object of listObjects(request, isData)) {
    // Anthropic's API also takes a tool in mid-conversation, as a `definition`.
    const tools = [object.tools, object.definition].flat().filter(isJsonObject);
    const hosted = tools.find((tool) => !allowsTool(tool));
    if (hosted !== undefined) return `the hosted tool ${oneLine(JSON.stringify(hosted.type) ?? '', 60)}`;
    for (const [key, value] of Object.entries(object)) {
      const fetch = value === null || isData(key, object) ? null : findFetch(key, value);
      if (fetch !== null) return oneLine(fetch, 100);
    }
  }
  return null;
}

/** Does not recurse, because the agent decides how deep a call is nested. */
function* listObjects(root: JsonObject, isSkipped: RequestRules['isData']): Generator<JsonObject> {
  const pending: unknown[] = [root];
  while (pending.length > 0) {
    const value = pending.pop();
    if (Array.isArray(value)) for (const item of value) pending.push(item);
    if (!isJsonObject(value)) continue;
    yield value;
    for (const [key, item] of Object.entries(value)) if (!isSkipped(key, value)) pending.push(item);
  }
}

const [quote, backslash, colon, brace, bracket] = Buffer.from('"\\:{[');

function countTokens(body: Buffer) {
  const counts = { keys: 0, containers: 0 };
  let isInString = false;
  for (let index = 0; index < body.length; index++) {
    const byte = body[index];
    if (byte === quote) isInString = !isInString;
    else if (isInString) index += byte === backslash ? 1 : 0;
    else if (byte === colon) counts.keys++;
    else if (byte === brace || byte === bracket) counts.containers++;
  }
  return counts;
}

const claudeToolPattern =
  /^(?:custom|(?:bash|text_editor|computer|memory|wait|computer_toolset|browser_toolset|web_search)_\d{8})$/;
const inlineSourceTypes: readonly unknown[] = ['base64', 'text', 'content', 'file'];

export const messagesRules: RequestRules = {
  allowsTool: ({ type }) => type == null || (typeof type === 'string' && claudeToolPattern.test(type)),
  findFetch(key, value) {
    if (key === 'mcp_servers') return Array.isArray(value) && value.length === 0 ? null : 'a remote MCP server';
    return key === 'source' && isJsonObject(value) && !inlineSourceTypes.includes(value.type)
      ? 'a source by URL'
      : null;
  },
  isData: (key, { type }) =>
    ['input_schema', 'input_examples', 'schema'].includes(key) ||
    (key === 'input' && (type === 'tool_use' || type === 'server_tool_use')),
};
