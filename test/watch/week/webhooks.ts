import type { WebhookDelivery } from '../../../src/forge/server.ts';
import type { Random } from '../../sim/random.ts';
import { type MemoryForge, repository } from './forge.ts';

/** Sends a webhook for what people do. As on GitHub, one about a pull request names no issue. */
export function sendWebhooks(forge: MemoryForge, random: Random, receive: (delivery: WebhookDelivery) => void): void {
  forge.activityListeners.push((event) => {
    const dice = random.fork(`${performance.now()} ${event?.type}`);
    const delivery = {
      ...repository,
      id: 1,
      issue: event === null || event.isPull ? null : event.issue,
    };
    const delaysMs = {
      prompt: [dice.whole(50, 2_000)],
      late: [dice.whole(10_000, 90_000)],
      doubled: [dice.whole(50, 2_000), dice.whole(10_000, 90_000)],
      lost: [],
    }[dice.weighted({ prompt: 7, late: 1, doubled: 1, lost: 1 })];
    for (const delayMs of delaysMs) setTimeout(() => receive(delivery), delayMs);
  });
}
