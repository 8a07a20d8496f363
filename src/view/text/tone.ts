/**
 * How to style a label. `act`: the user must act. `warn`: a problem that may resolve itself. `good`: going well.
 * `note`: no problem, but worth a look. `quiet`: needs no attention.
 */
export type Tone = 'act' | 'warn' | 'note' | 'good' | 'plain' | 'quiet';

export interface StatusLabel {
  readonly text: string;
  readonly tone: Tone;
}
