/** The result of a startup check. A warning may describe a deliberate setup. */
export interface Finding {
  readonly state: 'good' | 'warning' | 'bad';
  /** Describes the result and how to fix it. */
  readonly detail: string;
}

export interface Check extends Finding {
  readonly name: string;
}

export const goodFinding = (detail: string): Finding => ({ state: 'good', detail });
export const warningFinding = (detail: string): Finding => ({ state: 'warning', detail });
export const badFinding = (detail: string): Finding => ({ state: 'bad', detail });
