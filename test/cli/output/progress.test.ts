import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { withProgress } from '../../../src/cli/output/progress.ts';
import { CliWorld } from '../world.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([
  ['is shown after a second on a terminal', true, 1_001, ['looking …']],
  ['is not shown within the first second', true, 900, []],
  ['is not shown without a terminal', false, 5_000, []],
])('the current step %s', async (_, isTerminal, ms, said) => {
  using world = new CliWorld();
  const work = new Promise((resolve) => setTimeout(resolve, ms, 'found'));
  const shown = withProgress({ ...world.context(), isTerminal }, 'looking', work);
  await vi.advanceTimersByTimeAsync(6_000);
  expect(await shown).toBe('found');
  expect(world.stderr).toEqual(said);
});
