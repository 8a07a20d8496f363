import type { PeerSpec } from '../observers/records.ts';
import { programOf } from '../pc/programs.ts';
import type { Random } from '../random.ts';
import type { OtherVersion } from '../result.ts';

/** Gives the other version to about half of the PCs. Of two or more PCs, at least one has each version. */
export function withVersions<Spec extends PeerSpec>(
  specs: readonly Spec[],
  beside: OtherVersion | undefined,
  random: Random,
): readonly Spec[] {
  const count = beside === undefined ? 0 : random.whole(1, Math.max(1, specs.length - 1));
  const others = random.shuffled(specs).slice(0, count);
  return specs.map((spec) => (beside && others.includes(spec) ? { ...spec, program: programOf(beside) } : spec));
}
