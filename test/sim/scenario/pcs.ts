import type { Random } from '../random.ts';
import type { Pc, RunOptions } from '../result.ts';

/** The seed picks one of these. Two PCs and full electorates of 3 and 5 are the most likely. */
const meshSizes = [1, 2, 2, 2, 3, 3, 4, 5, 5, 5, 6, 7] as const;
const specialtyChoices = [
  ['general'],
  ['backend'],
  ['frontend'],
  ['backend', 'testing'],
  ['devops', 'general'],
] as const;
/** Of the meshes whose size the seed chooses, the share with unequal PCs. */
const unequalShare = 0.7;

const firstNames = 'ada bea cid dan eva fay gus hal ida jon kim leo mia ned pia ray sue tom uma vic wes yan zoe'.split(
  ' ',
);
const nameOf = (index: number): string => firstNames[index] ?? `pc${index + 1}`;

/** One of several PCs that differ only in the specialties, which they get in turn. */
export const equalPc = (name: string, index: number, specialties: readonly string[] = []): Pc => ({
  name,
  specialties: [specialties[index % specialties.length] ?? 'general'],
  capacity: 1,
  speed: 1,
});

/** A mesh of a given size has equal PCs, so that runs can be compared. `spareCount` more PCs come last. */
export function drawPcs(
  { peers, specialties, profile }: RunOptions,
  random: Random,
  spareCount: number,
): readonly Pc[] {
  const size = peers === 0 ? random.pick(meshSizes) : peers;
  const isUnequal = peers === 0 && random.chance(unequalShare);
  return Array.from({ length: size + spareCount }, (_, index) => {
    const capacity = isUnequal || profile === 'hostile' ? random.pick([1, 1, 2]) : 1;
    const pc = { ...equalPc(nameOf(index), index, specialties), capacity };
    if (!isUnequal) return pc;
    const lacks = random.weighted({ nothing: 5, tests: 2, job: 2, 'some tests': 0.5, 'all but its command': 0.5 });
    return {
      ...pc,
      ...(specialties === undefined && { specialties: random.pick(specialtyChoices) }),
      hasSandbox: random.chance(0.8),
      speed: random.pick([0.5, 1, 1, 2]),
      ...(lacks !== 'nothing' && { lacks }),
    };
  });
}

/** Empty if all PCs are only `general`. */
export function specialtiesOf(pcs: readonly Pc[]): readonly string[] {
  const specialties = [...new Set(pcs.flatMap((pc) => pc.specialties))];
  return specialties.every((specialty) => specialty === 'general') ? [] : specialties;
}

/** No run has 100 waiting tasks, so half of the runs lower that limit. Their batched bids then meet faults too. */
export const drawLongQueueLength = (random: Random): number | undefined =>
  random.chance(0.5) ? random.pick([0, 1, 3]) : undefined;
