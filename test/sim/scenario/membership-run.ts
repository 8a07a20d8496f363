import { Trace } from '../observers/trace.ts';
import { KeptMembers } from '../oracles/members/kept-members.ts';
import { LastingRemovals } from '../oracles/members/removals.ts';
import { Random } from '../random.ts';
import { NamedEvents, type RunOptions, type RunResult, type Violation } from '../result.ts';
import { peerIdOf, World } from '../world.ts';
import { withVersions } from './versions.ts';

const founders = ['ada', 'bea', 'cid', 'dan'];
const names = [...founders, 'eva', 'fay', 'gus'];
const steps = 30;
/** Sync reaches every member within this time. */
const settleMs = 90_000;

/**
 * The profile `members`: people invite and remove PCs and change the key, while PCs are off or cut off. A removed PC
 * keeps running, and its thief uses the same commands.
 */
export function runMembership({ seed, beside }: RunOptions): RunResult {
  const random = new Random(seed).fork('members');
  const trace = new Trace();
  const specs = names.map((name) => ({ name, later: !founders.includes(name) }));
  const world = new World(withVersions(specs, beside, random.fork('versions')), { seed, trace, recording: false });
  const violations: Violation[] = [];
  const oracle = new LastingRemovals((text) =>
    violations.push({ invariant: 'I21', atMs: Math.round(world.nowMs), text }),
  );
  const joined = new Set(founders);
  const log: string[] = [];
  const listOf = (name: string): readonly string[] => world.members(name).split(' ').slice(1);
  const check = (): void => {
    for (const name of joined) {
      oracle.shows(name, listOf(name));
      for (const other of joined) if (world.hasMet(name, other)) oracle.met(name, other);
    }
  };
  const remove = (on: string, name: string | null): void => {
    const key = Uint8Array.from({ length: 32 }, () => random.whole(0, 255));
    if (
      name === on ||
      (name !== null &&
        !listOf(on).includes(`+${name}`) &&
        !(world.members(on).startsWith('00000000') && world.hasMet(on, name)))
    )
      return;
    const wasOpen = world.members(on).startsWith('00000000');
    world.command(on, { type: 'remove-member', peer: name === null ? null : peerIdOf(name), key });
    world.runFor(10);
    oracle.removed(on, name, listOf(on));
    if (name !== null) kept.removed(name, listOf(on));
    if (wasOpen) oracle.closed(on, listOf(on));
    log.push(`${on} removes ${name ?? 'the codes'}: ${world.members(on)}`);
  };
  const join = (on: string, guest: string, isInvited: boolean): void => {
    if (guest === on || listOf(on).includes(`+${guest}`) || (!isInvited && joined.has(guest))) return;
    if (isInvited) {
      world.command(on, { type: 'admit', peer: peerIdOf(guest), name: guest });
      world.runFor(10);
      oracle.invited(on, guest);
      kept.invited(on, guest);
    }
    if (world.isUp(guest)) world.kill(guest);
    world.copyMesh(on, guest);
    oracle.joined(guest);
    joined.add(guest);
    world.start(guest);
    log.push(`${guest} ${isInvited ? 'is invited by' : 'copies the key of'} ${on}`);
  };
  const cut = (): void => {
    const some = names.filter(() => random.chance(0.5));
    world.heal();
    world.cut(
      some,
      names.filter((name) => !some.includes(name)),
      { loud: true },
    );
    log.push(`cut around ${some.join(' ')}`);
  };
  const toggle = (name: string): void => {
    log.push(`${name} goes ${world.isUp(name) ? 'off' : 'on'}`);
    if (world.isUp(name)) world.kill(name);
    else world.start(name);
  };

  world.runFor(random.between(0, 3_000));
  // A founder that the others have not met yet only has the key.
  const knownFounders = founders.filter((name) => founders.every((other) => world.hasMet(other, name)));
  const kept = new KeptMembers(knownFounders, (text) =>
    violations.push({ invariant: 'I23', atMs: Math.round(world.nowMs), text }),
  );
  for (let step = 0; step < steps; step += 1) {
    const on = random.pick([...joined]);
    const other = random.pick(names);
    const actions = [
      ...[() => remove(on, other), () => remove(on, null), () => join(on, other, true)],
      ...[() => join(on, other, true), () => join(on, other, false), cut, cut, () => toggle(on)],
    ];
    // A PC that has heard of its own removal stops.
    if (!world.isUp(on)) toggle(on);
    else if (!listOf(on).includes(`-${on}`)) random.pick(actions)();
    world.runFor(random.between(50, 4_000));
    check();
  }
  world.heal();
  for (const name of joined) if (!world.isUp(name)) world.start(name);
  world.runFor(settleMs);
  check();
  const lists = new Map([...joined].map((name) => [name, world.members(name)]));
  oracle.settled(lists);
  kept.settled(lists);
  return {
    seed,
    profile: 'members',
    peers: names,
    pcs: [],
    virtualMs: world.nowMs,
    events: trace.events,
    violations: violations.slice(0, 1),
    exceptions: {},
    occurred: Object.fromEntries(NamedEvents.map((name) => [name, 0])) as RunResult['occurred'],
    trace: trace.hash,
    lastEvents: violations.length === 0 ? [] : log,
    tasks: [],
    faults: [],
    failoversMs: [],
    headlessFailoversMs: [],
    traffic: null,
  };
}
