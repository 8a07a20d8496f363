import { expect, it } from 'vitest';
import { Reservations } from '../../../../src/peer/core/claims/reservations.ts';
import type { Step } from '../../../../src/peer/core/step/step.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import { monoMs } from '../../../../src/protocol/values/ids.ts';
import { alpha, makeView } from '../../control/fake-service.ts';

type Deps = ConstructorParameters<typeof Reservations>[0];

/** This PC waits for a slot for one task. The claim on its pull request is this PC's, and is due for renewal. */
function findDue(isClaimForThatTask: boolean) {
  const [waiting, other] = [makeView('Answer the review'), makeView('Resolve the conflict')];
  const holderOf = ({ task }: typeof waiting) => ({
    task: task.id,
    peer: alpha,
    attempt: 1,
    hasQuorum: true,
    sees: [],
  });
  const cache = {} as Parameters<Reservations['findDue']>[0];
  const written = { ...holderOf(isClaimForThatTask ? waiting : other), isReservation: true };
  const deps = {
    config: { self: alpha, timing: defaultTiming },
    catalogue: { waitingTasks: () => [waiting], get: () => waiting },
    locator: { goesFirst: () => true },
    salvage: { findFor: () => null },
    bids: { lacksOnlySlot: () => true },
    claims: {
      needsClaim: () => true,
      cacheOf: () => cache,
      describe: () => holderOf(waiting),
      claimOf: () => ({ seenAt: 0 }),
      activeHolderOf: () => written,
      nameOf: () => 'pull-2',
    },
  };
  const reservations = new Reservations(deps as unknown as Deps);
  reservations.refresh({ monoMs: 0 } as Step);
  return reservations.findDue(cache, monoMs(3_600_000));
}

it("a reservation renews its own claim, and never replaces this PC's claim for another task", () => {
  expect([findDue(true)?.name, findDue(false)]).toEqual(['pull-2', null]);
});
