import { listSpecialistNames } from '../../agents/specialists/catalogue.ts';
import { parseReference } from '../../base/user-input/reference.ts';
import { forgeTimeOf } from '../../forge/clock.ts';
import { nullIfNotFound } from '../../forge/errors.ts';
import { slugOf } from '../../forge/names.ts';
import { openForge } from '../../forge/open.ts';
import type { RouteReply, RouteRequest } from '../../peer/control/routes.ts';
import { formerNamesOf } from '../../protocol/watching/watch.ts';
import { explainIssue } from '../../watch/intake/explain.ts';
import type { RunningPeer } from '../running-peer.ts';
import { connectMesh } from '../watching/connect-mesh.ts';

/** Says why the mesh does, or does not, work on the issue or pull request that `reference` names. @throws ForgeError */
export async function findReason(
  { context, service, offer, log }: Pick<RunningPeer, 'context' | 'service' | 'offer' | 'log'>,
  { reference, currentRepository }: RouteRequest<'forgeReason'>['body'],
): Promise<RouteReply<'forgeReason'>> {
  const { owner, name, number = null } = parseReference(reference) ?? {};
  const named = [owner, name].filter((part) => part != null).join('/');
  const watches = service.view().watches();
  const withName = (repository: string) =>
    watches.filter(({ key, watch }) =>
      [key, ...formerNamesOf(watch)].some((one) => `/${one}`.endsWith(`/${repository.toLowerCase()}`)),
    );
  const inClone = currentRepository === null ? [] : withName(currentRepository);
  const matches = named === '' ? (inClone.length > 0 ? inClone : watches) : withName(named);
  const [match] = matches;
  if (match === undefined || number === null) return { type: 'not-watched' };
  if (matches.length > 1) return { type: 'several', repositories: matches.map(({ watch }) => slugOf(watch)) };
  const { watch, poller } = match;
  const mesh = connectMesh(context.env, service, log, { specialists: listSpecialistNames(offer.catalogue) });
  const forge = openForge(context.env, { retryDelaysMs: [] }).repository(watch);
  const explanation = await nullIfNotFound(explainIssue(forge, watch, mesh, number, () => forgeTimeOf(forge.server)));
  if (explanation === null) return { type: 'not-found', repository: slugOf(watch) };
  return { type: 'explained', explanation: { ...explanation, isPolled: poller !== null } };
}
