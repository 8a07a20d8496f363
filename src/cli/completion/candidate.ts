/** A shell completion suggestion. */
export interface Candidate {
  readonly value: string;
  /** The description that the shell shows next to the value. */
  readonly about: string;
}
