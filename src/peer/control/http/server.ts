import { type Context, Hono } from 'hono';
import type { HttpAddress } from '../../home/address.ts';
import { limitBody } from '../app.ts';
import { errorResponse, parseBody } from '../errors.ts';
import { httpRoutes, patternOf, type Route } from '../routes.ts';
import type { RequestHandler } from '../server.ts';
import {
  createAccessCheck,
  createDefaultRateLimiters,
  type HttpRateLimiters,
  limitRate,
  rejectCrossOrigin,
  requireAccess,
} from './guard.ts';
import { type HttpListener, listenOn } from './listen.ts';
import { addPageRoutes, setHeaders } from './page.ts';
import { PageAuthenticator } from './sign-in.ts';

export interface HttpOptions {
  readonly address: HttpAddress;
  readonly token: string;
  /** Changes each time that all sign-ins are ended. */
  readonly salt?: string;
  /** The address of a TLS proxy that leads here. */
  readonly pageUrl?: URL | null;
  readonly rateLimiters?: HttpRateLimiters;
}

export interface HttpApi extends HttpListener {
  readonly authenticator: PageAuthenticator;
  readonly pageUrl: URL | null;
  /** Starts forwarding requests to the control API's handler. Earlier requests wait until this call. */
  serve(controlHandler: RequestHandler): void;
}

/** Prevents unauthenticated clients from exhausting the peer's file descriptors. */
const maxConnections = 200;

/**
 * Starts the HTTP API, which serves the control API over TCP to clients with the token, and to the page.
 * @throws ControlError `no-socket` if the address cannot be used.
 */
export async function openHttpApi(options: HttpOptions): Promise<HttpApi> {
  const { address, token, salt, pageUrl = null, rateLimiters = createDefaultRateLimiters() } = options;
  const { promise: controlHandler, resolve: serve } = Promise.withResolvers<RequestHandler>();
  const authenticator = new PageAuthenticator(token, salt);
  const accessOf = createAccessCheck(token, authenticator);

  const forward = async (c: Context, { pageFields = [], response: type }: Route): Promise<Response> => {
    if (accessOf(c) === 'write') {
      const fields = Object.keys(parseBody(await c.req.raw.clone().text()) ?? {});
      const extra = fields.find((field) => !pageFields.includes(field));
      if (extra !== undefined) return errorResponse(c, 'forbidden', `${extra}: this field needs the token`);
    }
    const response = await (await controlHandler)(c.req.raw);
    if (type !== 'text/event-stream') return response;
    const whileSignedIn = new TransformStream({
      transform: (chunk, stream) => (accessOf(c) === 'public' ? stream.terminate() : stream.enqueue(chunk)),
    });
    return new Response(response.body?.pipeThrough(whileSignedIn), response);
  };

  const app = new Hono();
  app.use(setHeaders, rejectCrossOrigin(address.host, pageUrl), limitRate(accessOf, rateLimiters));
  await addPageRoutes(app, authenticator);
  for (const route of httpRoutes)
    app.on(route.method, patternOf(route), requireAccess(accessOf, route.access), limitBody, (c) => forward(c, route));
  app.use(requireAccess(accessOf, 'token'));
  app.notFound((c) =>
    errorResponse(c, 'not-found', `there is no ${c.req.method} ${c.req.path}: see /api/openapi.json`),
  );

  const listener = await listenOn(address, app.fetch, maxConnections, { label: 'the HTTP API', flag: '--http' });
  return { ...listener, authenticator, pageUrl, serve };
}
