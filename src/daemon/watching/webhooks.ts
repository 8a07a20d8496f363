import { createHmac } from 'node:crypto';
import { Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { usageError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { isSameToken } from '../../base/secrets/values.ts';
import { openForge } from '../../forge/open.ts';
import type { ForgeServer, WebhookDelivery } from '../../forge/server.ts';
import { type HttpListener, listenOn } from '../../peer/control/http/listen.ts';
import type { HttpAddress } from '../../peer/home/address.ts';

export const webhookPath = '/webhook/github';

/**
 * Maximum size of a webhook body. A payload can hold an issue and a comment of 64 KiB each, and escaping can multiply
 * their size.
 */
const maxBodyBytes = 4 * 1024 * 1024;
/** Limits memory use: each connection buffers its whole body before the signature can be verified. */
const maxConnections = 20;

/**
 * Returns GITHUB_WEBHOOK_SECRET.
 * @throws CliError if the variable is unset. Without a secret, anyone could forge a webhook and start work.
 */
export function requireWebhookSecret({ env }: Pick<ProcessContext, 'env'>): string {
  const secret = env.GITHUB_WEBHOOK_SECRET ?? '';
  if (secret !== '') return secret;
  throw usageError(
    '--webhook needs GITHUB_WEBHOOK_SECRET: set it to a long random text, and enter the same one as the secret of the webhook on GitHub',
  );
}

/**
 * Starts a listener that serves only forge webhooks. Returns null if webhooks are disabled.
 * @throws CliError, or ControlError `no-socket`
 */
export async function startWebhookListener(
  context: ProcessContext,
  { webhook: address }: { readonly webhook: HttpAddress | null },
  onDelivery: (delivery: WebhookDelivery) => void,
): Promise<HttpListener | null> {
  if (address === null) return null;
  const app = createWebhookApp(openForge(context.env), requireWebhookSecret(context), onDelivery);
  return listenOn(address, app.fetch, maxConnections, { label: 'the webhook', flag: '--webhook' });
}

/**
 * Creates the HTTP app that receives webhooks. The app responds without waiting for `onDelivery`, which must not throw.
 */
export function createWebhookApp(
  server: ForgeServer,
  secret: string,
  onDelivery: (delivery: WebhookDelivery) => void,
): Hono {
  const app = new Hono();
  app.notFound((c) => c.text('Not Found', 404));
  app.use(bodyLimit({ maxSize: maxBodyBytes, onError: (c) => c.text('Payload Too Large', 413) }));
  app.post(webhookPath, async (c) => {
    const body = Buffer.from(await c.req.arrayBuffer());
    if (!hasValidSignature(body, secret, c.req.header('x-hub-signature-256') ?? ''))
      return c.text('Wrong signature', 401);
    const payload = parsePayload(body, c.req.header('content-type') ?? '');
    if (payload === undefined) return c.text('The body is not JSON', 400);
    const delivery = server.parseWebhook(payload);
    if (delivery !== null) onDelivery(delivery);
    return c.text('Accepted', 202);
  });
  return app;
}

/** Verifies the HMAC signature over the raw bytes of the body. */
const hasValidSignature = (body: Buffer, secret: string, signature: string): boolean =>
  isSameToken(signature, `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`);

/** Parses a JSON body, or a form body with the JSON in its `payload` field. Returns undefined for invalid JSON. */
function parsePayload(body: Buffer, contentType: string): unknown {
  const text = body.toString();
  const isForm = contentType.startsWith('application/x-www-form-urlencoded');
  return parseJson(isForm ? (new URLSearchParams(text).get('payload') ?? '') : text);
}
