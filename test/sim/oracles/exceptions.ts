/** The situations in which an invariant does not hold. docs/internals/protocol.md#exceptions explains each of them. */
export const Exceptions = {
  fork: ['I1', 'I6', 'I8', 'I9', 'I10', 'I12', 'I13', 'I14', 'I17'],
  'fork-race': ['I3'],
  'salvaged-work': ['I10', 'I13'],
  'submitted-again': ['I13'],
  'lease-won-back': ['I14'],
  'move-limit': ['I27'],
  'histories-meet': ['I31'],
  failover: ['I31'],
  'just-started': ['I33', 'I34'],
  'further-fault': ['I33'],
  'absent-checkpoint': ['I33'],
  'holder-slept': ['I33'],
  'young-claim': ['I36'],
  'expired-claim': ['I37'],
  'running-agent': ['I37'],
  'request-unwritten': ['I39'],
  'older-release': ['I17', 'I19', 'I27', 'I35', 'I40'],
} as const satisfies Record<string, readonly string[]>;
export type Exception = keyof typeof Exceptions;

/** An exception covers only the invariants that it lists, so no oracle can use one that the document omits. */
export const covers = (exception: Exception, invariant: string): boolean =>
  Exceptions[exception].some((listed) => listed === invariant);
