/** Checks that the PCs of the mesh can do what `peer watch` asks for. */

import { findMissingSpecialties } from '../../election/placement/eligibility.ts';
import { ControlError } from '../../peer/control/errors.ts';
import type { PeerService } from '../../peer/service.ts';
import type { Watch } from '../../protocol/watching/watch.ts';
import { correctSpecialties, formatOfferCommands } from '../../view/text/placement/specialty-hint.ts';

/** @throws ControlError if no PC can run an agent. Without an agent, every labelled issue would wait indefinitely. */
export function requireAgentInMesh(service: PeerService): void {
  const peers = service.view().peers();
  if (peers.some(({ advert }) => advert.executor !== null)) return;
  throw new ControlError('conflict', 'no PC of the mesh can run an agent: `peer doctor` says what is missing');
}

/** Returns a note if no running PC has the specialties, as after a typing error. */
export function warnOfUnmetRequirement(service: PeerService, { requires = [] }: Watch): readonly string[] {
  const adverts = service
    .view()
    .peers()
    .map(({ advert }) => advert);
  if (adverts.some((advert) => findMissingSpecialties(requires, advert) === null)) return [];
  const corrected = correctSpecialties(
    requires,
    adverts.flatMap(({ specialties }) => specialties),
  );
  return corrected === null
    ? [`tasks will wait until a PC runs with ${formatOfferCommands(requires)}`]
    : [`tasks will wait, because no PC offers ${requires.join(',')}: did you mean \`--requires ${corrected}\`?`];
}
