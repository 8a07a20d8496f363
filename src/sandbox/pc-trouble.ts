import type { Cause } from '../protocol/causes.ts';

/** This PC had to end the work, for a reason that the agent has not caused. The attempt does not count as a failure. */
export class PcTrouble extends Error {
  override readonly name = 'PcTrouble';
  readonly why: Cause;

  constructor(why: Cause, message: string) {
    super(message);
    this.why = why;
  }
}
