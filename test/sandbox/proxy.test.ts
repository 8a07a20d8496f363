import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type IncomingMessage, request, type Server } from 'node:http';
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { AllowList } from '../../src/sandbox/network/allow-list.ts';
import { createDialer, isPublicAddress, type Lookup } from '../../src/sandbox/network/dial.ts';
import { ForwardProxy } from '../../src/sandbox/network/proxy.ts';
import { useFolder } from '../agents/support.ts';

interface Seen {
  readonly method: string | undefined;
  readonly url: string | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

const folder = useFolder();
let server: Server;
let port: number;
let seen: Seen[];
let denied: string[];
let proxy: { readonly path: string; readonly close: () => Promise<void> };

/** A server that says `reached`, on the loopback alone. */
beforeEach(async () => {
  seen = [];
  denied = [];
  server = createServer(async (asked, answer) => {
    seen.push({ method: asked.method, url: asked.url, headers: asked.headers, body: await text(asked) });
    answer.setHeader('set-cookie', ['a=1', 'b=2']).end('reached');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  ({ port } = server.address() as AddressInfo);
});

afterEach(async () => {
  vi.unstubAllEnvs();
  await proxy.close();
  server.close();
  server.closeAllConnections();
});

const toLoopback: Lookup = async () => [{ address: '127.0.0.1', family: 4 }];

async function allow(entries: readonly string[], lookup: Lookup = toLoopback): Promise<void> {
  const forward = new ForwardProxy({
    selectDialer: () => createDialer(new AllowList(entries), lookup),
    onDenied: ({ host, port: to }, { message, missingEntry }) =>
      denied.push(`${host}:${to} ${message} ${missingEntry}`),
  });
  const clients: Socket[] = [];
  const path = join(folder.path, 'proxy');
  const listener = createTcpServer({ allowHalfOpen: true }, (client) => {
    clients.push(client);
    forward.serve(client);
  });
  await once(listener.listen(path), 'listening');
  const close = async (): Promise<void> => {
    for (const client of clients) client.destroy();
    await listener[Symbol.asyncDispose]();
  };
  proxy = { path, close };
}

interface Answer {
  readonly status: number | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

async function plain(url: string, options: { method?: string; headers?: Record<string, string>; body?: string } = {}) {
  const { body, ...others } = options;
  const asked = request({ socketPath: proxy.path, path: url, agent: false, ...others });
  asked.end(body);
  const [answer] = (await once(asked, 'response')) as [IncomingMessage];
  return { status: answer.statusCode, headers: answer.headers, body: await text(answer) } satisfies Answer;
}

/** The answer to a GET through a tunnel, or the status if the proxy refuses the tunnel. */
async function tunnel(authority: string): Promise<string | number> {
  const asked = request({ socketPath: proxy.path, method: 'CONNECT', path: authority, agent: false });
  asked.end();
  const [answer, socket] = (await once(asked, 'connect')) as [IncomingMessage, Socket];
  if (answer.statusCode !== 200) {
    socket.destroy();
    return answer.statusCode ?? 0;
  }
  socket.write(`GET /through HTTP/1.1\r\nHost: ${authority}\r\n\r\n`);
  return text(socket);
}

async function raw(message: string): Promise<string> {
  const socket = connect(proxy.path);
  socket.write(message);
  return text(socket);
}

describe('a host that is allowed with its port', () => {
  it('is reached by a plain request, without the headers that are only for the proxy', async () => {
    await allow([`service.test:${port}`]);
    const headers = {
      host: 'elsewhere.test',
      'x-kept': '1',
      connection: 'x-mine',
      'x-mine': '2',
      'proxy-authorization': 'z',
    };
    const answer = await plain(`http://service.test:${port}/a?b=c`, { method: 'POST', headers, body: 'hello' });
    expect(answer).toMatchObject({ status: 200, body: 'reached', headers: { 'set-cookie': ['a=1', 'b=2'] } });
    expect(seen).toMatchObject([{ method: 'POST', url: '/a?b=c', body: 'hello' }]);
    const got = seen[0]?.headers ?? {};
    expect(got).toMatchObject({ host: `service.test:${port}`, 'x-kept': '1', connection: 'close' });
    expect(Object.keys(got)).not.toEqual(expect.arrayContaining(['x-mine']));
    expect(got['proxy-authorization']).toBeUndefined();
  });

  it('is reached through a tunnel', async () => {
    await allow([`service.test:${port}`]);
    expect(await tunnel(`service.test:${port}`)).toContain('reached');
    expect(seen).toMatchObject([{ url: '/through' }]);
  });

  it('is reached by its address in any notation', async () => {
    await allow([`127.0.0.1:${port}`]);
    expect(await tunnel(`0x7f000001:${port}`)).toContain('reached');
  });
});

describe('access control', () => {
  it.each([
    ['a tunnel', () => tunnel(`127.0.0.1:${port}`)],
    ['a plain request', async () => (await plain(`http://127.0.0.1:${port}/`)).status],
  ])('an address that is not allowed is refused and reported, by %s', async (_, attack) => {
    await allow(['service.test']);
    expect(await attack()).toBe(403);
    expect(denied).toEqual([`127.0.0.1:${port} it is not on the allow-list 127.0.0.1:${port}`]);
    expect(seen).toEqual([]);
  });

  // The wildcard allows the name and the port, so only the address can be the reason for the refusal.
  it.each([
    ['a tunnel', () => tunnel(`a.service.test:${port}`)],
    ['a plain request', async () => (await plain(`http://a.service.test:${port}/`)).status],
  ])('an allowed name that leads to this PC is refused and reported, by %s', async (_, attack) => {
    await allow([`*.service.test:${port}`]);
    expect(await attack()).toBe(403);
    expect(denied).toEqual([
      `a.service.test:${port} its address is one of this PC or its network a.service.test:${port}`,
    ]);
    expect(seen).toEqual([]);
    // Once allowed by its full name, the same host is reached.
    await proxy.close();
    await allow([`*.service.test:${port}`, `a.service.test:${port}`]);
    expect([200, 'reached']).toContainEqual(await attack().then((got) => (typeof got === 'string' ? 'reached' : got)));
    expect(seen).toHaveLength(1);
  });

  it('a wildcard with a port reaches the local network', async ({ skip }) => {
    await allow([]);
    const own = Object.values(networkInterfaces())
      .flat()
      .find((one) => /^(?:10|192\.168|172\.(?:1[6-9]|2\d|3[01]))\./.test(one?.address ?? ''));
    if (own === undefined) return skip('this machine has no address in a private network');
    const lan = createTcpServer((socket) => {
      socket.end('reached', () => socket.destroy());
      lan.close();
    });
    await once(lan.listen(0, own.address), 'listening');
    const target = { host: 'a.lan.test', port: (lan.address() as AddressInfo).port };
    const dial = createDialer(new AllowList([`*.lan.test:${target.port}`]), async () => [{ ...own, family: 4 }]);
    expect(await text(await dial(target))).toBe('reached');
  });

  it('a name is resolved once, so the proxy connects to the address that it checked', async () => {
    let asked = 0;
    await allow([`service.test:${port}`], async () => {
      asked += 1;
      return [{ address: asked === 1 ? '127.0.0.1' : '127.0.0.2', family: 4 }];
    });
    expect(await tunnel(`service.test:${port}`)).toContain('reached');
    expect(asked).toBe(1);
  });

  it('a name that does not resolve is an error, but not reported as denied', async () => {
    await allow(['service.test'], async () => {
      throw new Error('ENOTFOUND');
    });
    expect(await tunnel('service.test:443')).toBe(502);
    expect(denied).toEqual([]);
  });
});

describe('a tunnel to an allowed host', () => {
  const get = (path: string, host: string): string => `GET ${path} HTTP/1.1\r\nHost: ${host}\r\n\r\n`;
  const through = (message: string) => raw(`CONNECT service.test:${port} HTTP/1.1\r\nHost: a\r\n\r\n${message}`);

  it('does not reach another site at the same address, and says so', async () => {
    await allow([`service.test:${port}`]);
    expect(await through(get('/', 'other.test'))).not.toContain('reached');
    expect(denied).toEqual([`service.test:${port} the request is for other.test other.test:${port}`]);
    expect(seen).toEqual([]);
  });

  it('carries one request, so that a second one cannot name another site', async () => {
    await allow([`service.test:${port}`]);
    await through(get('/first', 'service.test') + get('/second', 'other.test'));
    expect(await through(get('/third', 'service.test'))).toMatch(/connection: close.*reached/is);
    expect(seen.map(({ url }) => url)).not.toContain('/second');
  });
});

describe('a request to the proxy', () => {
  it.each([
    ['for a path without a host', 'GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n', '400'],
    ['for an https URL without a tunnel', 'GET https://a/ HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n', '400'],
    ['for a tunnel without a port', 'CONNECT a HTTP/1.1\r\nHost: a\r\n\r\n', '400'],
  ])('%s gets status 400', async (_, message, status) => {
    await allow([]);
    expect(await raw(message)).toMatch(new RegExp(`^HTTP/1.1 ${status} `));
  });

  it('with two contradicting lengths is dropped, with the request that is smuggled behind it', async () => {
    await allow([`service.test:${port}`]);
    const lines = [
      `POST http://service.test:${port}/ HTTP/1.1`,
      'Host: service.test',
      'Content-Length: 4',
      'Transfer-Encoding: chunked',
    ];
    expect(await raw(`${lines.join('\r\n')}\r\n\r\n0\r\n\r\nGET /smuggled HTTP/1.1\r\n\r\n`)).toBe('');
    expect(seen).toEqual([]);
  });

  it('with a chunked body is forwarded with its body, also for DELETE', async () => {
    await allow([`service.test:${port}`]);
    const lines = [`DELETE http://service.test:${port}/x HTTP/1.1`, 'Host: service.test', 'Transfer-Encoding: chunked'];
    await raw(`${lines.join('\r\n')}\r\nConnection: close\r\n\r\n5\r\nhello\r\n0\r\n\r\n`);
    expect(seen).toMatchObject([{ method: 'DELETE', body: 'hello' }]);
  });
});

it.each([
  'HTTP/1.1 001 Odd\r\nContent-Length: 0\r\n\r\n',
  'HTTP/1.1 101 Switching\r\nUpgrade: x\r\nConnection: upgrade\r\n\r\n',
  'no HTTP',
])('a server that answers %j breaks only its own request', async (answer) => {
  const odd = createTcpServer((socket) => {
    socket.on('error', () => {}).once('data', () => socket.end(answer));
  });
  await once(odd.listen(0, '127.0.0.1'), 'listening');
  const oddPort = (odd.address() as AddressInfo).port;
  await allow([`service.test:${oddPort}`, `service.test:${port}`]);
  const asked = plain(`http://service.test:${oddPort}/`).then(
    ({ status }) => status,
    () => 'cut',
  );
  expect(['cut', 502]).toContain(await asked);
  expect(await plain(`http://service.test:${port}/`)).toMatchObject({ status: 200 });
  odd.close();
});

describe('behind an upstream proxy', () => {
  it.each([
    ['secret', 'secret'],
    ['p%40ss', 'p@ss'],
    ['100%', '100%'],
  ])('requests use its login with the password %s, and it resolves the names', async (written, password) => {
    const asked: string[] = [];
    const upstream = createServer();
    upstream.on('connect', ({ url = '', headers }: IncomingMessage, client: Socket) => {
      asked.push(`${url} ${headers['proxy-authorization']}`);
      const there = connect(port, '127.0.0.1', () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
      there.pipe(client).pipe(there);
      there.on('error', () => client.destroy());
      client.on('error', () => there.destroy());
    });
    await once(upstream.listen(0, '127.0.0.1'), 'listening');
    const proxyUrl = `http://me:${written}@127.0.0.1:${(upstream.address() as AddressInfo).port}`;
    vi.stubEnv('HTTPS_PROXY', proxyUrl);
    vi.stubEnv('HTTP_PROXY', proxyUrl);
    await allow(['service.test'], () => Promise.reject(new Error('nobody is to be asked')));
    expect(await tunnel('service.test:443')).toContain('reached');
    expect(await plain('http://service.test/x')).toMatchObject({ status: 200, body: 'reached' });
    const login = `Basic ${Buffer.from(`me:${password}`).toString('base64')}`;
    expect(asked).toEqual([`service.test:443 ${login}`, `service.test:80 ${login}`]);
    expect(await tunnel('elsewhere.test:443')).toBe(403);
    upstream.close();
    upstream.closeAllConnections();
  });
});

it.each(['8.8.8.8', '2606:4700::1111'])('%s is a public address', (address) => {
  expect(isPublicAddress(address)).toBe(true);
});

it.each([
  ...['127.0.0.1', '10.1.2.3', '172.16.0.1', '192.168.0.1', '169.254.169.254', '100.64.0.1', '0.0.0.0', '224.0.0.1'],
  ...['255.255.255.255', '::1', '::', 'fe80::1', 'fd00::1', '::ffff:10.0.0.1', '64:ff9b::a00:1', 'a name'],
])('%s is not a public address', (address) => {
  expect(isPublicAddress(address)).toBe(false);
});
