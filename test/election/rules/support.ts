import { type AcceptorState, initialAcceptorState } from '../../../src/election/acceptor.ts';
import type { Ballot, Owner, Version } from '../../../src/protocol/coordination/ballot.ts';
import { originGenerationId } from '../../../src/protocol/coordination/generation.ts';
import type { MessageOf } from '../../../src/protocol/messages.ts';
import { assign, initialState, type TaskState } from '../../../src/protocol/state.ts';
import { type MonoMs, monoMs, type Now, type PeerId, type TaskId, wallMs } from '../../../src/protocol/values/ids.ts';

export const task = 'a'.repeat(64) as TaskId;
export const [anna, bert, carl] = ['anna', 'bert', 'carL'] as unknown as readonly [PeerId, PeerId, PeerId];
export const electors = [anna, bert, carl];
export const generation = originGenerationId;
/** The register that the proposers in these tests ask for. */
export const register = { task, generation, electors, initial: initialState };

/** D_P and D_A in these tests. */
export const leaseMs = 4_000;
export const electorLeaseMs = 4_400;

/** Both clocks at the same time in ms, unless `wall` is given. */
export const at = (mono: number, wall = mono): Now => ({ monoMs: monoMs(mono), wallMs: wallMs(1_000_000 + wall) });
export const mono = (ms: number): MonoMs => monoMs(ms);

export const owner = (peer: PeerId, incarnation = 1): Owner => ({ peer, incarnation });
export const ballot = (number: number, peer: PeerId = anna, incarnation = 1): Ballot => ({ number, peer, incarnation });
export const version = (of: Ballot, seq: number): Version => ({ ballot: of, seq });

/** A state that differs from the initial one and from those of other workers. */
export const stateOf = (worker: PeerId): TaskState => assign(initialState, worker, wallMs(1));

export const prepare = (of: Ballot): MessageOf<'prepare'> => ({ type: 'prepare', task, generation, ballot: of });
export const accept = (
  of: Version,
  value: TaskState | null = stateOf(anna),
  valueVersion = of,
): MessageOf<'accept'> => ({
  type: 'accept',
  task,
  generation,
  version: of,
  valueVersion,
  value,
});
export const promise = (
  of: Ballot,
  accepted: MessageOf<'promise'>['accepted'] = null,
  lease: Owner | null = null,
): MessageOf<'promise'> => ({ type: 'promise', task, generation, ballot: of, accepted, lease });
export const accepted = (of: Version): MessageOf<'accepted'> => ({ type: 'accepted', task, generation, version: of });

/** An acceptor that has accepted `value` at version `of` at time 0. */
export const holding = (of: Version, value: TaskState = stateOf(anna)): AcceptorState => ({
  promised: of.ballot,
  accepted: { version: of, valueVersion: of, value },
  lease: { ballot: of.ballot, expiresAt: mono(electorLeaseMs) },
});

export { initialAcceptorState };
