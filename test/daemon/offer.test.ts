import { expect, test } from 'vitest';
import type { ChosenAgent } from '../../src/agents/executors/choose.ts';
import { toAdvertisedAgents } from '../../src/daemon/startup/offer.ts';

test('the core learns that an agent’s login has changed from a subscription to an API key', async () => {
  const executor = { name: 'command', isPrepaid: true };
  const agent = { executor, env: {} } as ChosenAgent;
  const advertised = await toAdvertisedAgents({ agents: [agent, agent], unavailable: [] }, null);
  expect(advertised).toMatchObject({ isPrepaid: true, next: [{ isPrepaid: true }] });
  executor.isPrepaid = false;
  expect(advertised).toMatchObject({ isPrepaid: false, next: [{ isPrepaid: false }] });
});
