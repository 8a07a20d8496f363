import type { Cause } from '../protocol/causes.ts';

/**
 * Thrown when a fault of this PC, such as a full disk, ends the work. The attempt does not count as a failure of the
 * agent.
 */
export class HostFaultError extends Error {
  override readonly name = 'HostFaultError';
  readonly faultCause: Cause;

  constructor(faultCause: Cause, message: string) {
    super(message);
    this.faultCause = faultCause;
  }
}
