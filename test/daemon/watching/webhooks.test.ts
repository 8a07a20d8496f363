import { createHmac } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { createWebhookApp, startWebhookListener, webhookPath } from '../../../src/daemon/watching/webhooks.ts';
import { openForge } from '../../../src/forge/open.ts';
import type { WebhookDelivery } from '../../../src/forge/server.ts';
import { CliWorld } from '../../cli/world.ts';

/** GitHub's own examples. */
const examples = JSON.parse(readFileSync(new URL('../../support/webhooks.json', import.meta.url), 'utf8'));
const secret = 'a long random text';
const sign = (body: string, key = secret): string => `sha256=${createHmac('sha256', key).update(body).digest('hex')}`;

async function post(body: string, { path = webhookPath, signature = sign(body), type = 'application/json' } = {}) {
  const delivered: WebhookDelivery[] = [];
  const headers = { 'content-type': type, 'x-hub-signature-256': signature };
  const app = createWebhookApp(openForge({}), secret, (delivery) => void delivered.push(delivery));
  const { status } = await app.request(path, { method: 'POST', headers, body });
  return { status, delivered };
}

const repository = { owner: 'Codertocat', name: 'Hello-World', id: expect.any(Number) };

describe("GitHub's own payloads", () => {
  test.each(['issues labeled', 'issues unlabeled', 'issue_comment created', 'issue_comment edited'])(
    'the event "%s" names its issue',
    async (name) => {
      const body = JSON.stringify(examples[name]);
      const delivery = { ...repository, issue: 1 };
      expect(await post(body)).toMatchObject({ status: 202, delivered: [delivery] });
      const form = new URLSearchParams({ payload: body }).toString();
      const type = 'application/x-www-form-urlencoded';
      expect(await post(form, { type })).toMatchObject({ status: 202, delivered: [delivery] });
    },
  );

  test.each([
    ...[
      'pull_request closed',
      'pull_request synchronize',
      'pull_request_review submitted',
      'pull_request_review_comment created',
    ],
    ...['check_suite completed', 'check_run completed', 'workflow_run completed'],
  ])('the event "%s" makes the poller look at the pull requests', async (name) => {
    const delivered = [{ ...repository, issue: null }];
    expect(await post(JSON.stringify(examples[name]))).toEqual({ status: 202, delivered });
  });

  test.each(['ping', 'issues opened'])('the event "%s" is accepted and ignored', async (name) => {
    expect(await post(JSON.stringify(examples[name]))).toEqual({ status: 202, delivered: [] });
  });

  test('a commit status, as from another CI service, makes the poller look', async () => {
    const status = { repository: examples['check_run completed'].repository, context: 'ci', state: 'failure' };
    expect((await post(JSON.stringify(status))).delivered).toEqual([{ ...repository, issue: null }]);
  });

  test('a comment on a pull request makes the poller look', async () => {
    const example = examples['issue_comment created'];
    const issue = { ...example.issue, pull_request: { url: 'https://api.github.com/repos/a/b/pulls/1' } };
    const delivered = [{ ...repository, issue: null }];
    expect(await post(JSON.stringify({ ...example, issue }))).toEqual({ status: 202, delivered });
  });
});

describe('a request is refused', () => {
  const body = JSON.stringify(examples['issues labeled']);
  test.each([
    ['with the signature of another secret', { signature: sign(body, 'guessed') }, 401],
    ['with the signature of another body', { signature: sign(`${body} `) }, 401],
    ['without a signature', { signature: '' }, 401],
    ['on another path', { path: '/api/tasks' }, 404],
  ])('%s', async (_, options, status) => {
    expect(await post(body, options)).toEqual({ status, delivered: [] });
  });

  test('if it is not JSON, or too large', async () => {
    expect(await post('{')).toEqual({ status: 400, delivered: [] });
    expect(await post('x'.repeat(5 * 1024 * 1024))).toEqual({ status: 413, delivered: [] });
  });
});

test('without a secret, the webhook server does not start, and the error says what to set', async () => {
  using world = new CliWorld();
  const address = { host: '127.0.0.1', port: 0 };
  await expect(startWebhookListener(world.context(), { webhook: address }, () => {})).rejects.toThrow(
    /^--webhook needs GITHUB_WEBHOOK_SECRET: set it/,
  );
});
