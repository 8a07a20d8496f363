import { createHmac } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { PeerStart } from '../support/mesh.ts';
import { freePort } from '../support/network/free-port.ts';
import { waitFor } from '../support/wait.ts';
import { type Line, lineTo, type Posted, post } from './post.ts';
import { names, slug } from './support.ts';

const secret = 'e2e-webhook-secret';
export const examples = JSON.parse(readFileSync(new URL('../support/webhooks.json', import.meta.url), 'utf8'));

/** Sends peers what GitHub would send them. */
export class Webhooks {
  readonly #ports: ReadonlyMap<string, number>;

  private constructor(ports: ReadonlyMap<string, number>) {
    this.#ports = ports;
  }

  static async create(): Promise<Webhooks> {
    const ports = new Map<string, number>();
    for (const name of names) ports.set(name, await freePort());
    return new Webhooks(ports);
  }

  /** Every PC receives webhooks. */
  starts(): readonly PeerStart[] {
    return [...this.#ports].map(([name, port]) => ({
      name,
      // A quick poll would hide a webhook that is lost.
      isAsBuilt: true,
      args: ['--webhook', `127.0.0.1:${port}`],
      env: { GITHUB_WEBHOOK_SECRET: secret },
    }));
  }

  lineTo(name: string): Promise<Line> {
    return lineTo({ host: '127.0.0.1', port: this.#ports.get(name) ?? 0 });
  }

  /** Resolves once the PC has accepted it. */
  async send(to: string, payload: object): Promise<void> {
    await this.sendOn(await this.lineTo(to), payload).answer;
  }

  sendOn(line: Line, payload: object): Posted {
    const { repository } = examples['issues labeled'];
    const [owner = '', name = ''] = slug.split('/');
    const where = { ...repository, name, owner: { ...repository.owner, login: owner } };
    const body = JSON.stringify({ ...payload, repository: where });
    const signature = `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`;
    return post(line, '/webhook/github', body, { 'x-hub-signature-256': signature });
  }
}

/** GitHub's times have whole seconds. */
const timeText = (at: number): string => new Date(at).toISOString().replace(/\.\d+Z$/, 'Z');

/** GitHub's times have whole seconds, so a comment counts as older than anything else that happened in its second. */
export async function untilNextSecond(): Promise<void> {
  const nextSecondMs = (Math.floor(Date.now() / 1_000) + 1) * 1_000;
  await waitFor('the next second has begun', () => Date.now() >= nextSecondMs);
}

/** Somebody has put the label `peer` on the issue just now, or at another time by GitHub's clock. */
export const labeled = (issue: number, by: string, at = Date.now()): object => ({
  ...changed(issue, by, at),
  action: 'labeled',
  label: { ...examples['issues labeled'].label, name: 'peer' },
});

/** Somebody has closed the issue. */
export const closed = (issue: number, by: string, at = Date.now()): object => ({
  ...changed(issue, by, at),
  action: 'closed',
});

function changed(issue: number, by: string, at: number): object {
  const example = examples['issues opened'];
  return {
    ...example,
    issue: { ...example.issue, number: issue, updated_at: timeText(at) },
    sender: { ...example.sender, login: by },
  };
}

/** Somebody has written the comment with this id on the issue. */
export function commented(issue: number, id: number, by: string, body: string, at = Date.now()): object {
  const example = examples['issue_comment created'];
  const times = { created_at: timeText(at), updated_at: timeText(at) };
  const comment = { ...example.comment, id, body, ...times, user: { ...example.comment.user, login: by } };
  return { ...example, issue: { ...example.issue, number: issue }, comment };
}
