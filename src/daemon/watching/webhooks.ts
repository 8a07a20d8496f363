import { createHmac, timingSafeEqual } from 'node:crypto';
import { Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { usageError } from '../../base/exit.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { type Delivery, fromWebhook } from '../../github/watch/events.ts';
import { type HttpListener, listenOn } from '../../peer/control/http/listen.ts';
import type { HttpAddress } from '../../peer/home/address.ts';

export const webhookPath = '/webhook/github';

/** An issue and a comment have up to 64 KiB of text each. Escaping can make it several times longer. */
const maxBodyBytes = 4 * 1024 * 1024;
/** Limits the memory for requests: a body must be read before its signature can be checked. */
const maxConnections = 20;

/** @throws CliError without GITHUB_WEBHOOK_SECRET: anybody could start work. */
export function webhookSecret({ env }: Pick<ProcessContext, 'env'>): string {
  const secret = env.GITHUB_WEBHOOK_SECRET ?? '';
  if (secret !== '') return secret;
  throw usageError(
    '--webhook needs GITHUB_WEBHOOK_SECRET: set it to a long random text, and enter the same one as the secret of the webhook on GitHub',
  );
}

/** Listens for GitHub's webhooks, and for nothing else. @throws CliError, ControlError `no-socket` */
export async function webhooksFor(
  context: ProcessContext,
  { webhook: address }: { readonly webhook: HttpAddress | null },
  deliver: (delivery: Delivery) => void,
): Promise<HttpListener | null> {
  if (address === null) return null;
  const app = webhookApp(webhookSecret(context), deliver);
  return listenOn(address, app.fetch, maxConnections, { what: 'the webhook', flag: '--webhook' });
}

/** Answers GitHub at once, while `deliver` continues. `deliver` must not throw. */
export function webhookApp(secret: string, deliver: (delivery: Delivery) => void): Hono {
  const app = new Hono();
  app.notFound((c) => c.text('Not Found', 404));
  app.use(bodyLimit({ maxSize: maxBodyBytes, onError: (c) => c.text('Payload Too Large', 413) }));
  app.post(webhookPath, async (c) => {
    const body = Buffer.from(await c.req.arrayBuffer());
    if (!isSigned(body, secret, c.req.header('x-hub-signature-256') ?? '')) return c.text('Wrong signature', 401);
    const payload = payloadIn(body, c.req.header('content-type') ?? '');
    if (payload === undefined) return c.text('The body is not JSON', 400);
    const delivery = fromWebhook(payload);
    if (delivery !== null) deliver(delivery);
    return c.text('Accepted', 202);
  });
  return app;
}

/** The signature covers the body's bytes as they were sent. */
function isSigned(body: Buffer, secret: string, signature: string): boolean {
  const expected = Buffer.from(`sha256=${createHmac('sha256', secret).update(body).digest('hex')}`);
  const given = Buffer.from(signature);
  return given.length === expected.length && timingSafeEqual(given, expected);
}

/** GitHub also sends forms, with the JSON in the field `payload`. Undefined if it is not JSON. */
function payloadIn(body: Buffer, type: string): unknown {
  const text = body.toString();
  const isForm = type.startsWith('application/x-www-form-urlencoded');
  try {
    return JSON.parse(isForm ? (new URLSearchParams(text).get('payload') ?? '') : text);
  } catch {
    return undefined;
  }
}
