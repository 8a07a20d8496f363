/** Checks that the PCs of the mesh can do what `peer watch` asks for. */

import { findMissingSpecialties } from '../../election/placement/eligibility.ts';
import { ControlError } from '../../peer/control/errors.ts';
import type { PeerService } from '../../peer/service.ts';
import { predatesClaims } from '../../protocol/mesh/hello.ts';
import { pollsByOlderRules, type Watch } from '../../protocol/watching/watch.ts';
import { correctSpecialties } from '../../view/text/placement/specialty-hint.ts';

const updateOrRemove =
  'update issue-mesh there and start the peer, or remove a PC that you no longer use with `peer remove NAME`';

/** @throws ControlError if no PC can run an agent. Without an agent, every labelled issue would wait indefinitely. */
export function requireAgentInMesh(service: PeerService): void {
  const peers = service.view().peers();
  if (peers.some(({ advert }) => advert.executor !== null)) return;
  throw new ControlError('conflict', 'no PC of the mesh can run an agent: `peer doctor` says what is missing');
}

/** @throws ControlError if a PC could poll that does not know `--with`. Its tasks would lack the other repositories. */
export function requireNoOlderPoller(service: PeerService): void {
  const older = service
    .view()
    .peers()
    .flatMap(({ advert }) => (advert.with || advert.noGitHub?.code === 'no-token' ? [] : advert.name));
  if (older.length === 0) return;
  const problem = `--with needs a newer version of issue-mesh on ${older.join(', ')}, which could poll the repository`;
  throw new ControlError('conflict', `${problem}: update issue-mesh there, or on all PCs with \`peer update --all\``);
}

/** @throws ControlError if a PC may not know `--only-from`. Whenever it polled, it would start agents for everybody. */
export function requireCurrentMembers(service: PeerService): void {
  const view = service.view();
  const versions = new Map(view.versions());
  const older = view.members().flatMap(({ peer, name, isMember }) => {
    const version = versions.get(peer);
    if (!isMember || peer === service.self) return [];
    if (version === undefined) return `${name} (not seen lately, so its version is unknown)`;
    return pollsByOlderRules(version) ? `${name} (${version})` : [];
  });
  if (older.length === 0) return;
  throw new ControlError(
    'conflict',
    `--only-from needs issue-mesh 0.3.0 or later on ${older.join(', ')}: ${updateOrRemove}`,
  );
}

/** @throws ControlError if a PC of the last 30 days would work in the repository in spite of `--requires`. */
export const requireNoOlderWorker = (service: PeerService): void =>
  requireVersion(service, '--requires', '0.5.0', predatesClaims);

/** @throws ControlError if a PC of the last 30 days could merge the work on a bot's review without a person. */
export const requireReviewBotSupport = (service: PeerService): void =>
  requireVersion(service, '--review-bot', '0.6.0', (version) => /^0\.[0-5]\./.test(version));

/** Lists PCs of the last 30 days, such as `laptop (0.5.0)`. */
export function listOlderPcs(service: PeerService, isOlder: (version: string) => boolean): readonly string[] {
  const names = new Map(service.view().names());
  return service
    .view()
    .versions()
    .flatMap(([peer, version]) => (peer !== service.self && isOlder(version) ? `${names.get(peer)} (${version})` : []));
}

function requireVersion(
  service: PeerService,
  flag: string,
  minVersion: string,
  isOlder: (version: string) => boolean,
): void {
  const older = listOlderPcs(service, isOlder);
  if (older.length === 0) return;
  throw new ControlError(
    'conflict',
    `${flag} needs issue-mesh ${minVersion} or later on ${older.join(', ')}: ${updateOrRemove}`,
  );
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
    ? [`tasks will wait until a PC runs with \`peer start --specialties ${requires.join(',')}\``]
    : [`tasks will wait, because no PC offers ${requires.join(',')}: did you mean \`--requires ${corrected}\`?`];
}
