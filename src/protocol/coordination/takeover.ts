/**
 * What a task without a majority of its electors waits for, until a PC takes it over (O1 and O2 in
 * docs/internals/protocol.md). The first four end by themselves.
 */
export const TakeoverWaits = [
  'free-slot',
  'first-poll',
  'git-server',
  'claimed',
  'no-claims',
  'unreadable-claim',
  'ended-elsewhere',
  'too-old',
] as const;
export type TakeoverWait = (typeof TakeoverWaits)[number];
