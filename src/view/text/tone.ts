/**
 * How to style a label. `act`: the user must act. `warn`: a problem that may resolve itself. `good`: going well.
 * `quiet`: needs no attention.
 */
export type Tone = 'act' | 'warn' | 'good' | 'plain' | 'quiet';

export interface StatusLabel {
  readonly text: string;
  readonly tone: Tone;
}
