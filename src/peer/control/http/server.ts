import { Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import type { HttpAddress } from '../../home/address.ts';
import { failure } from '../app.ts';
import type { RequestHandler } from '../server.ts';
import { noWebPages, onlyWithToken, usualAllowances } from './guard.ts';
import { type HttpListener, listenOn } from './listen.ts';
import { addPage } from './page/routes.ts';
import { SignIns } from './page/sign-in.ts';
import { routes } from './routes.ts';

export interface HttpOptions {
  readonly address: HttpAddress;
  readonly token: string;
  readonly allowances?: ReturnType<typeof usualAllowances>;
}

export interface HttpApi extends HttpListener {
  /** Answers requests by `control`. Requests that arrived before this call wait for it. */
  serve(control: RequestHandler): void;
  /** The path of a link that signs one device in to the page. */
  signInPath(): string;
}

/** Strangers must not be able to use up the peer's open files with connections. */
const maxConnections = 200;
/** The form has one short field. The control API limits the bodies of all other routes. */
const maxSignInBytes = 4 * 1024;

/**
 * Listens for the HTTP API: the control API over TCP, for clients with the token.
 * @throws ControlError `no-socket` if the address cannot be used.
 */
export async function openHttpApi({ address, token, allowances = usualAllowances() }: HttpOptions): Promise<HttpApi> {
  const { promise: control, resolve: serve } = Promise.withResolvers<RequestHandler>();
  const app = new Hono();
  app.use(noWebPages(address.host));
  // Before the sign-in, which reads its body without a token.
  app.use('/sign-in', bodyLimit({ maxSize: maxSignInBytes, onError: (c) => c.text('the form is too large', 413) }));
  const signIns = new SignIns(token);
  addPage(app, { signIns, control, strangers: allowances.withoutToken });
  app.use(onlyWithToken(token, allowances));
  for (const { method, path } of routes) {
    app.on(method.toUpperCase(), path.replaceAll(/\{(\w+)\}/g, ':$1'), async (c) => (await control)(c.req.raw));
  }
  app.notFound((c) => failure(c, 'not-found', `there is no ${c.req.method} ${c.req.path}: see /api/openapi.json`));

  const name = { what: 'the HTTP API', flag: '--http' };
  const listener = await listenOn(address, app.fetch, maxConnections, name);
  return { ...listener, serve, signInPath: () => `/?code=${signIns.newCode(Date.now())}` };
}
