import { describe, expect, it } from 'vitest';
import { EventLog } from '../../../src/peer/control/events.ts';
import { findTask } from '../../../src/peer/control/lookup.ts';
import type { TaskId } from '../../../src/protocol/values/ids.ts';
import { alpha, FakeService, makeView } from './fake-service.ts';

describe('a task', () => {
  // Enough of them for two to share their first digit.
  const views = Array.from({ length: 17 }, (_, index) => makeView(`task ${index}`));
  const service = new FakeService(...views);
  const ids = views.map(({ task }) => task.id).sort();

  it('is one of several candidates if its prefix is not unique', () => {
    const letter = [...'abcdef'].find((one) => ids.filter((id) => id.startsWith(one)).length > 1) ?? '';
    const candidates = ids.filter((id) => id.startsWith(letter));
    const found = findTask(service, letter);
    expect(found.type === 'several' && [...found.candidates].sort()).toEqual(candidates);
  });
});

describe('the log of events', () => {
  const task = 'a'.repeat(64) as TaskId;
  const up = { type: 'peer-up', peer: alpha, name: 'alpha' } as const;

  it('keeps only the last change of each task', () => {
    const log = new EventLog();
    for (const event of [{ type: 'task', task } as const, up, { type: 'task', task } as const]) log.append(event);
    expect(log.eventsAfter(0)).toEqual([
      { sequence: 2, event: up },
      { sequence: 3, event: { type: 'task', task } },
    ]);
    expect(log.eventsAfter(2)).toHaveLength(1);
    expect(log.eventsAfter(3)).toEqual([]);
  });

  it('returns null if events after the requested one were dropped', () => {
    const log = new EventLog();
    for (let count = 0; count < 1_005; count += 1) log.append(up);
    expect(log.eventsAfter(4)).toBeNull();
    expect(log.eventsAfter(5)).toHaveLength(1_000);
    expect(log.eventsAfter(1_006)).toBeNull();
  });

  it('wakes all waiting readers when an event arrives', async () => {
    const log = new EventLog();
    const changed = Promise.all([log.waitForEvent(60_000), log.waitForEvent(60_000)]);
    log.append(up);
    await changed;
    await log.waitForEvent(1);
  });
});
