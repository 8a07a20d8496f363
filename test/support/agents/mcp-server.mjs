// An MCP server on standard input and output. Its one tool, `look`, answers with its argument and LOOK_TOKEN.
import { createInterface } from 'node:readline';

const text = `seen by ${process.argv[2]} with ${process.env.LOOK_TOKEN ?? 'no token'}`;

for await (const line of createInterface({ input: process.stdin })) {
  const { id, method, params } = JSON.parse(line);
  const result = {
    initialize: {
      protocolVersion: params?.protocolVersion,
      capabilities: { tools: {} },
      serverInfo: { name: 'look', version: '1' },
    },
    'tools/list': {
      tools: [
        { name: 'look', description: 'Looks.', inputSchema: { type: 'object' }, annotations: { readOnlyHint: true } },
      ],
    },
    'tools/call': { content: [{ type: 'text', text }] },
  }[method];
  const answer = result === undefined ? { error: { code: -32601, message: 'unknown method' } } : { result };
  if (id !== undefined) process.stdout.write(`${JSON.stringify({ jsonrpc: '2.0', id, ...answer })}\n`);
}
