export interface Finding {
  /** A `warning` is not necessarily a fault: the user may have chosen that setup. */
  readonly state: 'good' | 'warning' | 'bad';
  /** Describes the result and, for a problem, how to fix it. */
  readonly detail: string;
}

export interface Check extends Finding {
  readonly name: string;
}

export const goodFinding = (detail: string): Finding => ({ state: 'good', detail });
export const warningFinding = (detail: string): Finding => ({ state: 'warning', detail });
export const badFinding = (detail: string): Finding => ({ state: 'bad', detail });
/** The finding of a check that did not run, because the check `failedName` had failed. */
export const skippedFinding = (failedName: string): Finding => warningFinding(`see ${failedName}`);
