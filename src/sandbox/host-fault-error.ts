import type { Cause } from '../protocol/causes.ts';

/** A fault of this PC, not of the agent, ended the work. The attempt does not count as a failure. */
export class HostFaultError extends Error {
  override readonly name = 'PcTrouble';
  readonly why: Cause;

  constructor(why: Cause, message: string) {
    super(message);
    this.why = why;
  }
}
