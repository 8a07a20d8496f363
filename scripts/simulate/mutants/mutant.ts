import type { OtherVersion, Profile, RunOptions } from '../../../test/sim/result.ts';

/**
 * The invariants that can catch a mutant. Errors of the core itself (`bug: …`) do not count, because its own checks are
 * part of the edited code.
 */
export const Invariants = [
  'I1',
  'I2',
  'I3',
  'I4',
  'I5',
  'I6',
  'I7',
  'I8',
  'I9',
  'I10',
  'I11',
  'I12',
  'I13',
  'I14',
  'I15',
  'I16',
  'I17',
  'I18',
  'I19',
  'I20',
  'I21',
  'I22',
  'I23',
  'I24',
  'I25',
  'I26',
  'I27',
  'I28',
  'I29',
  'I30',
  'I31',
  'I32',
  'I33',
  'I34',
  'I35',
  'I36',
  'I37',
  'I38',
  'I39',
  'I40',
  'I41',
  'I42',
  'I43',
  'I44',
] as const;
export type Invariant = (typeof Invariants)[number];

/** One change to a file of this repository. The file must contain `find` exactly once. */
export interface Edit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** A deliberate mistake in the protocol. The code has no switch for it: its text is edited while a thread loads it. */
export interface Mutant {
  readonly id: string;
  /** One sentence: the rule, and what the mutant does instead. */
  readonly mistake: string;
  /**
   * The invariants that this mistake should break. Others do not count, since any broken code violates some invariant.
   */
  readonly breaks: readonly Invariant[];
  /** The runs that show it, if it shows only without faults. */
  readonly profile?: Profile;
  /** The same, if it shows only beside another version. */
  readonly beside?: OtherVersion;
  /** The size of these runs, if it shows only there. */
  readonly size?: Pick<RunOptions, 'peers' | 'tasks'>;
  /** Where the hunt begins, if a search from seed 1 would take minutes. */
  readonly firstSeed?: number;
  readonly edits: readonly Edit[];
}
