import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { beforeEach, vi } from 'vitest';

/** The PC's proxy stands in for all public hosts. It answers every request itself, and forwards nothing. */
export function usePublicHosts(answer: (request: IncomingMessage) => string): void {
  beforeEach(async () => {
    const server = createServer((request, response) => response.end(answer(request)));
    server.on('connect', (_, socket) => {
      socket.on('error', () => {}).write('HTTP/1.1 200 OK\r\n\r\n');
      server.emit('connection', socket);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    for (const name of ['http_proxy', 'https_proxy'])
      vi.stubEnv(name, `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    return () => {
      vi.unstubAllEnvs();
      server.close();
    };
  });
}
