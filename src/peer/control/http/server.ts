import { Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import type { HttpAddress } from '../../home/address.ts';
import { errorResponse } from '../errors.ts';
import { httpRoutes, patternOf } from '../routes.ts';
import type { RequestHandler } from '../server.ts';
import { createDefaultRateLimiters, rejectCrossOrigin, requireToken } from './guard.ts';
import { type HttpListener, listenOn } from './listen.ts';
import { addStatusPageRoutes } from './page/routes.ts';
import { PageAuthenticator } from './page/sign-in.ts';

export interface HttpOptions {
  readonly address: HttpAddress;
  readonly token: string;
  readonly rateLimiters?: ReturnType<typeof createDefaultRateLimiters>;
}

export interface HttpApi extends HttpListener {
  /** Starts forwarding requests to the control API's handler. Earlier requests wait until this call. */
  serve(controlHandler: RequestHandler): void;
  /** Returns the path of a new one-time sign-in link for the status page. */
  createSignInPath(): string;
}

/** Prevents unauthenticated clients from exhausting the peer's file descriptors. */
const maxConnections = 200;
/** The sign-in form has one short field. The control API limits the body size of all other routes. */
const maxSignInBytes = 4 * 1024;

/**
 * Starts the HTTP API, which serves the control API over TCP to clients with the token.
 * @throws ControlError `no-socket` if the address cannot be used.
 */
export async function openHttpApi({
  address,
  token,
  rateLimiters = createDefaultRateLimiters(),
}: HttpOptions): Promise<HttpApi> {
  const { promise: controlHandler, resolve: serve } = Promise.withResolvers<RequestHandler>();
  const app = new Hono();
  app.use(rejectCrossOrigin(address.host));
  // Register the body size limit before the sign-in route, which reads the body of unauthenticated requests.
  app.use('/sign-in', bodyLimit({ maxSize: maxSignInBytes, onError: (c) => c.text('the form is too large', 413) }));
  const authenticator = new PageAuthenticator(token);
  addStatusPageRoutes(app, { authenticator, controlHandler, anonymousLimiter: rateLimiters.withoutToken });
  app.use(requireToken(token, rateLimiters));
  for (const route of httpRoutes)
    app.on(route.method, patternOf(route), async (c) => (await controlHandler)(c.req.raw));
  app.notFound((c) =>
    errorResponse(c, 'not-found', `there is no ${c.req.method} ${c.req.path}: see /api/openapi.json`),
  );

  const description = { label: 'the HTTP API', flag: '--http' };
  const listener = await listenOn(address, app.fetch, maxConnections, description);
  return { ...listener, serve, createSignInPath: () => `/?code=${authenticator.createCode(Date.now())}` };
}
