import { describe, expect, it } from 'vitest';
import type { RunId } from '../../../src/protocol/values/ids.ts';
import type { Observation } from '../observers/observation.ts';
import { EventQueue } from '../queue.ts';
import { Random } from '../random.ts';
import { VirtualForge } from './forge.ts';
import { Wire } from './wire.ts';

const place = 'acme/shop:peer/issue-1';
const first = `${'a'.repeat(64)}/1` as RunId;
const second = `${'a'.repeat(64)}/2` as RunId;

function forge() {
  const seen: Observation[] = [];
  const made = new VirtualForge(() => 0, { see: (observation) => seen.push(observation) });
  return { forge: made, seen };
}

describe('the virtual forge', () => {
  it('moves a branch only from the expected commit, and reports who made the commit at its tip', () => {
    const { forge: git } = forge();
    const [one, other] = [git.commit(first), git.commit(second)];
    expect(git.tip(place)).toBeNull();
    expect(git.push({ place, commit: one, expectedTip: null, by: first })).toBe(true);
    expect(git.push({ place, commit: other, expectedTip: null, by: second })).toBe(false);
    expect(git.tip(place)).toEqual({ commit: one, task: 'a'.repeat(64), attempt: 1, event: null });
    expect(git.push({ place, commit: other, expectedTip: one, by: second })).toBe(true);
    git.pushByHand(place);
    expect(git.tip(place)).toMatchObject({ task: null, attempt: null });
  });

  it('has one open pull request per branch, and lists all earlier ones', () => {
    const { forge: git } = forge();
    expect(git.openPull(place, first)).toBeNull();
    git.push({ place, commit: git.commit(first), expectedTip: null, by: first });
    const pull = git.openPull(place, first);
    expect(pull).toMatchObject({ number: 1, state: 'open' });
    expect(git.openPull(place, second)).toBeNull();
    if (pull !== null) git.close(pull);
    expect(git.openPull(place, second)).toMatchObject({ number: 2 });
    expect(git.pullsFrom(place).map(({ number, state }) => [number, state])).toEqual([
      [2, 'open'],
      [1, 'closed'],
    ]);
  });

  it('rejects a pull request for a branch that has been merged unchanged', () => {
    const { forge: git } = forge();
    git.push({ place, commit: git.commit(first), expectedTip: null, by: first });
    const pull = git.openPull(place, first);
    if (pull !== null) git.merge(pull, false);
    expect(git.openPull(place, second)).toBeNull();
    const tip = git.tip(place)?.commit ?? null;
    git.push({ place, commit: git.commit(second), expectedTip: tip, by: second });
    expect(git.openPull(place, second)).toMatchObject({ number: 2 });
  });

  it('closes the pull request of a deleted branch, which also needs compare-and-swap', () => {
    const { forge: git, seen } = forge();
    const commit = git.commit(first);
    git.push({ place, commit, expectedTip: null, by: first });
    git.openPull(place, first);
    expect(git.remove(place, git.commit(second), second)).toBe(false);
    expect(git.remove(place, commit, first)).toBe(true);
    expect(git.tip(place)).toBeNull();
    expect(git.pull(1)).toMatchObject({ state: 'closed', head: commit });
    expect(seen.map(({ type }) => type)).toEqual(['pushed', 'pull-opened', 'pull-ended', 'branch-removed']);
  });
});

it('the virtual forge never sends the answers for a killed process to the next one on that PC', () => {
  const queue = new EventQueue();
  const wire = new Wire(queue, new Random(1), { slowPushes: 0, losses: 0 });
  const host = { peer: 'alpha', isAsleep: () => false, after: (ms: number, then: () => void) => queue.after(ms, then) };
  const answered: string[] = [];
  const ask = (name: string): void =>
    wire.request(
      host,
      'read',
      () => null,
      () => answered.push(name),
    );
  for (let i = 0; i < 20; i += 1) ask('old');
  wire.killed('alpha');
  ask('new');
  queue.runUntil(60_000, () => false);
  expect(answered).toEqual(['new']);
});
