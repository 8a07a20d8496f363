import { isBefore, type Release } from '../../support/programs/releases.ts';
import type { PeerSpec } from '../observers/records.ts';
import { programOf } from '../pc/programs.ts';
import type { Random } from '../random.ts';
import type { OtherVersion, Profile } from '../result.ts';

/** The first release with everything that these profiles check, such as models and typed requests in claims. */
const firstFullRelease: Release = '0.9.0';
const demandingProfiles: readonly Profile[] = ['members', 'commuter', 'nights', 'vendor'];

/** Returns why the profile cannot run beside this version, or null. */
export function whyNotBeside(profile: Profile, beside: OtherVersion | undefined): string | null {
  if (beside === undefined || beside === 'later' || !demandingProfiles.includes(profile)) return null;
  if (beside !== 'released' && !isBefore(beside, firstFullRelease)) return null;
  return `the profile ${profile} checks rules that older releases lack: give --beside ${firstFullRelease} or a later one`;
}

/** Gives the other version to about half of the PCs. Of two or more PCs, at least one has each version. */
export function withVersions<Spec extends PeerSpec>(
  specs: readonly Spec[],
  beside: OtherVersion | undefined,
  random: Random,
): readonly Spec[] {
  const count = beside === undefined ? 0 : random.whole(1, Math.max(1, specs.length - 1));
  const others = random.shuffled(specs).slice(0, count);
  return specs.map((spec) => {
    if (beside === undefined || !others.includes(spec)) return { ...spec, advertisedVersion: '0.11.0' };
    return { ...spec, program: programOf(beside), advertisedVersion: beside === 'later' ? '0.12.0' : beside };
  });
}

/** Returns the names of the PCs that run release 0.9.0. */
export const listOlderPcs = (specs: readonly PeerSpec[]): readonly string[] =>
  specs.filter(({ advertisedVersion }) => advertisedVersion === firstFullRelease).map(({ name }) => name);
