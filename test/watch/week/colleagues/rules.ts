/** The rules of a shared repository. They judge from what people have done and from the tasks, without the mesh's code. */
import type { Account } from '../../../../src/forge/tracker.ts';
import type { TaskBody } from '../../../../src/protocol/record.ts';
import type { MemoryForge } from '../forge.ts';
import type { Write } from './accounts.ts';
import type { OwnedMesh } from './owned-mesh.ts';

/** A label, a comment or a review. A label has no `id`, and the `text` of the same command. */
export interface Deed {
  readonly place: number;
  readonly by: Account;
  readonly id: number | null;
  readonly text: string;
  readonly at: number;
  /** The meshes that listed its author at that time. */
  readonly meantFor: readonly OwnedMesh[];
}

interface Facts {
  readonly forge: MemoryForge;
  readonly deeds: readonly Deed[];
  readonly meshes: readonly OwnedMesh[];
}

const isStop = ({ text }: Deed): boolean => text === '/peer stop';
const isMerge = ({ text }: Deed): boolean => text === '/peer merge';
const isStart = (deed: Deed): boolean => deed.text.startsWith('/peer') && !isStop(deed) && !isMerge(deed);

export const findViolations = (mesh: OwnedMesh, facts: Facts): readonly string[] =>
  [
    ...mesh.agentTasks.flatMap(({ body }) =>
      isWanted(body, mesh, facts) ? [] : `unasked: runs ${body.key} round ${body.round}`,
    ),
    ...mesh.writes.flatMap((write) => findTrespass(write, mesh, facts)?.concat(` on #${write.place}`) ?? []),
    ...listIgnoredIssues(mesh, facts).map((issue) => `deaf: ignores the label on #${issue}`),
  ].map((violation) => `${violation} (the mesh of ${mesh.owner.login})`);

/** Returns the mesh that has opened a pull request. Its owner opens none by hand. */
const openerOf = (place: number, { forge, meshes }: Facts): OwnedMesh | undefined =>
  meshes.find(({ owner }) => forge.pulls.get(place)?.author === owner);

/** No agent runs without a listed account's request, unless it repairs a pull request that the mesh follows. */
function isWanted({ source, part, afterParts, createdAt }: TaskBody, mesh: OwnedMesh, facts: Facts): boolean {
  const own = facts.deeds.filter(({ meantFor, at }) => meantFor.includes(mesh) && at <= createdAt);
  if (source.type === 'prompt') return false;
  const onPlace = own.filter(({ place }) => place === source.number);
  if (source.type === 'issue') {
    const hasRequest = onPlace.some((deed) => !isStop(deed) && deed.at === source.trigger?.at);
    const parent = part?.parent ?? (afterParts ? source.number : null);
    return parent === null ? hasRequest : own.some(({ place, text }) => place === parent && text === '/peer approve');
  }
  const opener = openerOf(source.number, facts);
  if (opener === undefined ? !onPlace.some(isStart) : opener !== mesh) return false;
  const { issue, lineComments = [] } = facts.forge.pulls.get(source.number) ?? {};
  const isPassedOn = (deed: Deed): boolean =>
    deed.place === source.number &&
    own.some(
      (one) =>
        [source.number, issue].includes(one.place) &&
        isStart(one) &&
        one.id !== null &&
        !one.by.isBot &&
        one.id > (deed.id ?? 0),
    );
  const isAdmitted = (id: number): boolean =>
    facts.deeds.some((deed) => deed.id === id && (own.includes(deed) || isPassedOn(deed)));
  return (
    [...(source.comments ?? []), ...(source.reviews ?? [])].every(isAdmitted) &&
    source.threads.every((thread) => lineComments.some((one) => one.thread === thread && isAdmitted(one.id)))
  );
}

/** No mesh edits, answers or works on what belongs to another. */
function findTrespass({ type, place, comment, body = '' }: Write, mesh: OwnedMesh, facts: Facts): string | null {
  const opener = openerOf(place, facts);
  if (opener !== undefined && opener !== mesh) return `trespass: ${type} on the other's pull request`;
  if (type === 'edit' || type === 'delete')
    return mesh.writes.some((one) => one.type === 'post' && one.comment === comment)
      ? null
      : `trespass: ${type} of ${comment}`;
  if (/nothing to stop/.test(body)) return 'trespass: answers a stop that ends nothing';
  const isOurs = (deed: Deed): boolean =>
    deed.meantFor.includes(mesh) || isStop(deed) || (isMerge(deed) && opener === mesh);
  const answered = type === 'react' ? comment : Number(/answer to (\d+)/.exec(body)?.[1]) || undefined;
  const deeds = facts.deeds.filter((deed) => deed.place === place && deed.id === answered);
  if (deeds.length > 0 && !deeds.some(isOurs)) return `trespass: answers ${answered ?? 'a label'}`;
  const isInvolved =
    opener === mesh ||
    mesh.agentTasks.some(({ body: { source } }) => source.type === 'issue' && source.number === place) ||
    facts.forge.issues.get(place)?.author === mesh.owner ||
    facts.deeds.some((deed) => deed.place === place && deed.meantFor.includes(mesh));
  return isInvolved ? null : `trespass: ${type} without a request`;
}

/** The owner's label on a new issue starts work, unless somebody stops it. */
const listIgnoredIssues = (mesh: OwnedMesh, { forge, deeds }: Facts): readonly number[] =>
  forge
    .openIssues()
    .map(({ number }) => number)
    .filter((issue) => {
      const onIssue = deeds.filter(({ place }) => place === issue);
      const isFiled =
        onIssue[0]?.by === mesh.owner && onIssue[0].id === null && forge.issues.get(issue)?.openedAt === onIssue[0].at;
      const hasTask = mesh.agentTasks.some(
        ({ body: { source } }) => source.type === 'issue' && source.number === issue,
      );
      return isFiled && !hasTask && !onIssue.some(isStop);
    });
