import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { issueCertificate } from '../system/certificate.ts';

const hosts = [
  'api.anthropic.com',
  'platform.claude.com',
  'chatgpt.com',
  'us.chatgpt.com',
  'auth.openai.com',
  'api.openai.com',
];

/** An unsigned token of a ChatGPT plan. Nobody but OpenAI checks the signature. */
export function chatGptToken(validForDays: number, email = 'ann@example.com'): string {
  const account = { chatgpt_account_id: 'account-1', chatgpt_plan_type: 'plus', chatgpt_user_id: 'user-1' };
  const claims = { email, exp: Math.floor(Date.now() / 1_000) + validForDays * 86_400 };
  return [{ alg: 'none', typ: 'JWT' }, { ...claims, 'https://api.openai.com/auth': account }, 'unsigned']
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
}

/** Returns the `auth.json` that `codex login` writes for a plan. */
export function loginText(token: string, refreshToken = 'rt-one'): string {
  const tokens = { id_token: token, access_token: token, refresh_token: refreshToken, account_id: 'account-1' };
  return JSON.stringify({ auth_mode: 'chatgpt', OPENAI_API_KEY: null, tokens, last_refresh: new Date().toISOString() });
}

/** A login that works only once it is renewed. The refresh token can be used once. */
export const expiredLogin = {
  claude: 'sk-ant-oat01-expired-0123456789',
  chatGpt: chatGptToken(-1),
  refreshToken: 'first-refresh-token-0123456789',
};
export const renewedLogin = {
  claude: 'sk-ant-oat01-renewed-0123456789',
  chatGpt: chatGptToken(9),
  refreshToken: 'second-refresh-token-0123456789',
};

/**
 * Anthropic and OpenAI as a subscriber's CLI reaches them: an HTTPS proxy on loopback that answers for their hosts, and
 * opens no tunnel. It renews logins, and passes model calls on to the scripted API at `apiUrl`. `teamSettings` are those that
 * an organization keeps on Anthropic's server.
 */
export async function startVendors(folder: string, apiUrl: string, teamSettings: object | null = null) {
  const { authority, key, cert } = issueCertificate(folder, hosts);
  const paths: string[] = [];
  const searches: string[] = [];
  let renewalCount = 0;

  async function answer(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, headers, url = '' } = incoming;
    const reply = (status: number, body: object): void =>
      void response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    paths.push(url);
    if (url.endsWith('/oauth/token')) {
      if (!(await text(incoming)).includes(expiredLogin.refreshToken) || ++renewalCount > 1)
        return reply(400, { error: 'invalid_grant' });
      const { claude, chatGpt, refreshToken: refresh_token } = renewedLogin;
      return headers.host?.includes('openai')
        ? reply(200, { id_token: chatGpt, access_token: chatGpt, refresh_token })
        : reply(200, { access_token: claude, refresh_token, expires_in: 28_800, scope: 'user:inference user:profile' });
    }
    if (url.endsWith('/alpha/search')) {
      searches.push(await text(incoming));
      return reply(200, { output: 'A cached page' });
    }
    if (teamSettings !== null && url.includes('/claude_code/settings'))
      return reply(200, { uuid: 'settings-1', checksum: 'sha256:00', settings: teamSettings });
    if (url.includes('/accounts/check')) {
      const routing = { workspace_backend_origin: 'https://us.chatgpt.com', account_routing_override: 'NO_CONSTRAINT' };
      return reply(200, { accounts: [{ id: 'account-1', ...routing }] });
    }
    const forwarded = request(`${apiUrl}${url}`, { method, headers, agent: false }, (answered) => {
      answered.pipe(response.writeHead(answered.statusCode ?? 502, answered.headers));
    });
    incoming.pipe(forwarded.on('error', () => response.destroy()));
  }

  const tls = createTlsServer({ key, cert }, answer).on('upgrade', (_, socket) => {
    // Codex then falls back from a WebSocket to HTTP.
    socket.on('error', () => {}).end('HTTP/1.1 426 Upgrade Required\r\ncontent-length: 0\r\n\r\n');
  });
  const sockets = new Set<Socket>();
  const proxy = createServer((_, response) => response.writeHead(405).end()).on('connect', (_, socket: Socket) => {
    sockets.add(socket.on('error', () => {}));
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    tls.emit('connection', socket);
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  return {
    env: {
      HTTPS_PROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
      NO_PROXY: '127.0.0.1,localhost',
      NODE_EXTRA_CA_CERTS: authority,
      SSL_CERT_FILE: authority,
    },
    /** Of every request. */
    paths,
    /** The bodies of Codex's web searches. */
    searches,
    async [Symbol.asyncDispose](): Promise<void> {
      for (const socket of sockets) socket.destroy();
      await proxy[Symbol.asyncDispose]();
    },
  };
}
