/** Faults in what a poller reads from the forge. They do not depend on the method with which it reads that. */
import { vi } from 'vitest';
import * as merging from '../../../../src/protocol/watching/merging.ts';
import { repository } from '../forge.ts';
import type { Tampering } from '../world.ts';

/** Replaces the answer to each of a poller's requests to the tracker. */
export const changeAnswers = (change: (answer: unknown, method: string) => unknown): Tampering => ({
  forge: (server) => {
    const { tracker } = server.repository(repository);
    for (const [method, send] of Object.entries(tracker))
      Object.assign(tracker, { [method]: async (...args: unknown[]) => change(await send(...args), method) });
  },
});

/** Changes or drops each record in the tracker's answers, however deep it lies. */
export function changeRecords(change: (record: Record<string, unknown>) => object | null): Tampering {
  const visit = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(visit).filter((item, index) => item !== null || value[index] === null);
    if (value === null || Object.getPrototypeOf(value ?? 0) !== Object.prototype) return value;
    return change(Object.fromEntries(Object.entries(value as object).map(([key, item]) => [key, visit(item)])));
  };
  return changeAnswers(visit);
}

export const hidesStops = changeRecords((record) => (record.body === '/peer stop' ? null : record));

/** A poller sees only the stops, and the records of stops, that were written since its start. */
export const forgetsStops: Tampering = {
  forge: (server) => {
    const startedAt = Date.now();
    const isOldStop = ({ body, at }: Record<string, unknown>): boolean =>
      /^\/peer stop$|<!-- issue-mesh: stop /.test(`${body}`) && Number(at) < startedAt;
    changeRecords((record) => (isOldStop(record) ? null : record)).forge?.(server);
  },
};

/** Replaces a rule with one that asks for no fact, and always has this result. */
export const answering = <Result>(result: Result) =>
  function* (): Generator<never, Result, unknown> {
    yield* [];
    return result;
  };

/** No result of the mesh's checks blocks a merge. */
export function overlookResults(): { mockRestore: () => void } {
  const spies = [
    vi.spyOn(merging, 'findHoldCause').mockReturnValue(null),
    vi.spyOn(merging, 'classifyResult').mockReturnValue('no-tests'),
  ];
  return {
    mockRestore() {
      for (const spy of spies) spy.mockRestore();
    },
  };
}
